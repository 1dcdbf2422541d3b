/** Pinned schedules for snapshots, sessions and the log store. */
import type { Schedule } from '../../sim/schedule.js';
import { commandsEvery, faultAt, faultFree, sessionCommands } from './calmSchedule.js';

/** The schedules for mutants of snapshots, sessions and the log store. */
export const diskSchedules: Readonly<Record<string, Schedule<number>>> = {
  /** A follower that was cut off gets a snapshot of an earlier term. */
  B54: {
    ...faultFree,
    settings: { snapshotAfterEntries: 10, trailingEntriesMax: 0 },
    windows: [
      faultAt(700, 1_000, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_250, 50, { kind: 'crash', server: 'leader' }),
    ],
    load: commandsEvery(600, 1_200, 20),
  },
  /** The servers restart from a snapshot, one after another. */
  B46: {
    ...faultFree,
    quietMs: 4_000,
    segmentBytes: 2_048,
    settings: { snapshotAfterEntries: 5, trailingEntriesMax: 0 },
    windows: [0, 1, 2].map((server) =>
      faultAt(1_000 + 400 * server, 50, { kind: 'crash', server }),
    ),
    load: commandsEvery(500, 980, 5),
  },
  /** An isolated leader appends many entries. Its successor snapshots a shorter log. */
  B51: {
    ...faultFree,
    settings: { snapshotAfterEntries: 5, trailingEntriesMax: 0 },
    windows: [faultAt(1_000, 900, { kind: 'isolate', server: 'leader' })],
    load: [...commandsEvery(1_005, 1_150, 2), ...commandsEvery(1_500, 1_800, 20)],
  },
  /** A follower that was cut off gets snapshots, some of them duplicated and delayed. */
  B53: {
    ...faultFree,
    settings: { snapshotAfterEntries: 1, trailingEntriesMax: 0 },
    windows: [
      faultAt(700, 600, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_200, 1_400, { kind: 'duplication', percent: 60 }),
      faultAt(1_200, 1_400, { kind: 'delay', percent: 30, maxMs: 100 }),
    ],
    load: commandsEvery(600, 2_500, 20),
  },
  /** The leader's disk fails while entries are in flight. */
  B68: {
    ...faultFree,
    windows: [faultAt(1_000, 400, { kind: 'failSync', server: 'leader' })],
    load: commandsEvery(980, 1_010, 0.25),
  },
  /** Clients with sessions, and a snapshot after every entry. */
  B67: {
    ...faultFree,
    settings: { snapshotAfterEntries: 1, trailingEntriesMax: 0 },
    load: sessionCommands(500, 1_500, 7),
  },
  /** A follower that was cut off gets a snapshot in many chunks, some duplicated and replayed. */
  'chunk-order': {
    ...faultFree,
    settings: { snapshotAfterEntries: 10, trailingEntriesMax: 0, chunkBytesMax: 50 },
    windows: [
      faultAt(700, 600, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_200, 1_400, { kind: 'duplication', percent: 60 }),
      faultAt(1_200, 1_400, { kind: 'replay', percent: 30, maxMs: 20 }),
    ],
    load: sessionCommands(600, 1_250, 10),
  },
  /** Servers crash right after taking a snapshot. */
  B56: {
    ...faultFree,
    segmentBytes: 2_048,
    settings: { snapshotAfterEntries: 5, trailingEntriesMax: 0 },
    windows: Array.from({ length: 12 }, (_, n) =>
      faultAt(600 + 150 * n, 40, { kind: 'crash', server: 'snapshotter' }),
    ),
    load: commandsEvery(500, 2_500, 5),
  },
  /** A misdirected write overwrites a sector in the middle of a log. */
  B58b: {
    ...faultFree,
    segmentBytes: 2_048,
    windows: [faultAt(1_200, 1, { kind: 'misdirected', server: 0 })],
    load: commandsEvery(300, 301, 1),
  },
  /** A leader that was cut off has its entries overwritten, and then restarts. */
  'store-replaced': {
    ...faultFree,
    windows: [
      faultAt(1_000, 700, { kind: 'isolate', server: 'leader' }),
      faultAt(2_000, 100, { kind: 'crashAll', everyMs: 0 }),
    ],
    load: [...commandsEvery(1_005, 1_150, 2), ...commandsEvery(1_500, 1_900, 20)],
  },
  /** A leader that was cut off crashes right after it has stored a received snapshot. */
  'store-connect': {
    ...faultFree,
    settings: { snapshotAfterEntries: 5, trailingEntriesMax: 0 },
    windows: [
      faultAt(1_000, 700, { kind: 'isolate', server: 'leader' }),
      ...[1_705, 1_760, 1_820].map((at) =>
        faultAt(at, 50, { kind: 'crash', server: 'snapshotter' }),
      ),
    ],
    load: [...commandsEvery(1_005, 1_150, 2), ...commandsEvery(1_500, 1_690, 20)],
  },
  /** Commands arrive faster than snapshots can be written. */
  'session-table': {
    ...faultFree,
    slowDisksMs: [0, 5, 5],
    settings: { snapshotAfterEntries: 20, trailingEntriesMax: 0 },
    load: sessionCommands(500, 900, 0.5),
  },
};
