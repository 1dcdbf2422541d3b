/**
 * Aims faults at critical moments: a leader that was just elected, an entry on a bare majority, a
 * snapshot during a change of the members, a blocking entry, a timer during a transfer, and a
 * change of the settings. Such a run has no other faults, because they would prevent its moment.
 */
import * as fc from 'fast-check';
import type { Deed, FaultKind, FaultWindow, Target } from '../../sim/faults/fault.js';
import { serverRandom } from '../../sim/random.js';
import type { Schedule } from '../../sim/schedule.js';
import { permanentFaultMs } from '../laws/quietPeriod.js';
import {
  arrayOf,
  commandLoad,
  type FaultTemplate,
  forMsDefault,
  readLoad,
  scheduleFromTemplate,
  type TemplateOptions,
} from './faultTemplates.js';
import { fastTimeouts, faultAt, firstServerLeads, snapshotsOnly } from './scheduleBuilders.js';

/** The random choices of one run. */
interface Choices<C> {
  /** A time at which the first leader is usually established, in ms. */
  readonly at: number;
  readonly commands: readonly C[];
  readonly queries: readonly unknown[];
  readonly between: (min: number, max: number) => number;
  readonly oneOf: <const T extends readonly unknown[]>(...values: T) => T[number];
}

type Moment = <C>(choices: Choices<C>) => FaultTemplate<C>;

/** Leaders fail in turn, before their entries spread or right after a commit (Figure 8). */
const successiveLeaders: Moment = ({ at, commands, between, oneOf }) => {
  const outageMs = between(450, 600);
  const kind = oneOf('isolate', 'crash');
  return {
    servers: 3,
    settings: { entriesPerMessageMax: oneOf(1, 2), messagesInFlightMax: oneOf(1, 1, 3) },
    windows: [
      faultAt(at, outageMs, { kind: 'isolate', server: 'leader' }),
      faultAt(at, between(800, 1_200), { kind: 'isolate', server: 'elected' }),
      faultAt(at + outageMs, between(800, 1_500), { kind, server: 'committer' }),
    ],
    load: commandLoad(at + 1, 2, commands.slice(0, between(3, 8))),
  };
};

/** Servers fail when an entry is on a bare majority or one short of it, or once elected. */
const bareMajorities: Moment = ({ at, commands, between, oneOf }) => {
  const failure = (atMs: number, server: Target) =>
    faultAt(atMs, between(20, 250), { kind: oneOf('crash', 'isolate', 'kill'), server });
  return {
    servers: oneOf(3, 5),
    settings: { ...fastTimeouts, entriesPerMessageMax: oneOf(1, 1_024) },
    windows: [at, at + 300, at + 600].flatMap((atMs): FaultWindow[] => [
      failure(atMs - 5, 'upToDate'),
      { ...failure(atMs, 'leader'), when: oneOf('quorum', 'brink') },
      failure(atMs, oneOf('quorum', 'elected', 'committer')),
    ]),
    load: commandLoad(at, 50, commands),
  };
};

/** A server is replaced while the logs are compacted, and servers fail in the middle of that. */
const snapshotInChange: Moment = ({ at, commands, between, oneOf }) => {
  const leaving = between(0, 3);
  const failure = (when: Deed): FaultWindow => ({
    at: at + between(0, 60),
    when,
    dur: between(5, 200),
    fault: { kind: oneOf('crash', 'isolate'), server: oneOf('leader', when) },
  });
  return {
    servers: 4,
    founders: 3,
    settings: { ...fastTimeouts, ...snapshotsOnly, chunkBytesMax: oneOf(100, 100_000) },
    windows: [
      faultAt(at - 30, between(40, 150), { kind: 'isolate', server: 'follower' }),
      faultAt(at, 500, { kind: 'change', to: [...[0, 1, 2].filter((n) => n !== leaving), 3] }),
      failure('receiver'),
      failure('snapshotter'),
    ],
    load: commandLoad(at - 50, 15, commands),
  };
};

/** Entries block each server for a different time. Some of them meet a leader that hands over. */
const blockingEntries: Moment = ({ at, commands, between, oneOf }) => ({
  servers: 3,
  settings: fastTimeouts,
  windows: [at, at + 700, at + 1_400].flatMap((atMs) => {
    const leaderMs = between(100, 200);
    return [
      faultAt(atMs, leaderMs, { kind: 'longEntry', server: 'leader' }),
      faultAt(atMs, between(1, 300), { kind: 'longEntry', server: 'follower' }),
      faultAt(atMs + leaderMs + 8, 1, { kind: 'transfer', server: 'leader' }),
      faultAt(atMs + leaderMs + 8, 100, { kind: 'isolate', server: oneOf('leader', 'elected') }),
    ];
  }),
  load: commandLoad(at + 1, 100, commands),
});

/** A follower is frozen in an entry for seconds, and is needed to replace the leader. */
const frozenFollower: Moment = ({ at, commands, between, oneOf }) => ({
  servers: 3,
  settings: fastTimeouts,
  windows: [
    faultAt(at, between(4_000, 6_500), { kind: 'longEntry', server: 'follower' }),
    faultAt(at + 500, permanentFaultMs, { kind: oneOf('isolate', 'pause'), server: 'leader' }),
  ],
  load: commandLoad(at, 20, commands),
});

/** The hosts become busy around an election. */
const busyElection: Moment = ({ at, commands, between, oneOf }) => ({
  windows: [
    faultAt(at, between(300, 1_500), { kind: oneOf('kill', 'isolate'), server: 'leader' }),
    faultAt(at, between(1, 900), { kind: 'isolate', server: 'upToDate' }),
    ...[0, 1, 2].map((server) =>
      faultAt(at + between(-400, 300), 1_200, { kind: 'cpuLoad', server, tasks: between(4, 6) }),
    ),
  ],
  load: commandLoad(at - 50, 100, commands),
});

/** Timers fall due in an idle cluster, around a transfer that may fail. */
const timerInTransfer: Moment = ({ at, between }) => ({
  servers: 3,
  timersAtMs: [at - 50, at + between(0, 400), at + 2_000],
  windows: [
    faultAt(at, between(300, 900), { kind: 'lossOf', type: 'TimeoutNowRequest', percent: 100 }),
    faultAt(at, 1, { kind: 'transfer', server: 'leader' }),
  ],
  load: [],
});

/** Two servers restart with other settings, before or just after the leader is cut off. */
const unequalSettings: Moment = ({ at, commands, queries, between, oneOf }) => {
  const [unchanged, cutMs] = [oneOf(0, 0, 0, 1), at + oneOf(0, 400, 400)];
  const electionTimeoutMs = oneOf(40, 40, 60, 500);
  const restart = (server: number) =>
    faultAt(at + between(1, 20), 1, {
      kind: 'reconfigure',
      server,
      electionTimeoutMs,
      leaseReads: oneOf(true, false),
    });
  return {
    servers: 3,
    settings: { leaseReads: true, heartbeatMs: 12, electionTimeoutMinMs: oneOf(200, 300) },
    windows: [
      ...firstServerLeads,
      ...[0, 1, 2].filter((server) => server !== unchanged).map(restart),
      faultAt(cutMs, 600, { kind: 'isolate', server: 'leader' }),
    ],
    load: [
      ...commandLoad(cutMs, 20, commands),
      ...readLoad<never>(cutMs, 11, queries).map((read) => ({ ...read, server: 0 })),
    ],
  };
};

/** Each moment, with the kinds of fault without which it does not occur. */
const moments: readonly (readonly [Moment, ...FaultKind[]])[] = [
  [successiveLeaders, 'isolate', 'crash'],
  [bareMajorities, 'isolate', 'crash'],
  [snapshotInChange, 'change', 'crash'],
  [blockingEntries, 'longEntry'],
  [frozenFollower, 'longEntry'],
  [busyElection, 'cpuLoad'],
  [timerInTransfer, 'transfer', 'lossOf'],
  [unequalSettings, 'reconfigure'],
];

/** Replaces one schedule in eight by a critical moment, or all if one kind of fault is allowed. */
export function withCriticalMoments<C>(
  baseSchedules: fc.Arbitrary<Schedule<C>>,
  options: TemplateOptions<C> & { readonly faults: readonly FaultKind[] },
): fc.Arbitrary<Schedule<C>> {
  const { faults, forMs = forMsDefault, query = fc.constant(undefined) } = options;
  const command = options.command ?? (fc.nat(1_000) as fc.Arbitrary<unknown> as fc.Arbitrary<C>);
  const allowed = moments.filter(
    ([moment, ...kinds]) =>
      kinds.every((kind) => faults.includes(kind)) &&
      (moment !== snapshotInChange || options.servers === undefined),
  );
  if (allowed.length === 0) return baseSchedules;
  const sketch = fc.record({
    seed: fc.noBias(fc.noShrink(fc.nat())),
    commands: arrayOf(command, 16, 16),
    queries: arrayOf(query, 24, 24),
  });
  // The base schedule is drawn first, so that these choices do not change it.
  return fc.tuple(baseSchedules, sketch).map(([base, { seed, ...requests }]) => {
    const random = serverRandom(seed, 0);
    const between = (min: number, max: number) => min + random.integer(max - min + 1, 'moment');
    const oneOf: Choices<C>['oneOf'] = (...values) => values[between(0, values.length - 1)];
    // The short schedules aim at one transition each. They are too rare to give way, as is bit rot.
    const isRare = base.forMs < forMs || base.windows.some(({ fault }) => fault.kind === 'bitRot');
    if ((between(0, 7) > 0 || isRare) && faults.length > 1) return base;
    const [moment] = oneOf(...allowed);
    const template = moment({ ...requests, at: between(600, 900), between, oneOf });
    const windows = template.windows.filter(({ at }) => at <= forMs);
    const load = template.load.filter(({ at }) => at <= forMs);
    return scheduleFromTemplate(
      { ...template, windows, load, connectionSignals: true },
      { servers: base.founders ?? base.servers, forMs },
      options,
    );
  });
}
