import { expect, it } from 'vitest';
import { pack } from '../../services/replicated/model/packing/pack.js';
import { valueText } from './valueText.js';

it('shows undefined and dates as JSON.stringify does', () => {
  const context = { error: undefined, paid: new Date(0), due: new Date(Number.NaN), ids: [1] };
  expect(valueText(pack(context, 'context'))).toBe(JSON.stringify(context));
});

it('keeps the tags of other types, and data that looks like a tag', () => {
  const stored = pack([new Set([1]), { $undefined: true }], 'context');
  expect(valueText(stored)).toBe('[{"$set":[1]},{"$object":{"$undefined":true}}]');
});
