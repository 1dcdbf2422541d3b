import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { charactersIn, type TextLine, widthOf, wrap } from './textLayout.js';

const line = (...texts: readonly string[]): TextLine =>
  texts.map((text) => ({ text, tone: 'event' as const }));
const texts = (lines: readonly TextLine[]) =>
  lines.map((item) => item.map(({ text }) => text).join(' '));

describe('wrapping a line', () => {
  it('keeps a line that fits', () => {
    expect(texts(wrap(line('refused', '[isLate]'), 16))).toEqual(['refused [isLate]']);
  });

  it('breaks between spans', () => {
    expect(texts(wrap(line('refused', '[isLate]'), 15))).toEqual(['refused', '[isLate]']);
  });

  it('breaks a long name before a capital', () => {
    expect(texts(wrap(line('askForEarlierEntries'), 14))).toEqual(['askForEarlier', 'Entries']);
  });

  it('breaks at the limit in a name without separators or capitals', () => {
    expect(texts(wrap(line('abcdefgh'), 3))).toEqual(['abc', 'def', 'gh']);
  });

  it('does not break inside a surrogate pair', () => {
    expect(texts(wrap(line('😀😀'), 3))).toEqual(['😀', '😀']);
    expect(texts(wrap(line('😀😀'), 1))).toEqual(['😀', '😀']);
  });

  it('loses no character, and keeps every line within the limit', () => {
    fc.assert(
      fc.property(fc.array(fc.string({ unit: 'grapheme-ascii' })), fc.nat(30), (words, extra) => {
        const lines = texts(wrap(line(...words), extra + 1));
        expect(lines.join('').replaceAll(' ', '')).toBe(words.join('').replaceAll(' ', ''));
        for (const item of lines) expect(item.length).toBeLessThanOrEqual(extra + 1);
      }),
      { seed: 1, numRuns: 300 },
    );
  });
});

describe('the width of a line', () => {
  it('is enough for a monospace font with characters 0.6 em wide, spaces included', () => {
    expect(widthOf(line('four', 'five'), 10)).toBeGreaterThanOrEqual('four five'.length * 6);
  });

  it('allows for scripts whose characters are wider', () => {
    expect(widthOf(line('漢字'), 10)).toBeGreaterThanOrEqual(20);
  });

  it('holds as many characters as `charactersIn` reports, and no more', () => {
    for (const width of [10, 50, 100, 333]) {
      const count = charactersIn(width, 10);
      expect(widthOf(line('x'.repeat(count)), 10)).toBeLessThanOrEqual(width);
      expect(widthOf(line('x'.repeat(count + 1)), 10)).toBeGreaterThan(width);
    }
    expect(charactersIn(0, 10)).toBe(1);
  });
});
