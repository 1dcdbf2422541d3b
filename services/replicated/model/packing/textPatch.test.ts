import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import { applyPatch, createPatch } from './textPatch.js';

it('a patch turns one text into the other, and divides no surrogate pair', slow, async () => {
  const block = fc.string({
    unit: fc.constantFrom('a', 'b', '😀', '😁', '🐀'),
    maxLength: 90,
    size: 'max',
  });
  const picks = fc.array(fc.nat(5), { maxLength: 40, size: 'max' });
  const blocks = fc.array(block, { minLength: 6, maxLength: 6 });
  const property = fc.property(blocks, picks, picks, (parts, first, second) => {
    const [before, after] = [first, second].map((list) => list.map((n) => parts[n]).join(''));
    const json = JSON.stringify(createPatch(before!, after!));
    expect(json).not.toContain('\\ud');
    expect(applyPatch(before!, JSON.parse(json))).toBe(after);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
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

const numbered = (length: number, from = 0) =>
  Array.from({ length }, (_, n) => `${from + n}`.padStart(8, '_'));

it.each([
  ['its middle is replaced', [...numbered(90), ...numbered(20, 900), ...numbered(90, 110)], 160],
  ['it has moved towards the end', [...numbered(20, 900), ...numbered(180)], 160],
])('a patch reuses a text if %s', (_, parts, newLength) => {
  const [before, after] = [`<${numbered(200).join('')}>`, `(${parts.join('')})`];
  const patch = createPatch(before, after);
  expect(applyPatch(before, patch)).toBe(after);
  expect(JSON.stringify(patch).length).toBeLessThan(newLength + 50);
});

it('the search ends with its budget, and the rest of a text with many changes is literal', () => {
  const parts = numbered(2_000);
  const [before, after] = [parts.join(''), parts.map((part, n) => (n % 8 ? part : '!')).join('')];
  const patch = createPatch(before, after);
  expect(applyPatch(before, patch)).toBe(after);
  expect(patch.some((part) => typeof part === 'string' && part.length > 3_000)).toBe(true);
});

it.each([
  ['a', '\udc00'],
  ['\udc00a', '\udc00b'],
  ['', '\udc00abc'],
])('a patch from %j keeps the lone surrogate that begins %j', (before, after) => {
  const text = after + 'x'.repeat(20);
  expect(applyPatch(before, createPatch(before, text))).toBe(text);
});

it.each([
  ['1234567a', '1234567b', ['1234567b']],
  ['12345678a', '12345678b', [0, 8, 'b']],
])('from %s to %s, only a common part of 8 characters or more is a range', (old, next, patch) => {
  expect(createPatch(old, next)).toEqual(patch);
});

it('a common middle becomes a range, unless the text is short', () => {
  const patchOf = (head: string) =>
    createPatch(`${head}0123456789abcdef`, `${head}<0123456789abcdef>`);
  expect(patchOf('')).toEqual(['<0123456789abcdef>']);
  expect(patchOf('-'.repeat(300))).toEqual([0, 300, '<', 300, 316, '>']);
});
