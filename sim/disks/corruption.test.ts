import { describe, expect, it } from 'vitest';
import { segmentName } from '../../actors/store/wal/walFormat.js';
import { flipBit, misdirectSector, withoutFile, withTruncatedFile } from './corruption.js';
import type { DiskImage } from './diskPolicies.js';

/** Returns a segment of four sectors, of which the first `used` are filled. */
function segment(used: number, content: number): Uint8Array {
  return new Uint8Array(2_048).fill(content, 0, used * 512);
}

const [first, second, spare] = [1, 2, 3].map(segmentName) as [string, string, string];

const folder: DiskImage = new Map([
  ['identity', Uint8Array.of(1, 2, 3)],
  [first, segment(4, 17)],
  [second, segment(2, 18)],
  [spare, segment(1, 19)],
]);

const draws = Array.from({ length: 200 }, (_, n) => n * 7_919);

function names(images: readonly (DiskImage | undefined)[]): Set<string> {
  return new Set(images.map((image) => [...image!.keys()].join()));
}

describe('flipBit', () => {
  it('sets one zero bit in any file, and never in an unwritten byte', () => {
    const files = new Set<string>();
    for (const drawn of draws) {
      const { file, offset, bytes } = flipBit(folder, drawn)!;
      const before = folder.get(file)![offset]!;
      expect(before).not.toBe(0);
      expect(bytes).toHaveLength(1);
      expect(bytes[0]! & before).toBe(before);
      expect(Math.log2(bytes[0]! ^ before) % 1).toBe(0);
      files.add(file);
    }
    expect(files).toEqual(new Set(folder.keys()));
  });

  it('does nothing if the folder is empty or all zeros', () => {
    expect(flipBit(new Map(), 5)).toBeUndefined();
    expect(flipBit(new Map([['a', new Uint8Array(9)]]), 5)).toBeUndefined();
  });
});

describe('misdirectSector', () => {
  it('copies one used sector over another', () => {
    for (const drawn of draws) {
      const { file, offset, bytes } = misdirectSector(folder, drawn)!;
      expect(bytes).toHaveLength(512);
      expect(bytes[0]).toBeGreaterThan(16);
      expect(folder.get(file)![offset]).toBeGreaterThan(16);
    }
  });

  it('never returns a sector to an earlier content, which would be undetectable', () => {
    const bytes = segment(1, 17).fill(17, 512, 515);
    const offsets = draws.map((drawn) => misdirectSector(new Map([[first, bytes]]), drawn)?.offset);
    expect(new Set(offsets)).toEqual(new Set([512, undefined]));
  });

  it('does nothing with fewer than two used sectors', () => {
    expect(misdirectSector(new Map([[first, segment(1, 1)]]), 3)).toBeUndefined();
  });
});

describe('removing or truncating a file', () => {
  it('spares the last segment in use and the spare one, whose loss is undetectable', () => {
    const without = (name: string) => [...folder.keys()].filter((other) => other !== name).join();
    const left = names(draws.map((drawn) => withoutFile(folder, drawn)));
    expect(left).toEqual(new Set([without('identity'), without(first)]));
    for (const drawn of draws) {
      const cut = [...withTruncatedFile(folder, drawn)!].filter(
        ([name, bytes]) => bytes.length < folder.get(name)!.length,
      );
      expect(cut).toHaveLength(1);
      expect(['identity', first]).toContain(cut[0]![0]);
    }
  });

  it('does nothing in an empty folder', () => {
    expect([withoutFile(new Map(), 1), withTruncatedFile(new Map(), 1)]).toEqual([
      undefined,
      undefined,
    ]);
  });
});
