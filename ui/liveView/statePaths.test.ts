import { expect, it } from 'vitest';
import { childText } from './statePaths.js';

it.each([
  ['0.(machine).shipping', 'shipping'],
  ['parcel/1.order.paying.card', 'parcel/paying.card (2)'],
  ['10.0.0.1', '10.0.0.1'],
])('the child %s has the label %s', (path, label) => {
  expect(childText(path)).toBe(label);
});
