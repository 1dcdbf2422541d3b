import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { findWords } from './words.js';
import { WordTable } from './wordTable.js';

function countWords(text: string): Record<string, number> {
  const table = new WordTable();
  table.addAll(text);
  const counts: Record<string, number> = {};
  table.forEach((word, count) => (counts[word] = (counts[word] ?? 0) + count));
  return counts;
}

describe('a table of words', () => {
  it('counts the words that a text has', slow, async () => {
    const plain = ['a', 'b', 'Z', 'ä', 'ж', '漢', ' ', '\n', '1', "'", ''];
    // Astral characters (two letters, one emoji), and surrogates that may or may not pair up.
    const marks = ['\u0301', '\u200d'];
    const unit = fc.constantFrom(...plain, ...marks, '𝐀', '𠀀', '😀', '\ud835', '\udc00');
    await fc.assert(
      fc.property(fc.string({ unit, maxLength: 200 }), (text) => {
        const expected: Record<string, number> = {};
        for (const { word } of findWords(text)) expected[word] = (expected[word] ?? 0) + 1;
        expect(countWords(text)).toEqual(expected);
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it.each(['a', 'ж', 'क', '𝐀'])('continues a word of %j across a chunk boundary', (letter) => {
    for (const before of [16_382, 16_383, 16_384, 32_767]) {
      const spaces = ' '.repeat(before);
      expect(countWords(`${spaces}${letter.repeat(3)} b ${letter.repeat(3)}`)).toEqual({
        [letter.repeat(3)]: 2,
        b: 1,
      });
    }
    const long = letter.repeat(50_000);
    expect(countWords(`b ${long}`)).toEqual({ b: 1, [long]: 1 });
    expect(countWords(`${long} b ${long}`)).toEqual({ b: 1, [long]: 2 });
  });

  it('is empty after clear', () => {
    const table = new WordTable();
    const reported: [string, number][] = [];
    for (const text of ['a b a', 'b c']) {
      table.clear();
      table.addAll(text);
      table.forEach((...entry) => reported.push(entry));
    }
    expect(reported).toEqual([
      ['a', 2],
      ['b', 1],
      ['b', 1],
      ['c', 1],
    ]);
  });

  it('distinguishes words with the same hash', () => {
    // 31 * 'A' + 'a' is 31 * 'B' + 'B'.
    expect(countWords('Aa BB Aa')).toEqual({ Aa: 2, BB: 1 });
  });

  it('grows with its words', slow, () => {
    const words = Array.from({ length: 20_000 }, (_, n) =>
      n.toString(26).replaceAll(/\d/gu, (digit) => 'qrstuvwxyz'[Number(digit)]!),
    );
    const distinct = new Set(words);
    expect(Object.keys(countWords([...words, ...words].join(' ')))).toHaveLength(distinct.size);
  });
});
