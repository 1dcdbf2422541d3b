import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { linesOf } from '../job/app.js';
import { LineSplitter, type LineSplitterOptions } from './nodeLineSplitter.js';

interface LocatedLine {
  readonly line: string;
  readonly from: number;
  readonly to: number;
}

/** Splits the chunks into lines, passing them through one reused buffer. */
function splitLines(
  chunks: readonly Uint8Array[],
  options: Partial<LineSplitterOptions> = {},
): LocatedLine[] {
  const splitter = new LineSplitter({ name: 'f', ...options });
  const lines: LocatedLine[] = [];
  const add = (line: string | undefined) => {
    if (line !== undefined) lines.push({ line, from: splitter.from, to: splitter.to });
    return line !== undefined;
  };
  const buffer = Buffer.alloc(Math.max(0, ...chunks.map(({ length }) => length)));
  for (const chunk of chunks) {
    buffer.set(chunk);
    splitter.push(buffer.subarray(0, chunk.length));
    while (add(splitter.next()));
    buffer.fill(0xff);
  }
  add(splitter.last());
  return lines;
}

/** Arbitrary bytes, biased towards whole and partial characters and line terminators. */
const bytes = fc
  .array(
    fc.oneof(
      fc.constantFrom([10], [13], [13, 10], [0xc3, 0xa4], [0xe6, 0xbc, 0xa2], [97]),
      fc.constantFrom([0xc3], [0xe6, 0xbc], [0xf0, 0x9f, 0x98, 0x80], [0xff], [0xef, 0xbb, 0xbf]),
      fc.nat(255).map((value) => [value]),
    ),
    { maxLength: 40 },
  )
  .map((parts) => Uint8Array.from(parts.flat()));

const chunks = bytes.chain((input) =>
  fc.array(fc.nat(input.length), { maxLength: 6 }).map((cuts) => {
    const ends = [0, ...cuts.sort((value, other) => value - other), input.length];
    return ends.slice(1).map((end, index) => input.subarray(ends[index], end));
  }),
);

describe('lines split from byte chunks', () => {
  it('equal the lines of the decoded text, for any chunking', slow, async () => {
    await fc.assert(
      fc.property(chunks, (chunkList) => {
        const input = Buffer.concat(chunkList);
        const lines = splitLines(chunkList);
        expect(lines.map(({ line }) => line)).toEqual([...linesOf(input.toString('utf8'))]);
      }),
      { seed: 1, numRuns: 1_000 },
    );
  });

  it('have the right start and end offsets', async () => {
    await fc.assert(
      fc.property(chunks, fc.nat(1_000), (chunkList, begin) => {
        const input = Buffer.concat(chunkList);
        const lines = splitLines(chunkList, { from: begin });
        const ends = lines.map(({ to }) => to);
        expect(lines.map(({ from }) => from)).toEqual([begin, ...ends].slice(0, lines.length));
        expect(ends.at(-1) ?? begin).toBe(begin + input.length);
        for (const { line, from, to } of lines) {
          const text = input.toString('utf8', from - begin, to - begin);
          expect(text.replace(/\r?\n?$/u, '')).toBe(line);
        }
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('are rejected if too long, before they are fully buffered', () => {
    const chunk = Buffer.alloc(10, 'x');
    expect(splitLines([chunk, chunk, Buffer.from('\n')], { lineBytesMax: 20 })).toHaveLength(1);
    expect(() => splitLines([chunk, chunk, chunk], { lineBytesMax: 20 })).toThrow(
      'f has a line of more than 20 bytes',
    );
  });
});
