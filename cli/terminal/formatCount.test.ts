import { expect, it } from 'vitest';
import { countText } from './formatCount.js';

it.each([
  [0, '0 runs'],
  [1, '1 run'],
  [1_200, '1,200 runs'],
])('formats %d as %s', (count, text) => {
  expect(countText(count, 'run')).toBe(text);
});
