/**
 * Targeted schedules. Each is written to reach one statechart transition that a random campaign
 * takes once in thousands of runs, or never. Timing still depends on the seed, so a schedule
 * succeeds if any of {@link targetedSeedCount} seeds takes its transition.
 */
import type { FaultWindow } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import {
  aimed,
  commands,
  down,
  first,
  firstLeads,
  from,
  handedOver,
  hasty,
  isolated,
  longMs,
  lost,
  slow,
  snapshotsOnly,
} from './aimedWindows.js';

/** Each schedule is tried with the seeds from 1 to this number. */
export const aimedSeeds = 60;

/**
 * Repeated leadership transfers while every message is replayed up to 600 ms later. TimeoutNow then
 * reaches candidates, leaders and followers in other terms.
 */
const handedOverTwice = aimed(
  1_500,
  [
    from(0, { kind: 'replay', percent: 100, maxMs: 600 }),
    ...handedOver(150, 12, 75),
    isolated(420, 'follower', 120),
    isolated(820, 'follower', 120),
  ],
  { settings: hasty },
);

/** Successive leaders send snapshots in small chunks, which are replayed and reordered. */
const snapshotStorm = aimed(
  1_500,
  [
    from(0, { kind: 'replay', percent: 100, maxMs: 300 }),
    from(0, { kind: 'delay', percent: 50, maxMs: 120 }),
    ...[200, 400, 600, 800, 1_000, 1_200].map((at) => isolated(at, 'leader', 90)),
  ],
  {
    settings: { ...hasty, ...snapshotsOnly, chunkBytesMax: 50 },
    load: commands(...Array.from({ length: 24 }, (_, n) => 100 + 50 * n)),
  },
);

/**
 * Delays the first leader's messages to the third server until that server has seen the second
 * server's newer term. The first leader, cut off from the second, learns the term from the reply.
 */
function lateQuestion(lateMs: number, ...more: readonly FaultWindow[]): Schedule<number> {
  const fromFirst = slow(0, 0, 2, lateMs);
  const secondStands = [slow(300, 0, 1), first(250, 1, 300), slow(450, 1, 0)];
  return aimed(1_000, [...firstLeads, fromFirst, ...secondStands, ...more]);
}

/**
 * Like `lateRequest`, but the first server is a candidate whose votes are lost. The second server,
 * having voted for it, campaigns in the next term.
 */
function lateQuestionOfCandidate(...more: readonly FaultWindow[]): Schedule<number> {
  const secondStands = [first(150, 1, 300), slow(400, 1, 0)];
  const unheard = lost(0, 'RequestVoteResponse', 440);
  return aimed(700, [...firstLeads, slow(0, 0, 2, 240), unheard, ...secondStands, ...more]);
}

/** The third server is down until 500 ms, and then needs a snapshot. */
const third = [...firstLeads, down(230, 2, 270)] as const;
const whileAway = commands(300, 350, 400);

/** Delays only the second chunk of the snapshot, by `lateMs`. */
function latePiece(lateMs: number): FaultWindow {
  return { ...slow(490, 0, 2, lateMs, 8), when: 'receiver' };
}

function pieces(windows: readonly FaultWindow[]): Schedule<number> {
  const settings = { ...snapshotsOnly, chunkBytesMax: 50 };
  return aimed(1_300, [...third, ...windows], { settings, load: whileAway });
}

/** The second server campaigns at about 770 ms. Its messages reach only the third server. */
const secondStands = [first(520, 1, 400), slow(565, 1, 0)] as const;

/** The first server restarts and campaigns in term 2. The second server's vote for it is lost. */
const firstStands = [
  from(570, { kind: 'crash', server: 0 }, 10),
  first(520, 0, 200),
  lost(560, 'RequestVoteResponse'),
  first(750, 1, 300),
  { ...slow(700, 1, 0), when: 'voter' },
] as const satisfies readonly FaultWindow[];

/**
 * A follower with delayed disk callbacks gets the first chunk of a snapshot, and then a newer
 * snapshot from another leader. The newer state is eight digits shorter.
 */
function slowToHear(chunkBytesMax: number): Schedule<number> {
  const windows = [
    ...firstLeads,
    isolated(230, 2, 370),
    from(590, { kind: 'sluggish', server: 2, extraMs: 200 }),
    ...handedOver(900, 1, 1),
  ];
  const load = [
    { at: 300, client: 0, command: 999_999_999 },
    { at: 880, client: 0, command: -999_999_998 },
  ];
  return aimed(1_600, windows, { settings: { ...snapshotsOnly, chunkBytesMax }, load });
}

/** A slow disk is still storing a snapshot when a new leader's, eight digits longer, arrives. */
function slowToPlace(chunkBytesMax: number): Schedule<number> {
  const windows = [
    ...firstLeads,
    isolated(230, 2, 370),
    from(600, { kind: 'slowDisk', server: 2, extraMs: 700 }, 80),
    ...handedOver(690, 1, 1),
  ];
  const load = [
    { at: 300, client: 0, command: 1 },
    { at: 655, client: 0, command: 999_999_998 },
  ];
  return aimed(1_000, windows, { settings: { ...snapshotsOnly, chunkBytesMax }, load });
}

/** A follower's disk is full when it receives a snapshot. */
function noRoomForSnapshot(chunkBytesMax: number): Schedule<number> {
  const settings = { ...snapshotsOnly, chunkBytesMax };
  const full: FaultWindow = from(495, { kind: 'fullDisk', server: 2 }, 300);
  return aimed(900, [...third, full], { settings, load: whileAway });
}

/** The first server's votes are lost. The second wins, but cannot reach it for `silenceMs`. */
function secondIsElected(unheardMs: number): FaultWindow[] {
  return [
    ...firstLeads,
    first(150, 1, 300),
    lost(0, 'RequestVoteResponse', 400),
    slow(400, 1, 0, longMs, unheardMs),
  ];
}

export const aimedSchedules: Readonly<Record<string, Schedule<number>>> = {
  'follower: TimeoutNowRequest line 2': handedOverTwice,
  'leader: RequestVoteRequest line 3': handedOverTwice,

  // TimeoutNow arrives late: the successor has timed out and started a pre-vote of its own.
  'preCandidate: TimeoutNowRequest line 2': aimed(1_000, [
    ...firstLeads,
    slow(599, 0, 1, 300),
    first(500, 1, 500),
    ...handedOver(600, 1, 1),
  ]),

  'preCandidate: InstallSnapshotRequest line 2': snapshotStorm,
  'preCandidate: InstallSnapshotResponse line 2': snapshotStorm,
  'candidate: InstallSnapshotResponse line 2': snapshotStorm,

  'leader: PreVoteResponse line 1': lateQuestion(400),
  // The newer term has no leader. The late pre-vote's response is lost, but not the late vote's.
  'leader: RequestVoteResponse line 1': lateQuestion(
    400,
    lost(300, 'RequestVoteResponse', 300),
    lost(530, 'PreVoteResponse'),
  ),
  // By then the leader has lost contact with its quorum and stepped down.
  'follower: RequestVoteResponse line 1': lateQuestion(
    600,
    lost(300, 'RequestVoteResponse', 500),
    lost(530, 'PreVoteResponse'),
  ),

  'candidate: PreVoteResponse line 1': lateQuestionOfCandidate(),
  'candidate: RequestVoteResponse line 1': lateQuestionOfCandidate(lost(430, 'PreVoteResponse')),

  'leader: InstallSnapshotResponse line 1': pieces([
    latePiece(320),
    slow(565, 0, 1),
    slow(565, 0, 2),
    ...secondStands,
  ]),
  'follower: InstallSnapshotResponse line 1': pieces([
    latePiece(320),
    from(570, { kind: 'crash', server: 0 }, 150),
    ...secondStands,
  ]),
  'preCandidate: InstallSnapshotResponse line 1': pieces([
    latePiece(500),
    from(570, { kind: 'crash', server: 0 }, 150),
    ...secondStands,
    lost(785, 'PreVoteResponse'),
  ]),
  'candidate: InstallSnapshotResponse line 1': pieces([latePiece(480), ...firstStands]),
  'candidate: AppendEntriesResponse line 1': aimed(1_300, [
    ...firstLeads,
    slow(500, 0, 2, 480, 60),
    ...firstStands,
  ]),
  'preCandidate: AppendEntriesResponse line 1': aimed(1_300, [
    ...firstLeads,
    slow(500, 0, 2, 460, 60),
    from(570, { kind: 'crash', server: 0 }, 150),
    ...secondStands,
    lost(785, 'PreVoteResponse'),
  ]),

  // A chunk is replayed after its receiver has become a candidate.
  'candidate: InstallSnapshotRequest line 2': pieces([
    { ...from(490, { kind: 'replay', percent: 100, maxMs: 700 }, 3), when: 'receiver' },
    from(640, { kind: 'crash', server: 0 }),
    first(600, 2, 200),
    lost(650, 'RequestVoteResponse'),
  ]),

  // The first server's votes are lost. The second is elected in the next term, and its first
  // message to reach the first server is an AppendEntries.
  'candidate: AppendEntriesRequest line 1': aimed(700, secondIsElected(23)),
  // The same, but the new leader has already compacted its log and must send a snapshot.
  'candidate: InstallSnapshotRequest line 1': aimed(
    700,
    [...secondIsElected(32), from(424, { kind: 'slowDisk', server: 1, extraMs: 15 })],
    { settings: { ...snapshotsOnly, commitNoticeMs: 50 } },
  ),
  // Two candidates in one term. The loser receives nothing from the winner for a while.
  'candidate: InstallSnapshotRequest line 3': aimed(
    700,
    [0, 1].flatMap((server) => [
      first(0, server, 200),
      from(0, { kind: 'kill', server }, 1),
      slow(205, server, 1 - server, longMs, 30),
      from(219, { kind: 'slowDisk', server, extraMs: 15 }),
    ]),
    { settings: { ...snapshotsOnly, commitNoticeMs: 50 } },
  ),
  // A leader is cut off, and the first message that it gets from its successor is a snapshot.
  'leader: InstallSnapshotRequest line 1': aimed(
    1_000,
    [
      ...firstLeads,
      slow(400, 0, 1),
      slow(400, 0, 2),
      first(250, 1, 300),
      slow(400, 1, 0, longMs, 170),
      from(500, { kind: 'slowDisk', server: 1, extraMs: 20 }),
    ],
    { settings: { ...snapshotsOnly, heartbeatMs: 100, commitNoticeMs: 100 } },
  ),

  // An isolated leader is asked to transfer leadership to a server that responded recently.
  'transferring: timer.heartbeat line 1': aimed(1_100, [
    ...firstLeads,
    isolated(500, 0, longMs),
    ...handedOver(600, 1, 1),
  ]),

  // Repeated elections fill a disk that has no space for another segment.
  'candidate: timer.election line 2': aimed(
    4_000,
    [
      ...[0, 1, 2].map((server) => from(100, { kind: 'fullDisk', server })),
      lost(0, 'RequestVoteResponse'),
    ],
    { settings: hasty, segmentBytes: 2_048 },
  ),
  'follower: AppendEntriesRequest line 3': aimed(
    1_500,
    [...firstLeads, from(300, { kind: 'fullDisk', server: 1 })],
    { segmentBytes: 2_048, load: commands(...Array.from({ length: 60 }, (_, n) => 400 + 10 * n)) },
  ),
  // The disk has space for only the first chunk, or for none.
  'raft: snapshotFailed line 1': noRoomForSnapshot(50),
  'storing: snapshotFailed line 1': noRoomForSnapshot(50),
  'completing: snapshotFailed line 1': noRoomForSnapshot(128 * 1_024),

  // The newer snapshot arrives in one chunk, or in several like the older one.
  'storing: chunk line 1': slowToHear(298),
  'storing: chunk line 2': slowToHear(74),
  // The first snapshot is complete, and the disk is still committing it.
  'completing: chunk line 1': slowToPlace(128 * 1_024),
  'completing: chunk line 2': slowToPlace(298),

  // A client stops, and its request to close the session gets no response.
  'closing: wake line 1': aimed(1_500, [from(890, { kind: 'pause', server: 2 })], {
    load: [
      { at: 700, client: 5, command: 1 },
      { at: 900, client: 5, stop: true },
    ],
    clients: { patienceMs: 100 },
  }),
};
