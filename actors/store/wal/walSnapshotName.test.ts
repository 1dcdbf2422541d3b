import { describe, expect, it } from 'vitest';
import {
  isNewerSnapshot,
  isSnapshotPart,
  parseSnapshotFileName,
  snapshotFileName,
  snapshotPartName,
} from './walSnapshotName.js';

const base = { index: 1_200, term: 7, stampMs: 1_700_000_000_000 };
const name = 'snapshot-0-0000000000001200-7-1700000000000.snap';

describe('the name of a snapshot', () => {
  it('encodes the last included entry', () => {
    expect(snapshotFileName(base)).toBe(name);
    expect(parseSnapshotFileName(name)).toEqual(base);
    const group = 4_294_967_295;
    const largest = {
      index: Number.MAX_SAFE_INTEGER,
      term: Number.MAX_SAFE_INTEGER,
      stampMs: Number.MAX_SAFE_INTEGER,
    };
    expect(parseSnapshotFileName(snapshotFileName(largest, group), group)).toEqual(largest);
  });

  it('is distinguished from other file names and other groups', () => {
    for (const otherName of [
      'identity',
      'snapshot-0-1200-7-1700000000000.snap',
      'snapshot-0-0000000000001200-07-1700000000000.snap',
      'snapshot-0-0000000000001200-99999999999999999-1.snap',
      `${name}.new`,
      snapshotPartName(base, 1),
      snapshotFileName(base, 1),
    ])
      expect(parseSnapshotFileName(otherName), otherName).toBeUndefined();
  });

  it('has a distinct temporary form for each writer', () => {
    const parts = [1, 2].map((count) => snapshotPartName(base, count));
    expect(parts[0]).toBe('snapshot-0-0000000000001200-7-1700000000000.1.part');
    expect(parts[1]).not.toBe(parts[0]);
    expect(parts.map(isSnapshotPart)).toEqual([true, true]);
    expect([name, 'identity.part'].map(isSnapshotPart)).toEqual([false, false]);
  });

  it('is ordered by index, then by term', () => {
    expect(isNewerSnapshot({ ...base, index: 1_201, term: 1 }, base)).toBe(true);
    expect(isNewerSnapshot({ ...base, term: 8 }, base)).toBe(true);
    expect(isNewerSnapshot(base, base)).toBe(false);
  });
});
