import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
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

  it('keeps a name whole, together with the number of its guard', () => {
    expect(texts(wrap(line('[2: askForEarlierEntries or a.b]'), 14))).toEqual([
      '[2: askForEarlierEntries',
      'or a.b]',
    ]);
  });

  it.each(['someField.', 'SOME_', 'Something', 'x', '😀'])(
    'breaks a very long word between its parts %s',
    (part) => {
      const lines = texts(wrap(line(part.repeat(70)), 57));
      expect(lines.join('')).toBe(part.repeat(70));
      expect(lines.filter((it) => it.length > 58 || it.replaceAll(part, '') !== '')).toEqual([]);
    },
  );

  it('breaks Chinese text at the limit', () => {
    expect(texts(wrap(line('漢字漢字'), 3))).toEqual(['漢字漢', '字']);
  });

  it('keeps every word, and exceeds the limit only with a single word', slow, async () => {
    const phrase = fc.array(fc.stringMatching(/^[\w.(=]{1,20}$/u), { minLength: 1 });
    await fc.assert(
      fc.property(fc.array(phrase), fc.nat(30), (phrases, extra) => {
        const lines = texts(wrap(line(...phrases.map((words) => words.join(' '))), extra + 1));
        expect(lines.flatMap((item) => item.split(' '))).toEqual(phrases.flat());
        expect(lines.filter((item) => item.length > extra + 1 && item.includes(' '))).toEqual([]);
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
