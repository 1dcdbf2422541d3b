/** The project's own statecharts, by the names under which the command line knows them. */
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
  /** What its picture is called aloud. */
  readonly title: string;
  /** Whether its picture shows only the outermost states, in a row. */
  readonly isOverview?: true;
  /** Whether simulated runs count its lines. */
  readonly isSimulated: boolean;
}

const whole = chartOf(server as AnyStateMachine);

/** Every chart, in the order in which they are explained. */
export const ownCharts: Readonly<Record<OwnChartName, OwnChart>> = {
  overview: {
    chart: whole,
    title: 'A Raft server: from follower by way of pre-candidate and candidate to leader',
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
    'A change of members: settled, learning, and joint until both sets have agreed',
  ),
  progress: simulated(
    chartOf(progressMachine),
    'What a leader knows of one follower: probing, replicating, or getting a snapshot',
  ),
  installation: simulated(
    chartOf(installationMachine),
    'A snapshot on its way in: piece by piece, then as a whole',
  ),
  client: simulated(
    chartOf(clientMachine),
    'A client with its session: every command once, or its outcome unknown',
  ),
  lock: replicated(lock, 'A lock: one holds it, the others wait their turn'),
  queue: replicated(queue, 'A queue of work: each item with one consumer at a time'),
  cron: replicated(cron, 'A job that is due again and again, and has one runner at a time'),
  map: replicated(map, 'A map: keys with values, and with an end where they have one'),
  counter: replicated(counter, 'A counter: every addition counts once'),
  shards: replicated(shards(), 'The plan of all groups: which of them is to have which shards'),
  giving: replicated(givingMachine, 'Giving shards to a group, a few at a time, while it answers'),
  move: replicated(moveMachine, 'A move of shards, as the leader sees it of the group that gives'),
  transaction: replicated(
    transactionMachine,
    'A transaction over several groups, as whoever drives it sees it',
  ),
  job: replicated(job, 'A MapReduce job: all maps, then all reduces, then their outputs in place'),
  board: replicated(board, 'The board on which workers see what jobs there are'),
};

function role(name: string, title: string): OwnChart {
  return simulated(partOf(whole, name), title);
}

function simulated(chart: Chart, title: string): OwnChart {
  return { chart, title, isSimulated: true };
}

/** A machine that is replicated, and so is not part of a server. */
function replicated(machine: AnyStateMachine, title: string): OwnChart {
  return { chart: chartOf(machine), title, isSimulated: false };
}
