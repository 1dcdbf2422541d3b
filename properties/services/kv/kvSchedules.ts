/**
 * Generates schedules for the key-value service. A request of such a schedule is a pipeline: a list
 * of command lines, as described in `kvCommands.ts`. Each run has a theme, and uses a few of the
 * commands and keys. `loadWriter.ts` writes the requests.
 */
import * as fc from 'fast-check';
import { floorLevel } from '../../../actors/capabilities.js';
import { slotCount } from '../../../services/platform/redis/protocol/keySlot.js';
import { groupName } from '../../../services/platform/sharding/admin/groupName.js';
import type { ShardsEvent } from '../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import type { FaultKind } from '../../../sim/faults/fault.js';
import { serverAddresses } from '../../../sim/groups/groupPlacement.js';
import type { GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import {
  type ClusterFaults,
  clusterFaults,
  draftTime,
  pickGroup,
} from '../shards/clusterFaults.js';
import { slotOfKey } from './kvHistory.js';
import { pubSubRequest } from './kvPubSub.js';
import {
  clientCount,
  keyPools,
  LoadWriter,
  type Pipeline,
  shapes,
  stringForms,
  type Theme,
} from './loadWriter.js';

export type KvSchedule = GroupsSchedule<Pipeline>;

export interface KvScheduleOptions {
  /** The number of groups (default 3). */
  readonly groups?: number | undefined;
  /** The group sizes to choose from (default: mostly 3). */
  readonly servers?: readonly number[] | undefined;
  /**
   * The allowed fault kinds. Setting this also disables the loss and isolation of whole groups, and
   * clock skew.
   */
  readonly faults?: readonly FaultKind[] | undefined;
  /** Whether every run uses a rare feature, with tighter limits (default false). */
  readonly isDense?: boolean | undefined;
}

const operatorClient = 9;
const firstFinalizingClient = 20;
/** Each limit lets the model's finite scripts finish. 0 restores the default. */
const scriptLimits = [0, 8_000_000, 30_000_000];

const themes: readonly Theme[] = [
  ...(['strings', 'strings', 'strings', 'strings', 'scripts', 'listAppend'] as const),
  ...(['collections', 'collections', 'queues', 'queues'] as const),
];

const features = [
  ...([undefined, undefined, undefined, 'chores', 'chores', 'pubSub'] as const),
  ...(['dataLimit', 'clientLimit', 'oldPeers'] as const),
];
const denseFeatures = [...features.filter(Boolean), 'upgrade'] as const;
const choreTypes = ['cancel', 'cancel', 'rebalance', 'limit', 'locate', 'repair'] as const;

type Workload = ReturnType<typeof arbitraryWorkload> extends fc.Arbitrary<infer T> ? T : never;

/** Generates a seed for the random choices that `LoadWriter` makes. */
const arbitraryChoices = () => fc.noBias(fc.integer({ min: 1, max: 2 ** 31 - 2 }));

/** Generates one of `usual`, or one of `costly` in every tenth run. */
function mostly(usual: readonly number[], costly: readonly number[]): fc.Arbitrary<number> {
  const often = { arbitrary: fc.constantFrom(...usual), weight: 9 };
  return fc.noBias(fc.oneof(often, fc.constantFrom(...costly)));
}

function arbitraryRequest() {
  return fc.record({
    time: draftTime(),
    client: fc.nat(clientCount - 1),
    choices: arbitraryChoices(),
    length: fc.constantFrom(1, 1, 2, 3, 4, 6),
  });
}

function arbitraryWorkload(isDense: boolean) {
  return fc.record({
    forms: fc.subarray([...stringForms], { minLength: 2, maxLength: 12 }),
    shapes: fc.subarray(shapes, { minLength: 1, maxLength: shapes.length - 2 }),
    keyCount: fc.constantFrom(2, 3, 4, 6),
    /** The size of the run's large values, in bytes. 0 means that the run has no large values. */
    fillerBytes: mostly([0, 0, 5_000], [70_000, 300_000]),
    buffers: fc.constantFrom({}, { bufferBytes: 16 }, { bufferBytes: 1_024 }),
    slices: fc.constantFrom({}, { sliceKeys: 2 }),
    structures: fc.noBias(fc.nat(9).map((n) => (n === 0 ? {} : { tinyStructures: true }))),
    /** Rare features. A run has at most one of them. */
    feature: fc.noBias(fc.constantFrom(...(isDense ? denseFeatures : features))),
    /** Further requests of the operator. */
    chores: fc.array(
      fc.record({ time: draftTime(), type: fc.constantFrom(...choreTypes), group: fc.nat(99) }),
      { minLength: 1, maxLength: 3 },
    ),
    /** How many groups run in the first group's processes. The others get separate processes. */
    together: fc.constantFrom(99, 99, 1, 2),
    requests: fc.array(arbitraryRequest(), { minLength: 20, maxLength: 70, size: 'max' }),
    theme: fc.noBias(fc.constantFrom(...themes)),
    choices: arbitraryChoices(),
    /**
     * The size of most elements, in bytes. The store turns a collection into a tree at 2 KiB,
     * splits it into records at 32 KiB, and migrates it in several chunks from 256 KiB on.
     * With tiny structures, all that happens from 2 KiB on.
     */
    elementBytes: mostly([0, 0, 700, 700, 1_500], [20_000, 90_000]),
  });
}

export function kvSchedules(options: KvScheduleOptions = {}): fc.Arbitrary<KvSchedule> {
  const { groups: groupCount = 3, servers, faults, isDense = false } = options;
  const groups = Array.from({ length: groupCount }, (_, n) => groupName('main', n + 1));
  const busyShards = Object.values(keyPools).flat().map(slotOfKey);
  const shards = { shardCount: slotCount, busyShards };
  return fc
    .tuple(
      clusterFaults({ groups, servers, faults, ...shards, mayRecover: true, briefFaultsMax: 16 }),
      arbitraryWorkload(isDense),
    )
    .map(([{ schedule, planEvents, timeOf }, workload]) => {
      const { together, buffers, slices, structures } = workload;
      const sites = [groups.slice(0, together), ...groups.slice(together).map((name) => [name])];
      const scheduleWithSites = { ...schedule, sites, ...buffers, ...slices, ...structures };
      const changes = planEvents.map(({ at, event }) => ({
        at,
        client: operatorClient,
        command: [planRequest(scheduleWithSites, event)],
      }));
      const feature = featureOf(workload, scheduleWithSites, timeOf, isDense);
      const repairs = isDense ? repairsOf(scheduleWithSites) : [];
      const requests = new LoadWriter(workload, timeOf).write();
      const load = [...changes, ...requests, ...repairs, ...(feature.load ?? [])];
      return { ...scheduleWithSites, ...feature, load: load.sort((a, b) => a.at - b.at) };
    });
}

/** Returns the fields and the requests that a run's rare feature adds to its schedule. */
function featureOf(
  { feature, chores, theme }: Workload,
  schedule: Omit<KvSchedule, 'load'>,
  timeOf: ClusterFaults['timeOf'],
  isDense: boolean,
): Partial<KvSchedule> {
  const { groups, losses = [] } = schedule;
  const { time, group: choice } = chores[0]!;
  switch (feature) {
    case 'pubSub':
      // The messages of a lost group's log are lost with it.
      return losses.length > 0 ? {} : { load: [{ at: 700, client: 0, command: [pubSubRequest] }] };
    case 'dataLimit':
      // A full destination would pause moves for ever.
      if (groups.length > 1 || theme === 'queues') return {};
      return { dataBytes: (isDense ? 40 : 1_000) * (1 + choice) };
    case 'clientLimit':
      // A lower limit would evict the operator, whose reports have a few kB.
      return { clientBytes: 6_000 + 100 * choice };
    case 'oldPeers':
      return { oldPeers: { featureLevel: floorLevel, untilMs: timeOf(time) } };
    case 'chores': {
      const load = chores.map(({ time: choreTime, type, group }, n) => {
        const fields = {
          limit: { bytesPerSecond: 1_000_000 },
          locate: { groups: joinEventFor(schedule, groups).groups },
          repair: { groups: [pickGroup(groups, group)] },
        }[type as string];
        const command = [`RAFTCHART PLAN ${JSON.stringify({ type, ...fields })}`];
        return {
          at: timeOf(choreTime),
          client: n % 2 ? operatorClient : operatorClient - 1,
          command,
        };
      });
      return groups.length === 1 || losses.length > 0 ? {} : { load };
    }
    case 'upgrade':
      return upgradeOf(chores, schedule, timeOf);
    default:
      return choice % 2 === 0 ? {} : upgradeOf(chores, schedule, timeOf);
  }
}

/** Holds the feature level, finalizes it process by process, and changes the limit on scripts. */
function upgradeOf(
  chores: Workload['chores'],
  { servers, sites = [[]] }: Omit<KvSchedule, 'load'>,
  timeOf: ClusterFaults['timeOf'],
): Partial<KvSchedule> {
  const limits = chores.map(({ time, group }) => ({
    at: timeOf(time) + 100,
    client: operatorClient - 1,
    command: [`RAFTCHART SCRIPT-LIMIT ${scriptLimits[group % scriptLimits.length]}`],
  }));
  if (chores[0]!.group % 4 === 1) return { load: limits };
  // Consecutive clients connect to consecutive processes.
  const finalizations = Array.from({ length: servers * sites.length }, (_, n) => ({
    at: timeOf(chores[n % chores.length]!.time),
    client: firstFinalizingClient + n,
    command: ['RAFTCHART FINALIZE'],
  }));
  return { holdLevel: floorLevel, load: [...finalizations, ...limits] };
}

/** Returns the operator's requests to repair each group that was recovered from one server. */
function repairsOf({ losses = [], forMs }: Omit<KvSchedule, 'load'>): KvSchedule['load'] {
  return losses.flatMap(({ at, group, survivor }) => {
    if (survivor === undefined) return [];
    const command = [`RAFTCHART PLAN ${JSON.stringify({ type: 'repair', groups: [group] })}`];
    return [at + 400, forMs].map((repairMs) => ({
      at: repairMs,
      client: operatorClient - 1,
      command,
    }));
  });
}

/** Returns the operator's request for a change of the plan, with the addresses of new groups. */
export function planRequest(schedule: Omit<KvSchedule, 'load'>, event: ShardsEvent): string {
  const fullEvent =
    event.type === 'join' ? joinEventFor(schedule, Object.keys(event.groups)) : event;
  return `RAFTCHART PLAN ${JSON.stringify(fullEvent)}`;
}

/** Builds the `join` event for these groups, with the addresses of their servers. */
export function joinEventFor(
  schedule: Omit<KvSchedule, 'load'>,
  groups: readonly string[],
): Extract<ShardsEvent, { type: 'join' }> {
  const withAddresses = (group: string) => [
    group,
    Object.values(serverAddresses(schedule, group)).slice(0, schedule.founders),
  ];
  return { type: 'join', groups: Object.fromEntries(groups.map(withAddresses)) };
}
