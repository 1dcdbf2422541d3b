/**
 * Hand-written schedules for bugs that random search hits too rarely, keyed by mutant id. Each is
 * played with several seeds, since the exact timing is still random.
 */
import { benign, type LoadItem, type Schedule, sessionClientsFrom } from '../../../sim/schedule.js';
import { faultAt, snapshotsOnly } from '../../search/scheduleBuilders.js';

/** A schedule with three servers, no faults and no client requests. */
export const faultFree: Schedule<number> = benign(3, 2_600);

/** A schedule with three initial members and two spare servers that can join later. */
const withSpareServers: Schedule<number> = {
  ...faultFree,
  servers: 5,
  founders: 3,
  quietMs: 4_000,
};

/** Builds a load of one command every `everyMs`, from `startMs` until `endMs`. */
export function commandsEvery(startMs: number, endMs: number, everyMs: number): LoadItem<number>[] {
  const count = Math.ceil((endMs - startMs) / everyMs);
  return Array.from({ length: count }, (_, n) => ({
    at: startMs + n * everyMs,
    client: 0,
    command: 1,
  }));
}

/** Builds a load of one command every `everyMs`, sent in turn by five clients with sessions. */
function sessionCommands(startMs: number, endMs: number, everyMs: number): LoadItem<number>[] {
  return commandsEvery(startMs, endMs, everyMs).map((item, n) => ({
    ...item,
    client: sessionClientsFrom + (n % 5),
  }));
}

/** Builds one read per ms from five clients without sessions. Some stay with a deposed leader. */
function readsEveryMs(startMs: number, endMs: number): LoadItem<number>[] {
  const count = endMs - startMs;
  return Array.from({ length: count }, (_, n) => ({ at: startMs + n, client: n % 5 }));
}

export const mutantSchedules: Readonly<Record<string, Schedule<number>>> = {
  // ---- snapshots, sessions and the log store

  /** A follower that was cut off receives a snapshot that was taken in an earlier term. */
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
  /** An isolated leader appends many entries. The next leader takes a snapshot of a shorter log. */
  B51: {
    ...faultFree,
    settings: { snapshotAfterEntries: 5, trailingEntriesMax: 0 },
    windows: [faultAt(1_000, 900, { kind: 'isolate', server: 'leader' })],
    load: [...commandsEvery(1_005, 1_150, 2), ...commandsEvery(1_500, 1_800, 20)],
  },
  /** A follower that was cut off gets snapshots, some of them duplicated and delayed. */
  B53: {
    ...faultFree,
    settings: snapshotsOnly,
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
  /** Clients use sessions, and the servers take a snapshot after every entry. */
  B67: {
    ...faultFree,
    settings: snapshotsOnly,
    load: sessionCommands(500, 1_500, 7),
  },
  /** A follower gets a snapshot in many chunks, some of them duplicated or replayed. */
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

  // ---- elections, replication, reads and transfers

  /**
   * A voter crashes before saving its vote, and the winner of the election is cut off. The third
   * server was isolated until then, and now requests a vote in the same term.
   */
  B1: {
    ...faultFree,
    windows: [
      faultAt(0, 450, { kind: 'isolate', server: 2 }),
      faultAt(0, 5, { kind: 'crash', server: 'voter' }),
      faultAt(0, 2_600, { kind: 'isolate', server: 'elected' }),
    ],
  },
  /**
   * A leader crashes before saving its own vote, and so does the server that voted for it. A third
   * server then starts an election.
   */
  B2: {
    ...faultFree,
    slowDisksMs: [30],
    windows: [
      faultAt(0, 450, { kind: 'isolate', server: 2 }),
      faultAt(0, 5, { kind: 'crash', server: 'elected' }),
      faultAt(0, 2_600, { kind: 'crash', server: 'voter' }),
    ],
  },
  /** Every fsync takes 250 ms longer, and the leader crashes. */
  'slow-votes': {
    ...faultFree,
    quietMs: 16_500,
    slowDisksMs: [250, 250, 250],
    windows: [faultAt(2_600, 60_000, { kind: 'crash', server: 'leader' })],
    load: commandsEvery(1_000, 2_500, 40),
  },
  /** Several candidates compete. Each voter crashes, and may then be asked to vote again. */
  B3: {
    ...faultFree,
    settings: { electionTimeoutMaxMs: 210 },
    windows: [
      faultAt(0, 2_600, { kind: 'delay', percent: 60, maxMs: 40 }),
      ...[0, 300, 600, 900, 1_200, 1_500, 1_800, 2_100].flatMap((at) => [
        faultAt(at, 3, { kind: 'crash', server: 'voter' }),
        faultAt(at, 250, { kind: 'isolate', server: 'elected' }),
      ]),
    ],
  },
  /** Two of five servers are partitioned off, and most messages are duplicated. */
  B6: {
    ...faultFree,
    servers: 5,
    windows: [
      faultAt(0, 3e3, {
        kind: 'partition',
        side: [0, 1],
      }),
      faultAt(0, 3e3, {
        kind: 'duplication',
        percent: 60,
      }),
    ],
  },
  /**
   * An isolated leader appends many entries. The next leader commits fewer, and is isolated too.
   */
  B8: {
    ...faultFree,
    forMs: 3_000,
    windows: [
      faultAt(1_000, 900, { kind: 'isolate', server: 'leader' }),
      faultAt(1_850, 900, { kind: 'isolate', server: 'leader' }),
    ],
    load: commandsEvery(1_005, 1_150, 2),
  },
  /**
   * The target of a leadership transfer is cut off as soon as it campaigns. The other servers
   * continue in the older term, until their leader crashes.
   */
  B10: {
    ...faultFree,
    quietMs: 4_000,
    windows: [
      faultAt(1_000, 1, { kind: 'transfer', server: 'leader' }),
      faultAt(1_001.5, 618.5, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_590, 60_000, { kind: 'crash', server: 'leader' }),
    ],
    load: commandsEvery(1_450, 1_550, 10),
  },
  /** The leader can send but not receive. */
  B14: {
    ...faultFree,
    quietMs: 4_000,
    windows: [faultAt(1_000, 60_000, { kind: 'deafen', server: 'leader' })],
  },
  /**
   * Figure 8 of the Raft paper. A leader is cut off with uncommitted entries, and its successor is
   * cut off right after being elected. The first leader returns, and is cut off again just as it
   * commits. Then the successor leads again.
   */
  B16: {
    ...faultFree,
    forMs: 3_500,
    settings: { entriesPerMessageMax: 1, messagesInFlightMax: 1 },
    windows: [
      faultAt(1_000, 500, { kind: 'isolate', server: 'leader' }),
      faultAt(1_000, 1_000, { kind: 'isolate', server: 'elected' }),
      faultAt(1_450, 1_500, { kind: 'isolate', server: 'committer' }),
    ],
    load: commandsEvery(1_005, 1_015, 2),
  },
  /**
   * A leader with a slow disk crashes right after it commits an entry. The only other server that
   * has the entry is then cut off.
   */
  B24: {
    ...faultFree,
    windows: [
      faultAt(900, 200, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_000, 300, { kind: 'slowDisk', server: 'leader', extraMs: 200 }),
      faultAt(1_004, 100, { kind: 'crash', server: 'committer' }),
      faultAt(1_050, 1_500, { kind: 'isolate', server: 'upToDate' }),
    ],
    load: commandsEvery(1_005, 1_010, 2),
  },
  /** An isolated leader keeps appending. */
  B9b: {
    ...faultFree,
    windows: [faultAt(1_000, 900, { kind: 'isolate', server: 'leader' })],
    load: commandsEvery(1_005, 1_030, 5),
  },
  /** A follower starts receiving messages again just as the lease-holding leader is cut off. */
  B13: {
    ...faultFree,
    settings: { leaseReads: true },
    windows: [
      faultAt(800, 500, { kind: 'deafen', server: 'upToDate' }),
      faultAt(1_290, 500, { kind: 'isolate', server: 'leader' }),
    ],
    load: [...commandsEvery(1_300, 1_460, 5), ...readsEveryMs(1_310, 1_465)],
  },
  /** A leader with a slow clock is cut off, while one follower keeps retrying its pre-vote. */
  B39: {
    ...faultFree,
    settings: { leaseReads: true, retryMinMs: 2, retryMaxMs: 3 },
    windows: [
      faultAt(900, 1_500, { kind: 'drift', server: 'leader', percent: -9 }),
      faultAt(940, 70, { kind: 'deafen', server: 'upToDate' }),
      faultAt(1_000, 1_000, { kind: 'isolate', server: 'leader' }),
    ],
    load: [...commandsEvery(1_140, 1_225, 1), ...readsEveryMs(1_140, 1_230)],
  },
  /** A leader crashes right after acknowledging a write. Clients read from its successor. */
  B34: {
    ...faultFree,
    windows: [faultAt(1_000.5, 300, { kind: 'crash', server: 'leader' })],
    load: [...commandsEvery(990, 1_000, 1), ...readsEveryMs(1_150, 1_600)],
  },
  /** Clients read from an isolated leader while its successor commits entries. */
  B36: {
    ...faultFree,
    windows: [faultAt(1_000, 1_000, { kind: 'isolate', server: 'leader' })],
    load: [...commandsEvery(1_200, 1_450, 5), ...readsEveryMs(1_200, 1_460)],
  },
  /** Messages are lost while a new leader repairs the old leader's conflicting entries. */
  B28: {
    ...faultFree,
    settings: { entriesPerMessageMax: 1, messagesInFlightMax: 1 },
    windows: [
      faultAt(1_000, 900, { kind: 'isolate', server: 'leader' }),
      faultAt(1_880, 700, { kind: 'loss', percent: 50 }),
    ],
    load: [...commandsEvery(1_005, 1_150, 2), ...commandsEvery(1_500, 1_800, 20)],
  },
  /** The target of a transfer does not receive TimeoutNow, while clients keep writing. */
  B61: {
    ...faultFree,
    windows: [
      faultAt(1_000, 1, { kind: 'transfer', server: 'leader' }),
      faultAt(1_000.2, 300, { kind: 'deafen', server: 'upToDate' }),
    ],
    load: commandsEvery(1_005, 1_200, 2),
  },
  /** The leader is paused with responses in flight, and is cut off before it resumes. */
  B38: {
    ...faultFree,
    settings: { leaseReads: true },
    windows: [
      faultAt(1_000, 700, { kind: 'pause', server: 'leader' }),
      faultAt(1_010, 1_500, { kind: 'isolate', server: 'leader' }),
    ],
    load: [
      ...commandsEvery(990, 1_001, 1),
      ...commandsEvery(1_500, 1_700, 10),
      ...readsEveryMs(1_701, 1_880),
    ],
  },
  /** The leader starts a leadership transfer, and then receives no more messages. */
  B40: {
    ...faultFree,
    settings: { leaseReads: true },
    windows: [
      faultAt(1_000, 1, { kind: 'transfer', server: 'leader' }),
      faultAt(1_000.25, 400, { kind: 'deafen', server: 'leader' }),
    ],
    load: [
      ...commandsEvery(980, 995, 1),
      ...commandsEvery(1_015, 1_060, 3),
      ...readsEveryMs(1_030, 1_170),
    ],
  },
  /** The leader is asked to transfer leadership while entries are in flight. */
  B64: {
    ...faultFree,
    windows: [faultAt(1_000, 1, { kind: 'transfer', server: 'leader' })],
    load: commandsEvery(980, 1_010, 1),
  },
  /**
   * The target of a transfer becomes leader, is cut off and steps down. It then receives a
   * duplicate of the old TimeoutNow.
   */
  B64b: {
    ...faultFree,
    windows: [
      faultAt(999, 5, { kind: 'replay', percent: 100, maxMs: 1_500 }),
      faultAt(1_000, 1, { kind: 'transfer', server: 'leader' }),
      faultAt(1_100, 450, { kind: 'isolate', server: 'leader' }),
    ],
  },
  /** The leader's disk stalls. */
  B72: {
    ...faultFree,
    windows: [faultAt(1_000, 1_500, { kind: 'stallDisk', server: 'leader' })],
    load: commandsEvery(1_000, 1_500, 20),
  },

  // ---- membership changes

  /** A newly elected leader with a slow disk is asked to remove a member. */
  B42: {
    ...withSpareServers,
    slowDisksMs: [30, 30, 30],
    windows: [
      faultAt(1_000, 800, { kind: 'isolate', server: 'leader' }),
      { at: 1_001, when: 'elected', dur: 100, fault: { kind: 'change', to: [0, 1] } },
    ],
  },
  /** Two members are replaced, and the old majority is cut off during the change. */
  B43: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 3, 4] }),
      faultAt(1_008, 600, { kind: 'partition', side: [1, 2] }),
    ],
    load: commandsEvery(1_000, 1_400, 10),
  },
  /** The leader is cut off just after a learner has started to catch up. */
  B47: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1, 2, 3] }),
      faultAt(1_012, 800, { kind: 'isolate', server: 'leader' }),
    ],
  },
  /**
   * In a cluster of two, the leader removes itself. It is cut off before its last entry arrives.
   */
  'members-last-entry': {
    ...withSpareServers,
    servers: 2,
    founders: 2,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [1] }),
      faultAt(1_004, 800, { kind: 'isolate', server: 'committer' }),
    ],
  },
  /** The leader is cut off during a joint configuration. */
  B48: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1] }),
      faultAt(1_004, 60_000, { kind: 'isolate', server: 'leader' }),
    ],
  },
  /** Three changes are requested within 2 ms. */
  B49: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 500, { kind: 'change', to: [0, 1, 2, 3] }),
      faultAt(1_001, 500, { kind: 'change', to: [0, 1] }),
      faultAt(1_002, 500, { kind: 'change', to: [1, 2] }),
    ],
  },
  /** One server misses commits. Of the other two, one loses its disk and one is cut off. */
  B50: {
    ...withSpareServers,
    servers: 3,
    windows: [
      faultAt(900, 141, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_039, 5, { kind: 'rejoin', server: 'upToDate' }),
      faultAt(1_040, 1_500, { kind: 'isolate', server: 'leader' }),
    ],
    load: commandsEvery(950, 1_030, 5),
  },
  /** A removed server returns with an empty folder, and is added again under its old id. */
};
