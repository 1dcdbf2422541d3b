import { expect, it } from 'vitest';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { slow } from '../../../../testSupport/sampling.js';
import { readText, type StoredText, storedFormOf, TextSegments, utf8Of } from './textSegments.js';

it.each(['', '€ 注文 😀', 'a\ud800', '\udc00\ud800', '\ufeffa', '"a"'])('keeps %j', (text) => {
  const segments = new TextSegments();
  // Only the latest text is cached.
  expect([text, 'other'].map((it) => segments.add(it)).map(readText)).toEqual([text, 'other']);
});

it(
  'counts bytes exactly, bounds its gaps, and never changes a text, even a released one',
  slow,
  () => {
    const [dice, segments] = [new Dice(1), new TextSegments()];
    const all = new Map<StoredText, string>();
    const live: StoredText[] = [];
    for (let n = 0; n < 1_000; n++) {
      const text = `${n}`.padEnd(dice.pick([200, 2_000, 65_536, 65_537]), `${n % 10}`);
      const slot = n < 200 ? n : dice.between(0, 199);
      if (n >= 200) segments.release(live[slot]!, dice.oneIn(2));
      all.set((live[slot] = segments.add(text)), text);
      expect(segments.gapBytes).toBeLessThan(segments.liveBytes / 8 + 1.1 * 2 ** 20);
    }
    expect(segments.liveBytes).toBe(live.reduce((sum, it) => sum + all.get(it)!.length, 0));
    expect([...all].filter(([stored, text]) => readText(stored) !== text).length).toBe(0);
  },
);

it('a released text that a snapshot still needs stays outside the heap', () => {
  const segments = new TextSegments();
  const lengths = [true, false].map((staysInUse) => {
    const stored = segments.add('€');
    segments.release(stored, staysInUse);
    return utf8Of(stored)?.length;
  });
  expect([lengths, segments.gapBytes]).toEqual([[3, undefined], 6]);
});

it('a store that has shrunk keeps a few of its buffers for reuse, and frees the others', () => {
  const [segments, text] = [new TextSegments(), 'x'.repeat(2 ** 16)];
  const [first, second] = [1, 2].map(() => {
    const all = Array.from({ length: 128 }, () => segments.add(text));
    const buffers = new Set(all.map((stored) => utf8Of(stored)!.buffer));
    for (const stored of all) segments.release(stored, true);
    return buffers;
  });
  const reused = [...second!].filter((buffer) => first!.has(buffer));
  expect([first!.size, reused.length > 0, reused.length <= 2]).toEqual([8, true, true]);
});

it('the text that was added last can be kept in its stored form', () => {
  const stored = new TextSegments().add('last');
  expect(storedFormOf('last')).toBe(stored);
  expect(storedFormOf('other')).toBe('other');
});

it('short texts use a spare buffer before a new one', () => {
  const segments = new TextSegments();
  const long = Array.from({ length: 32 }, () => segments.add('x'.repeat(2 ** 16)));
  const buffers = new Set(long.map((stored) => utf8Of(stored)!.buffer));
  for (const stored of long) segments.release(stored, true);
  expect(buffers.has(utf8Of(segments.add('short'))!.buffer)).toBe(true);
});
