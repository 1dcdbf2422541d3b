/** The searches that `npm run search` runs. */

import * as fc from 'fast-check';
import { defaultSettings } from '../../../machines/state/settings.js';
import {
  checkJob,
  simulateJob,
} from '../../../services/mapReduce/testSupport/simulatedJob.fixture.js';
import { fromShardReducer } from '../../../services/platform/sharding/shards/fromShardReducer.js';
import type { Run } from '../../../sim/run.js';
import type { Schedule } from '../../../sim/schedule.js';
import { Dice } from '../../../testSupport/runs/dice.js';
import { withFaultBursts } from '../../../testSupport/runs/faultBursts.js';
import { jobSchedules, withBadRecords } from '../../../testSupport/runs/jobSchedules.js';
import { Violated } from '../../../testSupport/runs/programChecks.js';
import { allLaws } from '../../laws/allLaws.js';
import { quietPeriodMs } from '../../laws/quietPeriod.js';
import { TransitionCounter } from '../../laws/transitionCounter.js';
import type { Case } from '../../search/campaign.js';
import { sample } from '../../search/fastCheckRuns.js';
import { withTransitionCounter } from '../../search/play.js';
import { returningLeaders } from '../../search/returningLeaders.js';
import { schedules } from '../../search/schedules.js';
import { shardCampaign } from '../../services/shards/assertShardLaws.js';
import { storeSpace } from '../mutants/searchSpace.js';
import { aimedClusterRuns } from './aimed/clusterRuns.js';
import { aimedLayerRuns } from './aimed/layerRuns.js';
import { aimedRaftRuns } from './aimed/raftRuns.js';
import { busyFailovers } from './causes/busyFailover.js';
import { withCalmRuns } from './causes/calmRuns.js';
import { checkCauses } from './causes/causeLaws.js';
import { clusterSearch } from './cluster/clusterSearch.js';
import { type WorkloadName, workloadTable } from './cluster/workloads/workloadTable.js';
import { allFuzzers, type Fuzzer, oneOf } from './components/allFuzzers.js';
import { sumOf } from './components/draws.js';
import { playApplyLag } from './embeddedServers/applyLagSearch.js';
import { playMemoryCluster } from './embeddedServers/memoryClusterSearch.js';
import { playRunbook } from './embeddedServers/nodeRunbookSearch.js';
import { playStaleServer } from './embeddedServers/nodeStaleSearch.js';
import { playTls } from './embeddedServers/nodeTlsSearch.js';
import { playRestores } from './embeddedServers/restoreSearch.js';
import { playServers } from './embeddedServers/serverSearch.js';
import { withAdministration } from './kv/adminSchedules.js';
import { denseKvSchedules, playDenseKv } from './kv/kvSearch.js';
import { withOutages } from './kv/outages.js';
import { layerSearch, workloadNames } from './layers/layerSearch.js';
import { playDevServer } from './nodeHosts/nodeDevSearch.js';
import { playGroupCopies } from './nodeHosts/nodeGroupCopySearch.js';
import { playHosts } from './nodeHosts/nodeHostSearch.js';
import { playWithCallbacks } from './raft/callbackCalls.js';
import { withCallbacks } from './raft/callbackSchedules.js';
import { withCatchUps } from './raft/catchUps.js';
import { deposedLeaders } from './raft/deposedLeaders.js';
import { withRareSettings } from './raft/rareSettings.js';
import { ruleLaws } from './raft/ruleLaws.js';
import { savedEntries } from './raft/savedEntries.js';
import { playSessions } from './raft/sessionSearch.js';
import { playClientPrograms } from './shards/clientPrograms.js';
import { playRollbacks } from './shards/rollbackPrograms.js';

/** A search whose cases are schedules, which can be mutated and shrunk. */
export interface ScheduleSearch {
  readonly schedules: fc.Arbitrary<Schedule<any>>;
  play(testCase: any): Run;
  /** Names what the runs so far have reached, besides the situations that each run counts. */
  features?(): readonly string[];
  /** The search's other workloads, which await promises. */
  readonly programs?: SeedSearch;
}

/** A search of schedules whose runs await promises. */
export interface AsyncSearch extends Omit<ScheduleSearch, 'play'> {
  readonly isAsync: true;
  play(testCase: any): Promise<Run>;
}

/** A search that awaits promises. A seed determines a run. Returns a description of a failure. */
export type SeedSearch = (seed: number) => Promise<string | undefined>;

export interface ListedSearch {
  /** The search's share of the processor time, relative to the others. */
  readonly share: number;
  /** Whether every run is drawn afresh. Otherwise some are mutations of earlier ones. */
  readonly isUnguided?: true;
  /** Returns the search with all its workloads in one sequence of seeds, for the listed mutants. */
  create(): ScheduleSearch | AsyncSearch | SeedSearch;
  /** The workloads by name, if there are several. They divide the search's time. */
  readonly workloads?: Readonly<Record<string, ListedSearch['create']>>;
  /** The workloads that get more time than the others, whose weight is 1. */
  readonly weights?: Readonly<Record<string, number>>;
  /** The search's aimed runs (`aimed/aimedFaults.ts`), which have a share of their own. */
  readonly aimed?: { readonly share: number; readonly schedules: ScheduleSearch['schedules'] };
}

/** Returns the workloads that a seed plays, one after another. */
type ProgramChoice = (
  seed: number,
) => readonly ((seed: number) => ReturnType<SeedSearch> | string | undefined)[];

function playChosen(choose: ProgramChoice): SeedSearch {
  return async (seed) => {
    for (const play of choose(seed)) {
      const failure = await play(seed);
      if (failure !== undefined) return failure;
    }
    return undefined;
  };
}

/** Lists what any seed may choose. The workload of `playDevServer` is named `devServer`. */
function workloadsOf(choose: ProgramChoice): NonNullable<ListedSearch['workloads']> {
  const programs = new Set(Array.from({ length: 1_000 }, (_, seed) => choose(seed)).flat());
  return Object.fromEntries(
    [...programs].map((play) => [
      play.name.replace(/^play(.)/u, (_, letter: string) => letter.toLowerCase()),
      () => playChosen(() => [play]),
    ]),
  );
}

/** Counts the transitions of the Raft statecharts that the search `raft` takes. */
export const raftTransitions = new TransitionCounter();

/** Gives the servers the signals of TCP in half of the runs, unless the schedule decides that. */
function withSignals<S extends Schedule>(arbitrary: fc.Arbitrary<S>): fc.Arbitrary<S> {
  return fc
    .tuple(arbitrary, fc.boolean())
    .map(([schedule, connectionSignals]) => ({ connectionSignals, ...schedule }));
}

/** Replaces one schedule in twenty with that of a leader that returns. */
function withReturningLeaders(arbitrary: fc.Arbitrary<Schedule>): fc.Arbitrary<Schedule> {
  return fc
    .tuple(
      arbitrary,
      fc.noBias(fc.nat(19)),
      returningLeaders(defaultSettings.electionTimeoutMinMs, { restartsLeader: true }),
    )
    .map(([schedule, lot, returning]) =>
      lot > 0 ? schedule : { ...returning, quietMs: quietPeriodMs(returning) },
    );
}

function raftSearch(): ScheduleSearch {
  const options = withTransitionCounter(raftTransitions, {
    laws: [...allLaws, ...ruleLaws, savedEntries],
  });
  const faults = withCatchUps(fc.oneof(schedules(), deposedLeaders()));
  return {
    schedules: withReturningLeaders(withSignals(withRareSettings(withCallbacks(faults)))),
    play: (testCase: Case) => playWithCallbacks(testCase, options),
    features: () => [`${raftTransitions.result.taken} transitions`],
  };
}

function kvSearch(groups: number): ScheduleSearch {
  const arbitrary = withOutages(withAdministration(denseKvSchedules(groups)));
  return {
    schedules: withSignals(fc.oneof({ arbitrary, weight: 3 }, busyFailovers(groups))),
    play: playDenseKv,
  };
}

const chooseShardPrograms: ProgramChoice = (seed) => {
  if (seed % 3 > 0) return [playClientPrograms];
  return seed % 9 === 0 ? [playRollbacks, playGroupCopies] : [playRollbacks];
};

function shardSearch(): ScheduleSearch {
  const stateMachine = fromShardReducer({
    shardCount: 16,
    initial: 0,
    shardOf: ({ shard }: { readonly shard: number; readonly amount: number }) => shard,
    apply: (sum, { amount }) => ({ state: sum + amount, result: sum + amount }),
  });
  const command = fc.record({ shard: fc.nat(15), amount: fc.nat(100) });
  const campaign = shardCampaign({ stateMachine, command, query: fc.nat(15) });
  return {
    ...campaign,
    schedules: withSignals(withFaultBursts(campaign.schedules)),
    programs: playChosen(chooseShardPrograms),
  };
}

function fuzzerSearch(fuzzer: Fuzzer): SeedSearch {
  return async (seed) => {
    try {
      await fuzzer(new Dice(seed));
      return undefined;
    } catch (error) {
      if (error instanceof Violated) return error.message;
      throw error;
    }
  };
}

async function playJob(seed: number): Promise<string | undefined> {
  const arbitrary = fc.noBias(fc.oneof(jobSchedules, withBadRecords));
  const schedule = { ...sample(arbitrary, { seed, numRuns: 1 })[0]!, seed };
  const problem = checkJob(await simulateJob(schedule, { untilMs: 120_000 }), schedule);
  return problem && `Jobs Match One Program: ${problem}`;
}

/** The number of entries is odd, because `playSessions` chooses its client by the seed's parity. */
const sessionWorkloads = [
  [playServers],
  [playSessions, playRunbook],
  [playServers],
  [playSessions, playRunbook],
  [playSessions],
  [playTls],
  [playSessions],
];

/** One seed in this many has lagging servers, which take much longer than the other workloads. */
const lagInterval = 13;

/** One seed in `hostInterval` takes the next of these, which are also long. */
const hostWorkloads = [[playHosts], [playDevServer], [playTls], [playMemoryCluster, playRestores]];
const hostInterval = 9;

const chooseSessionPrograms: ProgramChoice = (seed) => {
  if (seed % lagInterval === 1) return [playApplyLag, playStaleServer];
  const workloads = seed % hostInterval === 4 ? hostWorkloads : sessionWorkloads;
  return workloads.at(seed % workloads.length)!;
};

/** Adds the invariants about causes, and calm runs in which they accept little. */
function withCauses(search: ScheduleSearch): ScheduleSearch {
  return {
    ...search,
    schedules: withCalmRuns(search.schedules),
    play: (testCase: Case) => checkCauses(testCase.schedule, search.play(testCase)),
  };
}

const createShardSearch = (): ScheduleSearch => withCauses(shardSearch());

export const allSearches: Readonly<Record<string, ListedSearch>> = {
  raft: {
    // With less, the hour of a release has too few runs for the check of their coverage.
    share: 11,
    create: () => withCauses(raftSearch()),
    aimed: { share: 18, schedules: aimedRaftRuns },
  },
  sessions: {
    share: 5,
    create: () => playChosen(chooseSessionPrograms),
    workloads: workloadsOf(chooseSessionPrograms),
  },
  store: { share: 3, create: () => storeSpace },
  kv1: { share: 2, create: () => withCauses(kvSearch(1)) },
  kv3: { share: 4, create: () => withCauses(kvSearch(3)) },
  shards: {
    share: 3,
    create: createShardSearch,
    workloads: { schedules: createShardSearch, ...workloadsOf(chooseShardPrograms) },
  },
  layers: {
    share: 6,
    // Mutations would spend most of the time on the two workloads that count the most situations.
    isUnguided: true,
    create: () => withCauses(layerSearch()),
    aimed: { share: 14, schedules: aimedLayerRuns },
    workloads: Object.fromEntries(
      workloadNames.map((name) => [name, () => withCauses(layerSearch([name]))]),
    ),
  },
  cluster: {
    share: 14.5,
    // A workload gets too few runs for mutations to pay.
    isUnguided: true,
    create: () => clusterSearch(),
    aimed: { share: 16, schedules: aimedClusterRuns },
    workloads: Object.fromEntries(
      Object.keys(workloadTable).map((name) => [name, () => clusterSearch(name as WorkloadName)]),
    ),
  },
  mapreduce: { share: 0.5, create: () => playJob },
  components: {
    share: 48,
    // These two cover a whole protocol each, and the others one module.
    weights: { server: 8, shardTable: 5 },
    create: () => fuzzerSearch(oneOf(Object.values(allFuzzers))),
    workloads: Object.fromEntries(
      Object.entries(allFuzzers).map(([name, fuzzer]) => [name, () => fuzzerSearch(fuzzer)]),
    ),
  },
};

/** A workload with its part of the time. Its name is `search/workload`, or that of its search. */
export interface Workload extends Omit<ListedSearch, 'workloads' | 'weights' | 'aimed'> {
  readonly name: string;
  readonly search: string;
}

function splitSearch(
  search: string,
  { workloads, weights, aimed, ...listed }: ListedSearch,
): Workload[] {
  const weightOf = (name: string) => weights?.[name] ?? 1;
  const totalWeight = sumOf(Object.keys(workloads ?? {}), weightOf);
  const ordinary =
    workloads === undefined
      ? [{ ...listed, name: search, search }]
      : Object.entries(workloads).map(([name, create]) => ({
          ...listed,
          name: `${search}/${name}`,
          search,
          share: (listed.share * weightOf(name)) / totalWeight,
          create,
        }));
  if (aimed === undefined) return ordinary;
  const { share, schedules } = aimed;
  const create = () => ({ ...(listed.create() as ScheduleSearch | AsyncSearch), schedules });
  // A mutation moves a fault in time, which would spoil its aim.
  return [...ordinary, { name: `${search}/aimed`, search, share, isUnguided: true, create }];
}

export const allWorkloads: readonly Workload[] = Object.entries(allSearches).flatMap(
  ([search, listed]) => splitSearch(search, listed),
);

/** Returns the workloads that these names of searches or workloads select, for `--only`. */
export function selectWorkloads(names: readonly string[]): readonly Workload[] {
  const selected = names.flatMap((wanted) => {
    const found = allWorkloads.filter(({ name }) => `${name}/`.startsWith(`${wanted}/`));
    if (found.length === 0) throw new RangeError(`--only: there is no search ${wanted}`);
    return found;
  });
  return [...new Set(selected)];
}
