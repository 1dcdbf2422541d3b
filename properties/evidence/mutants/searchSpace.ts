/** The kinds of simulation in which mutants are tested. Each generates and plays schedules. */
import type { server as serverMachine } from '../../../machines/server.js';
import type { Run } from '../../../sim/run.js';
import type { Case } from '../../search/campaign.js';
import { play } from '../../search/play.js';
import { type Schedules, schedules } from '../../search/schedules.js';
import { kvSchedules } from '../../services/kv/kvSchedules.js';
import { type KvCase, playKv } from '../../services/kv/playKv.js';
import { layerSearch, type WorkloadName } from '../searches/layers/layerSearch.js';
import { storeSchedules } from '../searches/store/storeSchedules.js';
import { playStore } from '../searches/store/storeSearch.js';

export interface SearchSpace {
  readonly schedules: Schedules;
  /** The minimum search time per seed, in ms of CPU time. Set if the simulated runs are slow. */
  readonly msMin?: number;
  /** The minimum number of runs per seed. Set if the simulated runs are short. */
  readonly runsMin?: number;
  /** The most runs to spend on shrinking a failure. Set if the simulated runs are slow. */
  readonly shrinkRunsMax?: number;
  /** Plays a case to its end or first violation. `machine` is the servers' statechart. */
  play(testCase: Case, machine?: typeof serverMachine): Run;
}

/** The default search space: a single cluster. */
export const singleClusterSpace: SearchSpace = {
  schedules: schedules(),
  play: (testCase, machine) => play(testCase, { machine }),
};

/** Returns the search space of one workload above the abstract log. */
export function layerSpace(name: WorkloadName): SearchSpace {
  return { ...layerSearch([name]), runsMin: 3_000, shrinkRunsMax: 20 };
}

/** The search space of several groups that move shards between them. */
export const shardMoveSpace: SearchSpace = layerSpace('moves');

/** The search space of several groups that run cross-group transactions and move shards. */
export const transactionSpace: SearchSpace = layerSpace('transactions');

/** The search space of `raftchart simulate --groups 3`, which simulates key-value servers. */
export const keyValueSpace: SearchSpace = {
  schedules: kvSchedules() as Schedules<unknown> as Schedules,
  msMin: 60_000,
  shrinkRunsMax: 60,
  play: (testCase) => playKv(testCase as unknown as KvCase),
};

/** The search space of the key-value store alone. */
export const storeSpace: SearchSpace = {
  schedules: storeSchedules() as Schedules<unknown> as Schedules,
  play: (testCase) => playStore(testCase as never),
};
