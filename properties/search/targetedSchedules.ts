/**
 * Hand-written schedules that each target one statechart transition. A random campaign takes these
 * transitions once in thousands of runs, or never. Timing still depends on the seed, so each
 * schedule is tried with {@link targetedSeedCount} seeds. It succeeds if any of those runs takes
 * the targeted transition.
 */
import type { FaultWindow } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import {
  campaignsFirst,
  commandsAt,
  crashServer,
  dropMessages,
  fastTimeouts,
  faultFrom,
  firstServerLeads,
  isolateServer,
  repeatedTransfers,
  slowLink,
  snapshotsOnly,
  threeServerSchedule,
  untilEndMs,
} from './scheduleBuilders.js';

/** Each schedule is tried with the seeds from 1 to this number. */
export const targetedSeedCount = 60;

/**
 * Leadership is transferred repeatedly, and every message is replayed up to 600 ms later.
 * TimeoutNow thus reaches candidates, leaders and followers in other terms.
 */
const replayedTransfers = threeServerSchedule(
  1_500,
  [
    faultFrom(0, { kind: 'replay', percent: 100, maxMs: 600 }),
    ...repeatedTransfers(150, 12, 75),
    isolateServer(420, 'follower', 120),
    isolateServer(820, 'follower', 120),
  ],
  { settings: fastTimeouts },
);

/** Successive leaders send snapshots in small chunks, which are replayed and reordered. */
const snapshotStorm = threeServerSchedule(
  1_500,
  [
    faultFrom(0, { kind: 'replay', percent: 100, maxMs: 300 }),
    faultFrom(0, { kind: 'delay', percent: 50, maxMs: 120 }),
    ...[200, 400, 600, 800, 1_000, 1_200].map((at) => isolateServer(at, 'leader', 90)),
  ],
  {
    settings: { ...fastTimeouts, ...snapshotsOnly, chunkBytesMax: 50 },
    load: commandsAt(...Array.from({ length: 24 }, (_, n) => 100 + 50 * n)),
  },
);

/**
 * Server 0 leads and is cut off from server 1. Its requests to server 2 are delayed until server 2
 * has seen the newer term of server 1. The leader thus learns the newer term from the response of
 * server 2.
 */
function lateRequest(lateMs: number, ...extraWindows: readonly FaultWindow[]): Schedule<number> {
  const slowLinkFromServer0 = slowLink(0, 0, 2, lateMs);
  const secondCampaigns = [slowLink(300, 0, 1), campaignsFirst(250, 1, 300), slowLink(450, 1, 0)];
  return threeServerSchedule(1_000, [
    ...firstServerLeads,
    slowLinkFromServer0,
    ...secondCampaigns,
    ...extraWindows,
  ]);
}

/**
 * Server 0 is a candidate, and the votes for it are lost. Its requests to server 2 are delayed.
 * Meanwhile server 1, which voted for server 0, campaigns in the next term.
 */
function lateRequestOfCandidate(...extraWindows: readonly FaultWindow[]): Schedule<number> {
  const secondCampaigns = [campaignsFirst(150, 1, 300), slowLink(400, 1, 0)];
  const lostVotes = dropMessages(0, 'RequestVoteResponse', 440);
  return threeServerSchedule(700, [
    ...firstServerLeads,
    slowLink(0, 0, 2, 240),
    lostVotes,
    ...secondCampaigns,
    ...extraWindows,
  ]);
}

/** The third server is down until 500 ms, and then needs a snapshot. */
const thirdServerDown = [...firstServerLeads, crashServer(230, 2, 270)] as const;
const loadDuringOutage = commandsAt(300, 350, 400);

/** Delays only the second chunk of the snapshot, by `lateMs`. */
function lateChunk(lateMs: number): FaultWindow {
  return { ...slowLink(490, 0, 2, lateMs, 8), when: 'receiver' };
}

function chunkedSnapshot(windows: readonly FaultWindow[]): Schedule<number> {
  const settings = { ...snapshotsOnly, chunkBytesMax: 50 };
  return threeServerSchedule(1_300, [...thirdServerDown, ...windows], {
    settings,
    load: loadDuringOutage,
  });
}

/** The second server campaigns at about 770 ms. Its messages reach only the third server. */
const secondCampaigns = [campaignsFirst(520, 1, 400), slowLink(565, 1, 0)] as const;

/** The first server restarts and campaigns in term 2. The second server's vote for it is lost. */
const firstCampaigns = [
  faultFrom(570, { kind: 'crash', server: 0 }, 10),
  campaignsFirst(520, 0, 200),
  dropMessages(560, 'RequestVoteResponse'),
  campaignsFirst(750, 1, 300),
  { ...slowLink(700, 1, 0), when: 'voter' },
] as const satisfies readonly FaultWindow[];

/**
 * A follower with delayed disk callbacks gets the first chunk of a snapshot, and then a newer
 * snapshot from another leader. The newer snapshot is smaller, because the running sum that it
 * stores has eight fewer digits.
 */
function slowDiskCallbacks(chunkBytesMax: number): Schedule<number> {
  const windows = [
    ...firstServerLeads,
    isolateServer(230, 2, 370),
    faultFrom(590, { kind: 'sluggish', server: 2, extraMs: 200 }),
    ...repeatedTransfers(900, 1, 1),
  ];
  const load = [
    { at: 300, client: 0, command: 999_999_999 },
    { at: 880, client: 0, command: -999_999_998 },
  ];
  return threeServerSchedule(1_600, windows, {
    settings: { ...snapshotsOnly, chunkBytesMax },
    load,
  });
}

/**
 * A slow disk is still storing a snapshot when a new leader's snapshot arrives. The newer snapshot
 * is larger, because the running sum that it stores has eight more digits.
 */
function slowSnapshotCommit(chunkBytesMax: number): Schedule<number> {
  const windows = [
    ...firstServerLeads,
    isolateServer(230, 2, 370),
    faultFrom(600, { kind: 'slowDisk', server: 2, extraMs: 700 }, 80),
    ...repeatedTransfers(690, 1, 1),
  ];
  const load = [
    { at: 300, client: 0, command: 1 },
    { at: 655, client: 0, command: 999_999_998 },
  ];
  return threeServerSchedule(1_000, windows, {
    settings: { ...snapshotsOnly, chunkBytesMax },
    load,
  });
}

/** A follower's disk is full when the follower receives a snapshot. */
function diskFullDuringSnapshot(chunkBytesMax: number): Schedule<number> {
  const settings = { ...snapshotsOnly, chunkBytesMax };
  const fullDiskFault: FaultWindow = faultFrom(495, { kind: 'fullDisk', server: 2 }, 300);
  return threeServerSchedule(900, [...thirdServerDown, fullDiskFault], {
    settings,
    load: loadDuringOutage,
  });
}

/** The second server wins the election, but cannot reach the first for `silenceMs`. */
function secondIsElected(silenceMs: number): FaultWindow[] {
  return [
    ...firstServerLeads,
    campaignsFirst(150, 1, 300),
    dropMessages(0, 'RequestVoteResponse', 400),
    slowLink(400, 1, 0, untilEndMs, silenceMs),
  ];
}

/** An entry blocks every server until 2,300 ms. Their grace periods then last until 4,300 ms. */
function inGrace(...windows: readonly FaultWindow[]): Schedule<number> {
  const blocks = [0, 1, 2].map((server) => faultFrom(290, { kind: 'longEntry', server }, 2_010));
  return threeServerSchedule(4_000, [...firstServerLeads, ...blocks, ...windows], {
    load: commandsAt(300),
  });
}

export const targetedSchedules: Readonly<Record<string, Schedule<number>>> = {
  'follower: TimeoutNowRequest line 2': replayedTransfers,
  'leader: RequestVoteRequest line 3': replayedTransfers,

  // TimeoutNow arrives late: the successor has timed out and started a pre-vote of its own.
  'preCandidate: TimeoutNowRequest line 2': threeServerSchedule(1_000, [
    ...firstServerLeads,
    slowLink(599, 0, 1, 300),
    campaignsFirst(500, 1, 500),
    ...repeatedTransfers(600, 1, 1),
  ]),

  'preCandidate: InstallSnapshotRequest line 2': snapshotStorm,
  'preCandidate: InstallSnapshotResponse line 2': snapshotStorm,
  'candidate: InstallSnapshotResponse line 2': snapshotStorm,

  'leader: PreVoteResponse line 1': lateRequest(400),
  // No leader is elected in the newer term. The response to the delayed pre-vote request is lost,
  // but the response to the delayed vote request arrives.
  'leader: RequestVoteResponse line 1': lateRequest(
    400,
    dropMessages(300, 'RequestVoteResponse', 300),
    dropMessages(530, 'PreVoteResponse'),
  ),
  // A vote response from a newer term arrives after the leader has stepped down without a quorum.
  'follower: RequestVoteResponse line 1': lateRequest(
    600,
    dropMessages(300, 'RequestVoteResponse', 500),
    dropMessages(530, 'PreVoteResponse'),
  ),

  'candidate: PreVoteResponse line 1': lateRequestOfCandidate(),
  'candidate: RequestVoteResponse line 1': lateRequestOfCandidate(
    dropMessages(430, 'PreVoteResponse'),
  ),

  'leader: InstallSnapshotResponse line 1': chunkedSnapshot([
    lateChunk(320),
    slowLink(565, 0, 1),
    slowLink(565, 0, 2),
    ...secondCampaigns,
  ]),
  'follower: InstallSnapshotResponse line 1': chunkedSnapshot([
    lateChunk(320),
    faultFrom(570, { kind: 'crash', server: 0 }, 150),
    ...secondCampaigns,
  ]),
  'preCandidate: InstallSnapshotResponse line 1': chunkedSnapshot([
    lateChunk(500),
    faultFrom(570, { kind: 'crash', server: 0 }, 150),
    ...secondCampaigns,
    dropMessages(785, 'PreVoteResponse'),
  ]),
  'candidate: InstallSnapshotResponse line 1': chunkedSnapshot([lateChunk(480), ...firstCampaigns]),
  'candidate: AppendEntriesResponse line 1': threeServerSchedule(1_300, [
    ...firstServerLeads,
    slowLink(500, 0, 2, 480, 60),
    ...firstCampaigns,
  ]),
  'preCandidate: AppendEntriesResponse line 1': threeServerSchedule(1_300, [
    ...firstServerLeads,
    slowLink(500, 0, 2, 460, 60),
    faultFrom(570, { kind: 'crash', server: 0 }, 150),
    ...secondCampaigns,
    dropMessages(785, 'PreVoteResponse'),
  ]),

  // A chunk is replayed after its receiver has become a candidate.
  'candidate: InstallSnapshotRequest line 2': chunkedSnapshot([
    { ...faultFrom(490, { kind: 'replay', percent: 100, maxMs: 700 }, 3), when: 'receiver' },
    faultFrom(640, { kind: 'crash', server: 0 }),
    campaignsFirst(600, 2, 200),
    dropMessages(650, 'RequestVoteResponse'),
  ]),

  // The votes for the first server are lost, and the second server is elected in the next term. The
  // first message that the first server gets from the new leader is an AppendEntries.
  'candidate: AppendEntriesRequest line 1': threeServerSchedule(700, secondIsElected(23)),
  // The second server is elected while the first is a candidate. The new leader has compacted its
  // log, so it must send the candidate a snapshot.
  'candidate: InstallSnapshotRequest line 1': threeServerSchedule(
    700,
    [...secondIsElected(32), faultFrom(424, { kind: 'slowDisk', server: 1, extraMs: 15 })],
    { settings: { ...snapshotsOnly, commitNoticeMs: 50 } },
  ),
  // Two servers campaign in one term. The loser receives nothing from the winner for a while.
  'candidate: InstallSnapshotRequest line 3': threeServerSchedule(
    700,
    [0, 1].flatMap((server) => [
      campaignsFirst(0, server, 200),
      faultFrom(0, { kind: 'kill', server }, 1),
      slowLink(205, server, 1 - server, untilEndMs, 30),
      faultFrom(219, { kind: 'slowDisk', server, extraMs: 15 }),
    ]),
    { settings: { ...snapshotsOnly, commitNoticeMs: 50 } },
  ),
  // A leader is cut off, and the first message that it gets from its successor is a snapshot.
  'leader: InstallSnapshotRequest line 1': threeServerSchedule(
    1_000,
    [
      ...firstServerLeads,
      slowLink(400, 0, 1),
      slowLink(400, 0, 2),
      campaignsFirst(250, 1, 300),
      slowLink(400, 1, 0, untilEndMs, 170),
      faultFrom(500, { kind: 'slowDisk', server: 1, extraMs: 20 }),
    ],
    { settings: { ...snapshotsOnly, heartbeatMs: 100, commitNoticeMs: 100 } },
  ),

  // An isolated leader is asked to transfer leadership to a server that responded recently.
  'transferring: timer.heartbeat line 2': threeServerSchedule(1_100, [
    ...firstServerLeads,
    isolateServer(500, 0, untilEndMs),
    ...repeatedTransfers(600, 1, 1),
  ]),

  // A leader is cut off in its grace period: while it serves, hands over, or has just taken over.
  'serving: timer.heartbeat line 1': inGrace(isolateServer(3_300, 0, untilEndMs)),
  'transferring: timer.heartbeat line 1': inGrace(
    isolateServer(3_300, 0, untilEndMs),
    ...repeatedTransfers(3_400, 1, 1),
  ),
  'leader: timer.heartbeat line 1': inGrace(
    ...repeatedTransfers(2_700, 1, 1),
    ...repeatedTransfers(3_000, 1, 1),
    faultFrom(3_000, { kind: 'isolate', server: 'elected' }),
  ),
  // A timer falls due on the full disk of a leader that has no successor.
  'leader: tickDue line 1': threeServerSchedule(
    1_500,
    [faultFrom(300, { kind: 'fullDisk', server: 0 })],
    {
      servers: 1,
      segmentBytes: 2_048,
      timersAtMs: [1_200],
      load: commandsAt(...Array.from({ length: 60 }, (_, n) => 400 + 10 * n)),
    },
  ),

  // Repeated elections fill a disk that has no space for another segment.
  'candidate: timer.election line 2': threeServerSchedule(
    4_000,
    [
      ...[0, 1, 2].map((server) => faultFrom(100, { kind: 'fullDisk', server })),
      dropMessages(0, 'RequestVoteResponse'),
    ],
    { settings: fastTimeouts, segmentBytes: 2_048 },
  ),
  'follower: AppendEntriesRequest line 3': threeServerSchedule(
    1_500,
    [...firstServerLeads, faultFrom(300, { kind: 'fullDisk', server: 1 })],
    {
      segmentBytes: 2_048,
      load: commandsAt(...Array.from({ length: 60 }, (_, n) => 400 + 10 * n)),
    },
  ),
  // The disk has space for only the first chunk of a snapshot, or for no chunk at all.
  'raft: snapshotFailed line 1': diskFullDuringSnapshot(50),
  'storing: snapshotFailed line 1': diskFullDuringSnapshot(50),
  'completing: snapshotFailed line 1': diskFullDuringSnapshot(128 * 1_024),

  // A newer snapshot arrives while a chunk is being written. It has either one chunk or several.
  'storing: chunk line 1': slowDiskCallbacks(298),
  'storing: chunk line 2': slowDiskCallbacks(74),
  // The first snapshot is complete, and the disk is still committing it.
  'completing: chunk line 1': slowSnapshotCommit(128 * 1_024),
  'completing: chunk line 2': slowSnapshotCommit(298),

  // A change gives one server another address, and keeps the members.
  'settled: ChangeMembers line 1': threeServerSchedule(
    1_500,
    [faultFrom(900, { kind: 'change', to: [0, 1, 2], move: { s2: 'elsewhere' } })],
    { founders: 3 },
  ),

  // The first leader comes late and commits slowly, so the oldest commands cannot finish in time.
  'client: answered line 3': threeServerSchedule(
    2_500,
    [0, 1, 2].flatMap((server) => [1, 2].map((n) => slowLink(0, server, (server + n) % 3, 30))),
    {
      settings: { electionTimeoutMinMs: 1_200, electionTimeoutMaxMs: 1_500 },
      load: Array.from({ length: 100 }, (_, n) => ({ at: 6 * n, client: 5, command: 1 })),
    },
  ),

  // Another client evicts a session, whose client stops between the responses to four commands.
  'draining: stop line 1': threeServerSchedule(1_500, [], {
    sessionsMax: 1,
    load: [
      { at: 600, client: 5, command: 1 },
      { at: 750, client: 6, command: 1 },
      ...[900, 902, 904, 906].map((at) => ({ at, client: 5, command: 1 })),
      { at: 910, client: 5, stop: true },
    ],
  }),

  // A client stops, and its request to close the session gets no response.
  'closing: wake line 1': threeServerSchedule(
    1_500,
    [faultFrom(890, { kind: 'pause', server: 2 })],
    {
      load: [
        { at: 700, client: 5, command: 1 },
        { at: 900, client: 5, stop: true },
      ],
      clients: { patienceMs: 100 },
    },
  ),
};
