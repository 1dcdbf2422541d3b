import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { applyPatch, createPatch } from './textPatch.js';

it('a patch turns one text into the other, and divides no surrogate pair', () => {
  const block = fc.string({
    unit: fc.constantFrom('a', 'b', '😀', '😁', '🐀'),
    maxLength: 90,
    size: 'max',
  });
  const picks = fc.array(fc.nat(5), { maxLength: 40, size: 'max' });
  const blocks = fc.array(block, { minLength: 6, maxLength: 6 });
  const property = fc.property(blocks, picks, picks, (parts, ...lists) => {
    const [before, after] = lists.map((list) => list.map((n) => parts[n]).join(''));
    const json = JSON.stringify(createPatch(before!, after!));
    expect(json).not.toContain('\\ud');
    expect(applyPatch(before!, JSON.parse(json))).toBe(after);
  });
  fc.assert(property, { seed: 1, numRuns: 300 });
});

const item = (n: number) => ({
  id: `item-${n}`,
  note: 'the same words as all others',
  done: false,
});
const items = Array.from({ length: 1_500 }, (_, n) => item(n));

it.each([
  ['an edit', items.with(700, { ...item(700), done: true })],
  ['a removal', items.toSpliced(300, 1)],
  ['an insertion', items.toSpliced(1_100, 0, item(-1))],
  ['a shift and a push', [...items.slice(1), item(1_500)]],
])('%s in 100 kB, between two other changes, makes a short patch', (_, changed) => {
  const before = JSON.stringify({ value: 'open', items, count: 9 });
  const after = JSON.stringify({ value: 'waiting', items: changed, count: 10 });
  const patch = createPatch(before, after);
  expect(before.length).toBeGreaterThan(100_000);
  expect(applyPatch(before, patch) === after).toBe(true);
  expect(JSON.stringify(patch).length).toBeLessThan(150);
});

it('a patch does not split two characters that share their second surrogate', () => {
  const tail = 'x'.repeat(20);
  expect(createPatch(`\u{1f600}${tail}`, `\u{1f200}${tail}`)).toEqual(['\u{1f200}', 2, 22]);
});

it('a patch is short for three distant changes among equal, repetitive items', () => {
  const items = Array.from({ length: 500 }, () => ({ text: 'x'.repeat(1_000) }));
  for (const position of [3, 200, 400, 499]) {
    const before = JSON.stringify({ count: 9, items, last: 'long' });
    items[position]!.text += 'token';
    const after = JSON.stringify({ count: 10, items, last: '' });
    expect(JSON.stringify(createPatch(before, after)).length).toBeLessThan(200);
  }
});
