import { describe, expect, it } from 'vitest';
import type { LogBase } from '../../../machines/state/log.js';
import { entry, nonZeroBytes } from '../../testSupport/walHistory.fixture.js';
import { ByteReader, ByteWriter } from '../../wire/bytes.js';
import {
  type Checkpoint,
  writeBaseRecord,
  writeCheckpointRecord,
  writeEntryRecord,
  writeKnownStoreRecord,
  writeVoteRecord,
} from './walRecords.js';
import { reconcileWithSnapshot, WalReplay } from './walReplay.js';

/** Compact description of a record. */
type RecordSpec =
  | ['checkpoint', lastIndex: number]
  | ['entry', index: number, term: number]
  | ['base', index: number, term: number]
  | ['vote', term: number];

const baseAt = (index: number, term: number): LogBase => ({ index, term, stampMs: 0 });
const checkpoint = (lastIndex: number): Checkpoint => {
  const knownStores = new Map([['s2', 'store-2']]);
  return { currentTerm: 3, votedFor: 's1', lastIndex, lastTerm: 3, knownStores };
};

function replayOf(isComplete: boolean, ...records: RecordSpec[]): WalReplay {
  const writer = new ByteWriter();
  for (const record of records) {
    if (record[0] === 'checkpoint') writeCheckpointRecord(writer, 0, checkpoint(record[1]));
    else if (record[0] === 'vote') writeVoteRecord(writer, 0, record[1], undefined);
    else if (record[0] === 'base') writeBaseRecord(writer, 0, baseAt(record[1], record[2]));
    else writeEntryRecord(writer, 0, entry(record[1], record[2], nonZeroBytes(3)));
  }
  const replay = new WalReplay(isComplete);
  replay.read(new ByteReader(writer.finish()));
  return replay;
}

const formatEntries = (entries: readonly { index: number; term: number }[]): string =>
  entries.map(({ index, term }) => `${index}:${term}`).join(' ');

describe('a base record', () => {
  it('discards the log, which continues after the base', () => {
    const replay = replayOf(
      true,
      ['entry', 1, 1],
      ['entry', 2, 1],
      ['base', 9, 2],
      ['entry', 10, 2],
    );
    expect([replay.base, formatEntries(replay.entries), replay.lastIndex]).toEqual([
      baseAt(9, 2),
      '10:2',
      10,
    ]);
  });

  it('may have a lower index than the discarded log', () => {
    const replay = replayOf(
      true,
      ['entry', 1, 1],
      ['entry', 2, 1],
      ['base', 1, 2],
      ['entry', 2, 2],
    );
    expect(formatEntries(replay.entries)).toBe('2:2');
  });

  it('must be followed by exactly the next index', () => {
    for (const index of [8, 9, 11])
      expect(() => replayOf(true, ['base', 9, 2], ['entry', index, 2])).toThrow(RangeError);
  });
});

describe('a log whose oldest segments were deleted', () => {
  it('starts from the state in its checkpoint', () => {
    const { currentTerm, votedFor, lastIndex, knownStores, base } = replayOf(false, [
      'checkpoint',
      40,
    ]);
    expect([currentTerm, votedFor, lastIndex, base]).toEqual([3, 's1', 40, undefined]);
    expect([...knownStores]).toEqual([['s2', 'store-2']]);
  });

  it('is rejected without a checkpoint', () => {
    expect(() => replayOf(false, ['entry', 41, 3])).toThrow(/no checkpoint/);
    expect(() => replayOf(false, ['vote', 4])).toThrow(/no checkpoint/);
  });

  it('continues after the checkpoint, or overwrites deleted entries', () => {
    for (const [indexes, expected] of [
      [[41, 42], '41:3 42:3'],
      [[38, 39], '38:3 39:3'],
      [[41, 42, 37, 38], '37:3 38:3'],
      [[38, 39, 40, 39], '38:3 39:3'],
    ] as const) {
      const records = indexes.map((index): RecordSpec => ['entry', index, 3]);
      expect(formatEntries(replayOf(false, ['checkpoint', 40], ...records).entries)).toBe(expected);
    }
  });

  it('is rejected if it has a gap', () => {
    expect(() => replayOf(false, ['checkpoint', 40], ['entry', 42, 3])).toThrow(/entry 42/);
    expect(() => replayOf(false, ['checkpoint', 40], ['entry', 38, 3], ['entry', 40, 3])).toThrow(
      /entry 40 cannot follow entry 38/,
    );
    expect(() => replayOf(false, ['checkpoint', 40], ['entry', 0, 3])).toThrow(/entry 0/);
  });

  it('is rejected if a later checkpoint differs from the records before it', () => {
    const replayWithCheckpoint = (lastIndex: number): WalReplay =>
      replayOf(false, ['checkpoint', 40], ['entry', 41, 3], ['checkpoint', lastIndex]);
    expect(replayWithCheckpoint(41).lastIndex).toBe(41);
    expect(() => replayWithCheckpoint(40)).toThrow(/the checkpoint differs/);
    expect(() => replayOf(false, ['checkpoint', 40], ['vote', 4], ['checkpoint', 40])).toThrow(
      /the checkpoint differs/,
    );
  });

  it('tracks the highest index of each segment, including overwritten entries', () => {
    const replay = replayOf(true, ['entry', 1, 1], ['entry', 2, 1], ['entry', 1, 2]);
    expect(replay.takeSegmentStats().indexMax).toBe(2);
    expect(replay.takeSegmentStats().indexMax).toBe(0);
    expect(replayOf(true, ['base', 9, 1]).takeSegmentStats().indexMax).toBe(9);
  });

  it('counts the records of each segment, but not its checkpoint', () => {
    const replay = replayOf(false, ['checkpoint', 40], ['entry', 41, 3], ['vote', 4]);
    expect([replay.takeSegmentStats().recordCount, replay.takeSegmentStats().recordCount]).toEqual([
      2, 0,
    ]);
  });

  it('lets a later record update a known store of the checkpoint', () => {
    const writer = new ByteWriter();
    writeCheckpointRecord(writer, 0, checkpoint(1));
    writeKnownStoreRecord(writer, 0, 's2', 'store-9');
    const replay = new WalReplay(false);
    replay.read(new ByteReader(writer.finish()));
    expect([...replay.knownStores]).toEqual([['s2', 'store-9']]);
  });
});

describe('a log and the newest snapshot', () => {
  const log: RecordSpec[] = [1, 2, 3, 4, 5].map((index) => ['entry', index, index < 4 ? 1 : 2]);
  const overwriting: RecordSpec[] = [
    ['checkpoint', 40],
    ['entry', 39, 3],
    ['entry', 40, 3],
    ['entry', 41, 3],
  ];

  const continuing: RecordSpec[] = [
    ['checkpoint', 40],
    ['entry', 41, 3],
  ];

  it.each([
    [
      'match if the log contains the last entry of the snapshot',
      replayOf(true, ...log),
      baseAt(3, 1),
      baseAt(0, 0),
      5,
      false,
    ],
    [
      'match at the last entry of the log',
      replayOf(true, ...log),
      baseAt(5, 2),
      baseAt(0, 0),
      5,
      false,
    ],
    ['conflict if the terms differ', replayOf(true, ...log), baseAt(3, 2), baseAt(3, 2), 0, true],
    [
      'conflict if the snapshot ends after the log',
      replayOf(true, ...log),
      baseAt(6, 2),
      baseAt(6, 2),
      0,
      true,
    ],
    [
      'match at a base record',
      replayOf(true, ['base', 9, 2], ['entry', 10, 2]),
      baseAt(9, 2),
      baseAt(9, 2),
      1,
      false,
    ],
    [
      'match with the first remaining entry as the base',
      replayOf(false, ...overwriting),
      baseAt(40, 3),
      baseAt(39, 3),
      2,
      false,
    ],
    [
      'match if the snapshot ends at the first entry',
      replayOf(false, ...overwriting),
      baseAt(39, 3),
      baseAt(39, 3),
      2,
      false,
    ],
    [
      'match just before the first entry',
      replayOf(false, ...continuing),
      baseAt(40, 3),
      baseAt(40, 3),
      1,
      false,
    ],
    [
      'conflict if the entry before the first has another term',
      replayOf(false, ...continuing),
      baseAt(40, 4),
      baseAt(40, 4),
      0,
      true,
    ],
    [
      'match at the checkpoint if no entries are left',
      replayOf(false, ['checkpoint', 40]),
      baseAt(40, 3),
      baseAt(40, 3),
      0,
      false,
    ],
    [
      'conflict past the checkpoint if no entries are left',
      replayOf(false, ['checkpoint', 40]),
      baseAt(41, 3),
      baseAt(41, 3),
      0,
      true,
    ],
  ])('%s', (_title, replay, snapshot, base, count, needsReset) => {
    const reconciled = reconcileWithSnapshot(replay, snapshot)!;
    expect([reconciled.base, reconciled.entries.length, reconciled.needsReset]).toMatchObject([
      { index: base.index, term: base.term },
      count,
      needsReset,
    ]);
  });

  it('cannot be reconciled if entries between them are missing', () => {
    for (const index of [37, 38])
      expect(
        reconcileWithSnapshot(replayOf(false, ...overwriting), baseAt(index, 3)),
      ).toBeUndefined();
    expect(reconcileWithSnapshot(replayOf(false, ...overwriting), undefined)).toBeUndefined();
    expect(reconcileWithSnapshot(replayOf(true, ['base', 9, 2]), baseAt(8, 2))).toBeUndefined();
    expect(reconcileWithSnapshot(replayOf(true, ['base', 9, 2]), undefined)).toBeUndefined();
  });
});
