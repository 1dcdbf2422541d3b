/**
 * The searches `kv1` and `kv3`: the key-value search of `raftchart simulate --groups`, with more
 * faults and situations in each run.
 *
 * Parts:
 * - `adminSchedules.ts`, `administration.ts`: the operator's commands, and changes of the members.
 * - `refusals.ts`: the checks of requests that meet a limit.
 * - `episodes.ts`: requests and faults that depend on each other.
 * - `outages.ts`: a group that stays unavailable for longer than every timeout.
 * - `portFaults.ts`: calls of the Redis front end that fail.
 * - `subscribers.ts`: subscriptions that must deliver.
 */
import * as fc from 'fast-check';
import { simulateGroups } from '../../../../sim/groups/simulatedGroups.js';
import type { Workload, WorkloadContext } from '../../../../sim/groups/workload.js';
import type { Run } from '../../../../sim/run.js';
import { withFaultBursts } from '../../../../testSupport/runs/faultBursts.js';
import type { KvOperation } from '../../../services/kv/kvClients.js';
import { kvSchedules } from '../../../services/kv/kvSchedules.js';
import { KvWorkload, type KvWorkloadOptions } from '../../../services/kv/kvWorkload.js';
import type { Pipeline } from '../../../services/kv/loadWriter.js';
import { kvSimulation } from '../../../services/kv/playKv.js';
import { pickGroup } from '../../../services/shards/clusterFaults.js';
import { hasPermanentFault } from '../../../services/shards/groupSituations.js';
import { Administration } from './administration.js';
import type { AdminSchedule } from './adminSchedules.js';
import {
  contendedWatch,
  disturbedBackup,
  type Episode,
  expiryUnderLock,
  handOver,
  laggingServer,
} from './episodes.js';
import { injectPortFaults } from './portFaults.js';
import { Refusals } from './refusals.js';
import { type SubscriberStart, Subscribers } from './subscribers.js';

export interface DenseKvSchedule extends AdminSchedule {
  readonly hasPortFaults?: boolean;
  readonly subscribers?: readonly SubscriberStart[];
}

export interface CheckedClients extends Workload<Pipeline> {
  readonly history: readonly KvOperation[];
  /** Adds subscribers, whose times count from this moment. */
  subscribe(starts: readonly SubscriberStart[]): void;
}

/** With these settings, a server that misses a few entries needs a snapshot. */
const shortLogs = { snapshotAfterEntries: 4, trailingEntriesMax: 0 };
/** The first client number for episodes. It is a multiple of every group size. */
const firstEpisodeClient = 150;
/** Episodes begin in this period, in ms, and so end before the faults do. */
const episodeTime = { min: 1_000, max: 2_500 };

export function denseKvSchedules(
  groups: number,
  sizes?: readonly number[],
): fc.Arbitrary<DenseKvSchedule> {
  const placed = (episode: fc.Arbitrary<Episode>, maxLength: number) =>
    fc.array(fc.record({ episode, at: fc.integer(episodeTime), place: fc.nat(999) }), {
      maxLength,
      size: 'max',
    });
  const subscriber = fc.record({
    at: fc.integer({ ...episodeTime, min: 0 }),
    target: fc.nat(14),
    command: fc.constantFrom('SUBSCRIBE' as const, 'PSUBSCRIBE' as const),
  });
  const additions = fc.record({
    watches: placed(contendedWatch(), 12),
    handOvers: placed(handOver(), 3),
    lags: placed(laggingServer(), 3),
    backups: placed(disturbedBackup(), groups > 1 ? 1 : 0),
    hasPortFaults: fc.boolean(),
    hasShortLogs: fc.constantFrom(true, false, false, false),
    /** Whether only the episodes bring faults, so that no other fault disturbs their sequence. */
    isCalm: fc.constantFrom(true, false, false),
    subscribers: fc.option(fc.array(subscriber, { minLength: 2, maxLength: 6 }), { freq: 4 }),
    expiries: placed(expiryUnderLock(), groups > 1 ? 3 : 0),
  });
  return fc
    .tuple(
      withFaultBursts(kvSchedules({ groups, servers: sizes, isDense: true })),
      fc.noBias(additions),
    )
    .map(([schedule, { hasPortFaults, hasShortLogs, isCalm, subscribers, ...drawn }]) => {
      const { servers, load, losses = [] } = schedule;
      const windows = isCalm ? [] : schedule.windows;
      const episodes = Object.values(drawn)
        .flat()
        .map(({ episode, at, place }, n) => {
          const [server, group] = [place % servers, pickGroup(schedule.groups, place >> 3)];
          const otherGroup = pickGroup(schedule.groups, (place >> 3) + 1);
          const client = firstEpisodeClient + 30 * n + server;
          return episode({
            at,
            key: `e${n}`,
            group,
            otherGroup,
            server,
            client,
            rival: client + 1,
          });
        });
      const byTime = (a: { readonly at: number }, b: { readonly at: number }) => a.at - b.at;
      // Messages are lost with their group, and a server that stays cut off receives none.
      // When a group leaves, messages may pass to one that has not confirmed the subscription.
      const hasLeave = load.some(({ command }) => command?.[0]?.includes('"leave"'));
      const mayLoseMessages = losses.length > 0 || hasLeave || hasPermanentFault(schedule);
      return {
        ...schedule,
        load: [...load, ...episodes.flatMap((episode) => episode.load)].sort(byTime),
        windows: [...windows, ...episodes.flatMap((episode) => episode.windows)].sort(byTime),
        settings: { ...schedule.settings, ...((hasShortLogs || isCalm) && shortLogs) },
        hasPortFaults,
        subscribers: mayLoseMessages ? [] : (subscribers ?? []),
      };
    });
}

/** Returns the store's clients with all their invariants. The search `cluster` uses them too. */
export function checkedClients(
  schedule: DenseKvSchedule,
  wholeContext: WorkloadContext,
  mayCallsFail: () => boolean,
  onCommandPort?: KvWorkloadOptions['onCommandPort'],
): CheckedClients {
  const administration = new Administration(schedule, wholeContext);
  const refusals = new Refusals(schedule, wholeContext);
  const subscribers = new Subscribers();
  const context = { ...wholeContext, processes: () => administration.servingProcesses() };
  subscribers.start(context, schedule.subscribers ?? []);
  const failCalls: KvWorkloadOptions['failCalls'] = (port, siteProcess) =>
    injectPortFaults(port, siteProcess, context.tracer.timeline, mayCallsFail);
  const workload = new KvWorkload(schedule, context, {
    ...(schedule.hasPortFaults === true && { failCalls }),
    redisLimits: schedule.redisLimits,
    drainMs: schedule.drainMs,
    onCommandPort(port, siteProcess) {
      refusals.observe(port, siteProcess.number);
      onCommandPort?.(port, siteProcess);
    },
  });
  return {
    history: workload.history,
    laws: [refusals.law, ...workload.laws, administration.law, subscribers.law],
    request: (item) => workload.request({ ...item, client: administration.clientFor(item) }),
    subscribe: (starts) => subscribers.start(context, starts),
    launch: (siteProcess) => workload.launch(siteProcess),
    within: (run) => workload.within(run),
  };
}

/** Runs one case to its end, or to the first violation. */
export function playDenseKv(testCase: { schedule: DenseKvSchedule; seed: number }): Run {
  const { schedule } = testCase;
  return simulateGroups({
    ...kvSimulation(testCase),
    workload: (context) =>
      checkedClients(schedule, context, () => context.clock.nowMs < schedule.forMs),
  });
}
