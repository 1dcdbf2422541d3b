import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { linesOf } from '../job/app.js';
import type { ByteRange } from '../job/jobPlan.js';
import { CurrentRecord } from './currentRecord.js';
import { SplitLines } from './nodeSplitLines.js';
import { readSplit } from './nodeSplitReader.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const name = path.join(folder, 'input');

/** Opens a split for the duration of `use`. */
function withSplit<T>(
  { from, to }: ByteRange,
  use: (lines: SplitLines, record: CurrentRecord) => T,
  leftOut: readonly ByteRange[] = [],
): T {
  const record = new CurrentRecord();
  const lines = new SplitLines({ split: { name, from, to }, leftOut, record });
  try {
    return use(lines, record);
  } finally {
    lines.close();
  }
}

function splitsOf(length: number, splitBytes: number): ByteRange[] {
  const count = Math.max(1, Math.ceil(length / splitBytes));
  return Array.from({ length: count }, (_, split) => ({
    from: split * splitBytes,
    to: Math.min(length, (split + 1) * splitBytes),
  }));
}

const text = fc.string({
  unit: fc.constantFrom('a', 'ä', '漢', '\n', '\r\n', '\r'),
  maxLength: 30,
});

describe('the lines of a split', () => {
  it('equal the lines of its contents, for any split size', slow, async () => {
    await fc.assert(
      fc.property(text, fc.integer({ min: 1, max: 12 }), async (all, splitBytes) => {
        writeFileSync(name, all);
        for (const split of splitsOf(Buffer.byteLength(all), splitBytes)) {
          const contents = await readSplit({ name, ...split });
          const actual = withSplit(split, (lines) => (lines.isInsideLine ? undefined : [...lines]));
          expect(actual).toEqual(contents === undefined ? undefined : [...linesOf(contents)]);
        }
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('are complete even if longer than the read size', () => {
    const long = 'ä'.repeat(200_000);
    writeFileSync(name, `x\n${long}\ny\n`);
    expect(withSplit({ from: 0, to: 10 }, (lines) => [...lines])).toEqual(['x', long]);
    expect(withSplit({ from: 10, to: 300_000 }, (lines) => lines.isInsideLine)).toBe(true);
    expect(withSplit({ from: 300_000, to: 400_005 }, (lines) => [...lines])).toEqual(['y']);
  });

  it('restart with each iteration', () => {
    writeFileSync(name, 'one\ntwo\n');
    withSplit({ from: 0, to: 8 }, (lines) => {
      for (const line of lines) {
        expect(line).toBe('one');
        break;
      }
      expect([...lines]).toEqual(['one', 'two']);
    });
  });

  it('exclude skipped records', () => {
    writeFileSync(name, 'one\ntwo\nthree');
    const use = (lines: SplitLines) => [...lines];
    const all = { from: 0, to: 13 };
    expect(withSplit(all, use, [{ from: 4, to: 8 }])).toEqual(['one', 'three']);
    expect(
      withSplit(all, use, [
        { from: 8, to: 13 },
        { from: 0, to: 4 },
      ]),
    ).toEqual(['two']);
  });

  it('each become the current record, which stays set if the consumer throws', () => {
    writeFileSync(name, 'one\ntwo\nthree');
    withSplit({ from: 0, to: 13 }, (lines, record) => {
      const seen = [...lines].map((_, index) => index);
      expect(seen).toHaveLength(3);
      expect(record.range).toBeUndefined();
      const ranges: unknown[] = [];
      const run = () => {
        for (const line of lines) {
          ranges.push(record.range);
          if (line === 'two') throw new Error('no good');
        }
      };
      expect(run).toThrow('no good');
      expect(ranges).toEqual([
        { from: 0, to: 4 },
        { from: 4, to: 8 },
      ]);
      expect(record.range).toEqual({ from: 4, to: 8 });
    });
  });

  it('cannot be read after the map call has ended', () => {
    writeFileSync(name, 'one\n');
    const rest = withSplit({ from: 0, to: 4 }, (lines) => lines);
    expect(() => [...rest]).toThrow('during the map call');
  });

  it('blame no record for a read error, and rethrow it later', slow, () => {
    // Larger than the read size.
    writeFileSync(name, 'x\n'.repeat(200_000));
    withSplit({ from: 0, to: 400_000 }, (lines, record) => {
      let count = 0;
      const run = () => {
        for (const _ of lines) if (++count === 2) lines.close();
      };
      expect(run).toThrow('during the map call');
      expect(count).toBeLessThan(200_000);
      expect(record.range).toBeUndefined();
      expect(() => lines.assertNoReadError()).toThrow('during the map call');
    });
  });

  it('throw immediately for a missing file', () => {
    const split = { name: `${name}-none`, from: 0, to: 1 };
    const open = () => new SplitLines({ split, leftOut: [], record: new CurrentRecord() });
    expect(open).toThrow('ENOENT');
  });
});
