/** The types that describe replicated machines to monitoring tools. */
import type { ChartOutline } from '../admin/chartOutline.js';
import type { HistogramData } from './histogram.js';

export type { ChartOutline, OutlineState, OutlineTransition } from '../admin/chartOutline.js';

/** A machine's chart and instance counts. It exposes no instance keys or context data. */
export interface MachineOverview {
  readonly name: string;
  readonly chart: ChartOutline;
  readonly total: number;
  /** The number of instances in each state, keyed by state path, such as `paying.card`. */
  readonly byState: Readonly<Record<string, number>>;
  readonly byStatus: Readonly<Record<'active' | 'done' | 'error', number>>;
  /** Whether some instances were not counted, as during an upgrade or a large shard migration. */
  readonly isPartial: boolean;
}

/** The ids of calls and the keys of removed instances that a group remembers. */
export interface IdStatistics {
  readonly count: number;
  readonly bytes: number;
  /** This server's `idKeptMs`. */
  readonly keptMs: number;
}

/** The instances of one server and their pending work. Only a leader counts attempts. */
export interface InstanceStatistics {
  readonly byCondition: Readonly<Record<string, number>>;
  readonly activities: Readonly<Record<'running' | 'waiting', number>>;
  readonly attempts: Readonly<Record<'succeeded' | 'retried' | 'failed', number>>;
  readonly attemptDurations: HistogramData;
  /** On a leader: the longest time for which an activity has been waiting to start. */
  readonly activityWaitMs?: number;
  /** How often this server, as the leader, has made accepted work wait for memory. */
  readonly memoryWaits?: number;
  /** The most failed attempts of one pending activity. */
  readonly failuresMax: number;
  readonly bytes: number;
  readonly timers: number;
  /** How long the earliest timer has been due, or 0. */
  readonly timerLagMs: number;
  readonly outbox: { readonly count: number; readonly length: number; readonly ageMs: number };
  /** The number of messages that wait for paused or failed instances. */
  readonly inboxMessages?: number;
  readonly deadLetters?: number;
  /** How many messages the group has dropped, by reason. */
  readonly droppedMessages?: Readonly<Record<string, number>>;
  readonly historyLength: number;
  readonly ids?: IdStatistics;
  /** How many steps the process has interrupted, in any of its groups. */
  readonly interruptedSteps?: number;
}

/** Provides machine overviews for monitoring. The state machine from `replicate` implements it. */
export interface HasMachineOverviews {
  machineOverviews(): readonly MachineOverview[];
  /** `nowMs` is the cluster's time. */
  instanceStatistics(nowMs: number): InstanceStatistics;
}
