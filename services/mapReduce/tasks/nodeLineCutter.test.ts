import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { linesOf } from '../app.js';
import { LineCutter, type LineCutterOptions } from './nodeLineCutter.js';

interface Cut {
  readonly line: string;
  readonly from: number;
  readonly to: number;
}

/** Splits the chunks into lines, passing them through one reused buffer. */
function cut(pieces: readonly Uint8Array[], options: Partial<LineCutterOptions> = {}): Cut[] {
  const cutter = new LineCutter({ name: 'f', ...options });
  const found: Cut[] = [];
  const add = (line: string | undefined) => {
    if (line !== undefined) found.push({ line, from: cutter.from, to: cutter.to });
    return line !== undefined;
  };
  const buffer = Buffer.alloc(Math.max(0, ...pieces.map(({ length }) => length)));
  for (const piece of pieces) {
    buffer.set(piece);
    cutter.push(buffer.subarray(0, piece.length));
    while (add(cutter.next()));
    buffer.fill(0xff);
  }
  add(cutter.last());
  return found;
}

/** Arbitrary bytes, biased towards whole and partial characters and line terminators. */
const bytes = fc
  .array(
    fc.oneof(
      fc.constantFrom([10], [13], [13, 10], [0xc3, 0xa4], [0xe6, 0xbc, 0xa2], [97]),
      fc.constantFrom([0xc3], [0xe6, 0xbc], [0xf0, 0x9f, 0x98, 0x80], [0xff], [0xef, 0xbb, 0xbf]),
      fc.nat(255).map((one) => [one]),
    ),
    { maxLength: 40 },
  )
  .map((parts) => Uint8Array.from(parts.flat()));

const pieces = bytes.chain((all) =>
  fc.array(fc.nat(all.length), { maxLength: 6 }).map((cuts) => {
    const ends = [0, ...cuts.sort((one, other) => one - other), all.length];
    return ends.slice(1).map((end, place) => all.subarray(ends[place], end));
  }),
);

describe('lines split from byte chunks', () => {
  it('equal the lines of the decoded text, for any chunking', () => {
    fc.assert(
      fc.property(pieces, (some) => {
        const all = Buffer.concat(some);
        const found = cut(some);
        expect(found.map(({ line }) => line)).toEqual([...linesOf(all.toString('utf8'))]);
      }),
      { seed: 1, numRuns: 1_000 },
    );
  });

  it('have the right start and end offsets', () => {
    fc.assert(
      fc.property(pieces, fc.nat(1_000), (some, begin) => {
        const all = Buffer.concat(some);
        const found = cut(some, { from: begin });
        const ends = found.map(({ to }) => to);
        expect(found.map(({ from }) => from)).toEqual([begin, ...ends].slice(0, found.length));
        expect(ends.at(-1) ?? begin).toBe(begin + all.length);
        for (const { line, from, to } of found) {
          const text = all.toString('utf8', from - begin, to - begin);
          expect(text.replace(/\r?\n?$/u, '')).toBe(line);
        }
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('are rejected if too long, before they are fully buffered', () => {
    const piece = Buffer.alloc(10, 'x');
    expect(cut([piece, piece, Buffer.from('\n')], { lineBytesMax: 20 })).toHaveLength(1);
    expect(() => cut([piece, piece, piece], { lineBytesMax: 20 })).toThrow(
      'f has a line of more than 20 bytes',
    );
  });
});
