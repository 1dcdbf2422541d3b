/**
 * Generates everything in the schedule of a sharded cluster except the clients' requests: settings,
 * faults, changes of the plan, clock skew and the loss of a group. The search of the key-value
 * service and the search of a user's state machine share it.
 *
 * Requests and faults are concentrated around the times at which the shard plan changes, so that
 * they often hit shards in migration.
 */
import * as fc from 'fast-check';
import type { Settings } from '../../../machines/state/settings.js';
import type { ShardsEvent } from '../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import type { FaultKind } from '../../../sim/faults/fault.js';
import { faultRules, survivableKinds } from '../../../sim/faults/faults.js';
import type { GroupLoss, GroupsSchedule, GroupWindow } from '../../../sim/groups/groupsSchedule.js';
import { permanentFaultMs } from '../../laws/quietPeriod.js';
import {
  arbitrarySketch,
  type FaultSketch,
  faultOf,
  faultWindow,
  isSketchedKind,
  type SketchedKind,
} from '../../search/faultGenerators.js';

/** The time by which the groups have elected leaders and joined the plan, in virtual ms. */
const readyMs = 1_000;
/** The virtual time, in ms, at which requests and faults end. */
const faultPhaseMs = 3_000;
/** The time that the cluster gets to recover. It exceeds every timeout and retry delay. */
const recoveryMs = 15_000;
/** Declaring a group lost waits for several timeouts, and its requests fail only afterwards. */
const lossRecoveryMs = 30_000;
const momentCount = 6;

/** The fault kinds that a sharded cluster must survive without an operator. */
export const groupFaultKinds: readonly SketchedKind[] = survivableKinds
  .filter(isSketchedKind)
  .filter((kind) => faultRules[kind].destroysStateOf === undefined && kind !== 'secondProcess');

const leaderFaultKinds: readonly FaultKind[] = [
  ...(['crash', 'kill', 'pause', 'isolate', 'transfer', 'mute', 'deafen', 'clog'] as const),
];

/** The kinds of single-server fault that may last until the end of a run. */
const permanentKinds: readonly SketchedKind[] = [
  ...(['crash', 'pause', 'isolate', 'mute', 'deafen', 'clog', 'stallDisk', 'fullDisk'] as const),
  ...(['drift', 'impatient', 'duplication'] as const),
];

export interface ClusterFaultOptions {
  /** The group names. The first group initially owns all shards. */
  readonly groups: readonly string[];
  /** The group sizes to choose from. Default: mostly 3. */
  readonly servers?: readonly number[] | undefined;
  /** The allowed fault kinds. If set, no group is lost or cut off, and clocks have no skew. */
  readonly faults?: readonly FaultKind[] | undefined;
  readonly shardCount: number;
  /** The shards that the clients use. Moves prefer them. */
  readonly busyShards: readonly number[];
  /** Whether a group that lost its majority may be rebuilt from one surviving server. */
  readonly mayRecover: boolean;
  /** The most faults of up to 40 ms that a run has in addition to the others. Default: 0. */
  readonly briefFaultsMax?: number;
}

/** A random time: either near one of the run's plan changes, or anywhere in the run. */
export interface DraftTime {
  readonly moment: number | null;
  readonly ms: number;
}

export function draftTime(): fc.Arbitrary<DraftTime> {
  const moment = fc.nat(momentCount - 1);
  return fc.oneof(
    { arbitrary: fc.record({ moment, ms: fc.nat(40) }), weight: 3 },
    { arbitrary: fc.record({ moment, ms: fc.nat(300) }), weight: 1 },
    { arbitrary: fc.record({ moment: fc.constant(null), ms: fc.nat(2_000) }), weight: 1 },
  );
}

export interface ClusterFaults {
  readonly schedule: Omit<GroupsSchedule, 'load'>;
  /** The operator's changes to the shard plan. The `join` events carry no addresses. */
  readonly planEvents: readonly { readonly at: number; readonly event: ShardsEvent }[];
  readonly timeOf: (time: DraftTime) => number;
}

export function clusterFaults(options: ClusterFaultOptions): fc.Arbitrary<ClusterFaults> {
  const { groups, faults, mayRecover } = options;
  return draftOf(options).map((draft): ClusterFaults => {
    const { servers, moments, settings } = draft;
    const timeOf = ({ moment, ms }: DraftTime) =>
      Math.min(faultPhaseMs, ms + (moment === null ? readyMs : moments[moment]!));
    const hasGroupFaults = faults === undefined && groups.length > 1;
    const losses = hasGroupFaults ? lossesOf(draft, groups, timeOf, mayRecover) : [];
    const kinds = draft.kinds.flat();
    const windows = (kinds.length === 0 ? [] : [...draft.windows, ...draft.briefWindows]).map(
      ({ sketch, group, time }) =>
        windowOf({ ...sketch, at: timeOf(time) }, pickGroup(groups, group), kinds),
    );
    const cutOffs = (hasGroupFaults ? draft.cutOffs : []).map(({ time, dur, group }) => ({
      at: timeOf(time),
      dur,
      group: pickGroup(groups, group),
    }));
    const extraWindows =
      losses.length === 0 ? permanentWindows(draft, options) : isolateSurvivors(losses);
    const schedule = {
      groups,
      servers,
      forMs: faultPhaseMs,
      quietMs: losses.length === 0 ? recoveryMs : lossRecoveryMs,
      settings,
      ...(draft.turns !== null && { turns: draft.turns }),
      ...(hasGroupFaults &&
        draft.skewsMs !== null && { clockSkewsMs: groups.map((_, n) => draft.skewsMs![n % 3]!) }),
      windows: [...windows, ...extraWindows].sort((a, b) => a.at - b.at),
      cutOffs,
      losses,
      deviations: [],
    };
    return { schedule, planEvents: planEventsOf(draft, options, losses), timeOf };
  });
}

type Draft = ReturnType<typeof draftOf> extends fc.Arbitrary<infer T> ? T : never;

function draftOf(options: ClusterFaultOptions) {
  const { servers = [3, 3, 3, 3, 3, 3, 1, 5], faults, briefFaultsMax = 0 } = options;
  const allowedKinds = groupFaultKinds.filter((kind) => faults?.includes(kind) ?? true);
  const subsetOf = (kinds: readonly SketchedKind[], maxLength: number) =>
    fc.subarray([...kinds], { maxLength: Math.min(maxLength, kinds.length) });
  const group = fc.nat(99);
  const time = draftTime();
  const window = fc.record({ sketch: arbitrarySketch(faultPhaseMs), group, time });
  const briefWindow = window.map((item) => ({
    ...item,
    sketch: { ...item.sketch, dur: 1 + (item.sketch.dur % 40) },
  }));
  const change = fc.record({ type: fc.nat(9), group, shard: fc.nat(999), count: fc.nat(3) });
  const perMoment = { minLength: momentCount, maxLength: momentCount };
  const skewMs = fc.constantFrom(0, 5_000, -5_000, 600_000);
  return fc.record({
    servers: fc.constantFrom(...servers),
    moments: fc.array(fc.integer({ min: readyMs, max: faultPhaseMs - 100 }), perMoment),
    changes: fc.array(change, perMoment),
    kinds: fc.tuple(
      subsetOf(
        allowedKinds.filter((kind) => leaderFaultKinds.includes(kind)),
        3,
      ),
      subsetOf(allowedKinds, 3),
    ),
    windows: fc.array(window, { maxLength: 10, size: 'max' }),
    cutOffs: fc.array(fc.record({ time, dur: fc.integer({ min: 1, max: 600 }), group }), {
      maxLength: 2,
    }),
    lasting: fc.record({
      kind: fc.nat(3 * permanentKinds.length),
      group,
      server: fc.constantFrom('leader' as const, 0, 1, 2),
      at: fc.integer({ min: readyMs, max: faultPhaseMs }),
    }),
    loss: fc.record({ kind: fc.nat(7), group, time, survivor: fc.nat(4) }),
    skewsMs: fc.option(fc.tuple(skewMs, skewMs, skewMs), { freq: 2 }),
    turns: fc.constantFrom(null, null, { turnMs: 0.25 }, { entriesPerTurnMax: 1, turnMs: 0.25 }),
    settings: arbitrarySettings(),
    briefWindows:
      briefFaultsMax === 0
        ? fc.constant([])
        : fc.array(briefWindow, { maxLength: briefFaultsMax, size: 'max' }),
  });
}

/** Generates the protocol settings. Each one usually keeps its production value. */
function arbitrarySettings(): fc.Arbitrary<Partial<Settings>> {
  const choices: readonly (readonly Partial<Settings>[])[] = [
    [{ thrifty: true }, { thrifty: true }, { thrifty: false }],
    [{}, {}, { leaseReads: true }, { leaseReads: true, clockDriftPercentMax: 20 }],
    [{}, {}, {}, { commitNoticeMs: 1 }, { commitNoticeMs: 50 }, { heartbeatMs: 100 }],
    [{}, {}, {}, { electionTimeoutMaxMs: 250 }, { retryMinMs: 5, retryMaxMs: 40 }],
    [{}, {}, {}, { entriesPerMessageMax: 1 }, { messagesInFlightMax: 1 }],
    [{}, {}, {}, { bytesPerMessageMax: 64, bytesInFlightMax: 256 }, { uncommittedBytesMax: 256 }],
    [{}, { snapshotAfterEntries: 4 }, { snapshotAfterEntries: 12 }, { snapshotAfterBytes: 1_000 }],
    [{ trailingEntriesMax: 0 }, { trailingEntriesMax: 3 }, { trailingBytesMax: 0 }, {}],
    [{}, {}, { chunkBytesMax: 16_384 }],
  ];
  return fc
    .tuple(...choices.map((values) => fc.constantFrom(...values)))
    .map((parts) => Object.fromEntries(parts.flatMap((part) => Object.entries(part))));
}

function permanentWindows(
  { lasting, servers }: Draft,
  { groups, faults }: ClusterFaultOptions,
): GroupWindow[] {
  const kind = permanentKinds[lasting.kind];
  if (kind === undefined || servers < 3 || faults?.includes(kind) === false) return [];
  const fault = faultOf(kind, { server: lasting.server, side: [0], percent: 30, ms: 8 });
  return [
    { at: lasting.at, dur: 3 * permanentFaultMs, fault, group: pickGroup(groups, lasting.group) },
  ];
}

function lossesOf(
  { loss, servers }: Draft,
  groups: readonly string[],
  timeOf: ClusterFaults['timeOf'],
  mayRecover: boolean,
): GroupLoss[] {
  if (loss.kind < 6) return [];
  const at = Math.min(Math.max(timeOf(loss.time), readyMs + 400), faultPhaseMs - 500);
  const survivor = loss.kind === 7 && mayRecover && { survivor: loss.survivor % servers };
  return [{ at, group: pickGroup(groups, loss.group), ...survivor }];
}

/**
 * Returns faults that isolate a lost group's surviving server shortly before the loss, so that its
 * log is stale. This applies to most losses, but not all.
 */
function isolateSurvivors(losses: readonly GroupLoss[]): GroupWindow[] {
  return losses.flatMap(({ at, group, survivor }) => {
    if (survivor === undefined || at % 4 === 0) return [];
    const dur = 130 * (at % 4);
    return [{ at: at - dur, dur, fault: { kind: 'isolate', server: survivor }, group } as const];
  });
}

function planEventsOf(
  { changes, moments }: Draft,
  { groups, shardCount, busyShards }: ClusterFaultOptions,
  losses: readonly GroupLoss[],
): ClusterFaults['planEvents'] {
  if (groups.length === 1) return [];
  // At least one group must neither leave nor be lost.
  const survivingGroup = groups.find((name) => !losses.some(({ group }) => group === name))!;
  return changes.map(({ type, group: index, shard, count }, moment) => {
    const [at, group] = [moments[moment]!, pickGroup(groups, index)];
    if (type === 9) return { at, event: { type: 'join', groups: { [group]: [] } } };
    if (type === 8 && (losses.length === 0 || group !== survivingGroup))
      return { at, event: { type: 'leave', groups: [group] } };
    const first = busyShards[shard % busyShards.length]!;
    const width = Math.floor((count * shardCount) / 8);
    const last = Math.min(shardCount - 1, first + width);
    return { at, event: { type: 'move', first, last, group } };
  });
}

/** Builds a fault in `group`. Half of the faults target the leader, since it drives shard moves. */
export function windowOf(sketch: FaultSketch, group: string, kinds: readonly SketchedKind[]) {
  const server = sketch.ms % 2 === 0 ? 'leader' : sketch.server;
  return { ...faultWindow({ ...sketch, server }, kinds), group };
}

export function pickGroup(groups: readonly string[], index: number): string {
  return groups[index % groups.length]!;
}
