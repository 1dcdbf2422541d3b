/** The project's built-in statecharts, by their names on the command line. */
import { type AnyStateMachine, type Chart, chartOf } from '../../diagram/chart.js';
import { partOf } from '../../diagram/topLevelState.js';
import { clientMachine } from '../../machines/client/client.js';
import { server } from '../../machines/server.js';
import { changeMachine } from '../../machines/state/membershipChange.js';
import { progressMachine } from '../../machines/state/progress.js';
import { installationMachine } from '../../machines/state/snapshotInstallation.js';
import { job } from '../../services/mapReduce/job/job.js';
import { board } from '../../services/mapReduce/job/jobQueue.js';
import { moveMachine } from '../../services/platform/sharding/shards/moves/moveMachine.js';
import { rebalanceMachine } from '../../services/platform/sharding/shards/moves/rebalanceMachine.js';
import { shards } from '../../services/platform/sharding/shards/planning/shardController.js';
import { coordinatorMachine } from '../../services/platform/sharding/transactions/coordinatorMachine.js';
import { counter } from '../../services/replicated/recipes/counter.js';
import { cron } from '../../services/replicated/recipes/cron.js';
import { map } from '../../services/replicated/recipes/map.js';
import { queue } from '../../services/replicated/recipes/queue.js';
import { lock } from '../../services/replicated/recipes/semaphore.js';
import type { BuiltInChartName } from './diagramNames.js';

export interface BuiltInChart {
  readonly chart: Chart;
  /** The title of the picture, for screen readers. */
  readonly title: string;
  /** Whether the picture shows only the top-level states, in a row. */
  readonly isOverview?: true;
  /** Whether the simulator records coverage for this chart. */
  readonly isSimulated: boolean;
}

const serverChart = chartOf(server as AnyStateMachine);

/** All built-in charts, in the order of the manual. */
export const builtInCharts: Readonly<Record<BuiltInChartName, BuiltInChart>> = {
  overview: {
    chart: serverChart,
    title: 'A Raft server: from follower through pre-candidate and candidate to leader',
    isOverview: true,
    isSimulated: true,
  },
  server: simulatedChart(
    serverChart,
    'A Raft server: what it does with each message, in every role',
  ),
  follower: roleChart('follower', 'The follower: what it does with each message'),
  preCandidate: roleChart('preCandidate', 'The pre-candidate: what it does with each message'),
  candidate: roleChart(
    'candidate',
    'The candidate: what it does with each message, campaigning or lost',
  ),
  leader: roleChart(
    'leader',
    'The leader: what it does with each message, establishing itself, serving, handing over',
  ),
  change: simulatedChart(
    chartOf(changeMachine),
    'A membership change: settled, learners catching up, and joint consensus',
  ),
  progress: simulatedChart(
    chartOf(progressMachine),
    'What a leader knows of one follower: probing, replicating, or getting a snapshot',
  ),
  installation: simulatedChart(
    chartOf(installationMachine),
    'Snapshot installation: received chunk by chunk, then installed',
  ),
  client: simulatedChart(
    chartOf(clientMachine),
    'A client with its session: every command once, or its outcome unknown',
  ),
  lock: serviceChart(lock, 'A lock: one client holds it, the others wait in order'),
  queue: serviceChart(queue, 'A work queue: each item has one consumer at a time'),
  cron: serviceChart(cron, 'A recurring job with one runner at a time'),
  map: serviceChart(map, 'A map: keys with versioned values'),
  counter: serviceChart(counter, 'A counter: every addition counts once'),
  shards: serviceChart(shards(), 'The shard plan: which group is to own which shards'),
  giving: serviceChart(
    rebalanceMachine,
    'Migrating shards to a group in batches, while it responds',
  ),
  move: serviceChart(moveMachine, 'A shard move, as seen by the leader of the source group'),
  transaction: serviceChart(
    coordinatorMachine,
    'A cross-group transaction, as seen by its coordinator',
  ),
  job: serviceChart(job, 'A MapReduce job: all maps, then all reduces, then publishing the output'),
  board: serviceChart(board, 'The job board, on which workers find jobs'),
};

function roleChart(name: string, title: string): BuiltInChart {
  return simulatedChart(partOf(serverChart, name), title);
}

function simulatedChart(chart: Chart, title: string): BuiltInChart {
  return { chart, title, isSimulated: true };
}

/** Describes a chart that is not part of the Raft server, so `simulate` has no coverage for it. */
function serviceChart(machine: AnyStateMachine, title: string): BuiltInChart {
  return { chart: chartOf(machine), title, isSimulated: false };
}
