/** The project's built-in statecharts, by their names on the command line. */
import { type AnyStateMachine, type Chart, chartOf } from '../../diagram/chart.js';
import { partOf } from '../../diagram/partOf.js';
import { changeMachine } from '../../machines/change.js';
import { clientMachine } from '../../machines/client/client.js';
import { installationMachine } from '../../machines/installation.js';
import { progressMachine } from '../../machines/progress.js';
import { server } from '../../machines/server.js';
import { board } from '../../services/mapReduce/job/board.js';
import { job } from '../../services/mapReduce/job/job.js';
import { counter } from '../../services/recipes/counter.js';
import { cron } from '../../services/recipes/cron.js';
import { map } from '../../services/recipes/map.js';
import { queue } from '../../services/recipes/queue.js';
import { lock } from '../../services/recipes/semaphore.js';
import { givingMachine } from '../../services/shards/giving.js';
import { moveMachine } from '../../services/shards/move.js';
import { shards } from '../../services/shards/shards.js';
import { transactionMachine } from '../../services/transactions/transaction.js';
import type { OwnChartName } from './diagramNames.js';

/** A chart that ships with the project. */
export interface OwnChart {
  readonly chart: Chart;
  /** The title of the picture, for screen readers. */
  readonly title: string;
  /** Whether the picture shows only the top-level states, in a row. */
  readonly isOverview?: true;
  /** Whether the simulator records coverage for this chart. */
  readonly isSimulated: boolean;
}

const whole = chartOf(server as AnyStateMachine);

/** All built-in charts, in the order of the manual. */
export const ownCharts: Readonly<Record<OwnChartName, OwnChart>> = {
  overview: {
    chart: whole,
    title: 'A Raft server: from follower through pre-candidate and candidate to leader',
    isOverview: true,
    isSimulated: true,
  },
  server: simulated(whole, 'A Raft server: what it does with each message, in every role'),
  follower: role('follower', 'The follower: what it does with each message'),
  preCandidate: role('preCandidate', 'The pre-candidate: what it does with each message'),
  candidate: role(
    'candidate',
    'The candidate: what it does with each message, campaigning or lost',
  ),
  leader: role(
    'leader',
    'The leader: what it does with each message, establishing itself, serving, handing over',
  ),
  change: simulated(
    chartOf(changeMachine),
    'A membership change: settled, learners catching up, and joint consensus',
  ),
  progress: simulated(
    chartOf(progressMachine),
    'What a leader knows of one follower: probing, replicating, or getting a snapshot',
  ),
  installation: simulated(
    chartOf(installationMachine),
    'Snapshot installation: received chunk by chunk, then installed',
  ),
  client: simulated(
    chartOf(clientMachine),
    'A client with its session: every command once, or its outcome unknown',
  ),
  lock: replicated(lock, 'A lock: one client holds it, the others wait in order'),
  queue: replicated(queue, 'A work queue: each item has one consumer at a time'),
  cron: replicated(cron, 'A recurring job with one runner at a time'),
  map: replicated(map, 'A map: keys with versioned values'),
  counter: replicated(counter, 'A counter: every addition counts once'),
  shards: replicated(shards(), 'The shard plan: which group is to own which shards'),
  giving: replicated(givingMachine, 'Migrating shards to a group in batches, while it responds'),
  move: replicated(moveMachine, 'A shard move, as seen by the leader of the source group'),
  transaction: replicated(
    transactionMachine,
    'A cross-group transaction, as seen by its coordinator',
  ),
  job: replicated(job, 'A MapReduce job: all maps, then all reduces, then publishing the output'),
  board: replicated(board, 'The job board, on which workers find jobs'),
};

function role(name: string, title: string): OwnChart {
  return simulated(partOf(whole, name), title);
}

function simulated(chart: Chart, title: string): OwnChart {
  return { chart, title, isSimulated: true };
}

/** Describes a chart that is not part of the Raft server, so `simulate` has no coverage for it. */
function replicated(machine: AnyStateMachine, title: string): OwnChart {
  return { chart: chartOf(machine), title, isSimulated: false };
}
