/**
 * The administration interface of replicated actors: what an operator can see and repair.
 *
 * Every request and result is JSON, and the caller needs no code of the machines. Contexts and
 * events are in their stored form, in which a `Map` is `{ "$map": [...] }`. All times are in ms
 * since 1970, by the cluster's clock.
 *
 * `services/replicated/admin` implements the interface on a connection. `httpAdmin.ts` implements
 * it as a client of the HTTP routes, for the command line and the console.
 */
import type { ChartOutline } from './chartOutline.js';
import type { DeployProgress } from './deployProgress.js';

/** The states that are active, as in XState: `'open'` or `{ paying: 'card' }`. */
export type ActiveStates = string | { readonly [name: string]: ActiveStates | undefined };

/** All conditions, in the order in which a list has them. */
export const instanceConditions = ['failed', 'retrying', 'paused', 'normal'] as const;

/** Whether an instance needs attention. It is `retrying` if an attempt of its activity failed. */
export type InstanceCondition = (typeof instanceConditions)[number];

export interface InstanceName {
  readonly machine: string;
  readonly key: string;
}

/** Values of context fields, by name or dotted path. They are compared as text. */
export type ContextFilter = Readonly<Record<string, string | number | boolean>>;

/** The bounds of an indexed field: above, at least, below and at most. One of them is required. */
export type FieldRange = {
  readonly [Operator in 'gt' | 'gte' | 'lt' | 'lte']?: number | bigint | Date | string | undefined;
};

/** Ranges of indexed context fields, by name or dotted path. */
export type RangeFilter = Readonly<Record<string, FieldRange>>;

export interface ListOrder {
  /**
   * Sorts by this indexed field of the context. It needs `machine`. Instances without a value come
   * last. Default: the field of the first range, if there is one.
   */
  readonly orderBy?: string | undefined;
  /** The direction of a sorted list. Default: `'asc'`. */
  readonly order?: 'asc' | 'desc' | undefined;
}

/** Selects the instances that match all the given fields. */
export interface AdminFilter {
  readonly machine?: string | undefined;
  /** The start of the key. */
  readonly prefix?: string | undefined;
  /** A state, as for `snapshot.matches`: `'paying'`, `'paying.card'` or `{ paying: 'card' }`. */
  readonly state?: ActiveStates | undefined;
  readonly status?: 'active' | 'done' | 'error' | undefined;
  readonly condition?: InstanceCondition | undefined;
  /** Values that fields of the context must have. It needs `machine`. */
  readonly context?: ContextFilter | undefined;
  /** Selects the receivers that have dead letters, including those that were never created. */
  readonly deadLetters?: true | undefined;
}

/** Unlike a repair, a list also takes several states, ranges and an order. */
export interface AdminListFilter extends Omit<AdminFilter, 'state'>, ListOrder {
  readonly state?: ActiveStates | readonly ActiveStates[] | undefined;
  /** Bounds of indexed fields: `{ total: { gte: 10, lt: 20 } }`. It needs `machine`. */
  readonly range?: RangeFilter | undefined;
}

export interface AdminPageRequest {
  /** The maximum number of instances. */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous result. */
  readonly cursor?: string | undefined;
}

/** A machine's chart, and its instances in all groups. */
export interface MachineSummary {
  readonly name: string;
  readonly chart: ChartOutline;
  /** The indexed fields of the context, if there are any. */
  readonly indexes?: readonly string[];
  readonly total: number;
  /** The number of instances in each state, by dotted path, such as `paying.card`. */
  readonly byState: Readonly<Record<string, number>>;
  readonly byStatus: Readonly<Record<'active' | 'done' | 'error', number>>;
  readonly byCondition: Readonly<Record<InstanceCondition, number>>;
  /** The number of failed and retrying instances in each state, by dotted path. */
  readonly troubledByState: Readonly<Record<string, number>>;
}

/** A process that runs activities. */
export interface WorkerSummary {
  readonly id: string;
  /** The number of attempts that it holds. */
  readonly running: number;
  /** Whether its lease has ended. Its attempts then wait for another worker. */
  readonly isLost: boolean;
  /** The version of its newest machines, and the id of their charts, as far as they are known. */
  readonly version?: number;
  readonly charts?: string;
  /** The activities of the active charts that it cannot run, as `machine/activity`. */
  readonly lacks?: readonly string[];
}

/** What an attempt waits for before it begins. */
export type ActivityWait =
  'turn' | 'worker' | 'code' | 'slot' | 'isolation' | 'acceptance' | 'rate';

/** The invocations of one activity that wait for the same thing. */
export interface WaitingActivities {
  readonly machine: string;
  readonly activity: string;
  readonly waitsFor: ActivityWait;
  readonly count: number;
}

export interface InstanceSummary extends InstanceName {
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: ActiveStates;
  readonly condition: InstanceCondition;
  /** The message of the error because of which the instance has failed or is retrying. */
  readonly error?: string;
  /** When the instance was paused. A failed instance may be paused as well. */
  readonly pausedAtMs?: number;
  /** In a sorted list, the value of the ordered field as text. Absent if it has none. */
  readonly orderValue?: string;
  /** The number of its dead letters. Absent if it has none. */
  readonly deadLetters?: number;
  /**
   * Set for a receiver that has dead letters but does not exist, as when it threw at the message
   * that would have created it. Its `status` is then `stopped`, and its `value` is empty.
   */
  readonly isMissing?: true;
}

export interface ErrorDescription {
  readonly name: string;
  readonly message: string;
  readonly code?: string;
  /** Set on the error of an activity that may have had its effect. */
  readonly outcome?: 'unknown';
  /** Present if the responding server ran the code that threw, since its last start. */
  readonly stack?: string;
}

export interface ChildDescription {
  /** The ids of the child's ancestors and its own, with slashes between them. */
  readonly path: string;
  /** The name of its logic. */
  readonly source: string;
  /** Set if the child is an instance of its own. */
  readonly instance?: InstanceName;
  readonly status: string;
  readonly value?: ActiveStates;
  readonly context?: unknown;
}

export interface TimerDescription {
  readonly dueAtMs: number;
  /** Absent for the timer that removes a finished instance. */
  readonly event?: AdminEvent;
  /** The path of the child that receives the event. */
  readonly to?: string;
}

export interface ActivityDescription {
  readonly id: string;
  readonly source: string;
  readonly input?: unknown;
  /** What the next attempt would receive as its `checkpoint`. */
  readonly checkpoint?: unknown;
  /** `waiting`: for a leader, a worker or a slot. `suspended`: the instance is paused or failed. */
  readonly phase: 'waiting' | 'running' | 'backoff' | 'suspended';
  /** In the phase `waiting`: the reason. */
  readonly waitsFor?: ActivityWait;
  /** The worker that runs the attempt, or was lost with it. Absent if the leader does. */
  readonly worker?: string;
  /** The number of attempts that have started, and how many of them failed and were retried. */
  readonly attempt: number;
  readonly failures: number;
  /** The `id` of all attempts. Below feature level 8, it is absent before the first one. */
  readonly idempotencyKey?: string;
  readonly lastError?: ErrorDescription;
  readonly nextRetryAtMs?: number;
}

/** A message between instances that has been sent, and that its receiver has not confirmed. */
export interface WaitingMessage {
  readonly from: InstanceName;
  readonly to: InstanceName;
  readonly event: AdminEvent;
  readonly sinceMs: number;
}

/** A message on which its receiver threw, and which its sender did not take back. */
export interface DeadLetter extends WaitingMessage {
  /** The start of the error's message, from the latest delivery. */
  readonly error: string;
}

export interface AdminEvent {
  readonly type: string;
  readonly [field: string]: unknown;
}

export interface InstanceDescription extends InstanceSummary {
  /** The version of the machines that the instance's group uses. */
  readonly machineVersion: number;
  readonly context: unknown;
  readonly output?: unknown;
  /** Why the instance has failed, and the event that `retry` would deliver again. */
  readonly failure?: ErrorDescription & { readonly event?: AdminEvent };
  /** The instance that has invoked this one. It may have ended. */
  readonly parent?: InstanceName;
  readonly children: readonly ChildDescription[];
  readonly timers: readonly TimerDescription[];
  readonly activities: readonly ActivityDescription[];
  /** The oldest 100 messages to and from the instance. A group that is down contributes none. */
  readonly messages: readonly WaitingMessage[];
}

/** One step or repair of an instance. Its transition starts at the previous entry's `value`. */
export interface HistoryEntry {
  readonly atMs: number;
  readonly cause: HistoryCause;
  /** The event. It has only its type, unless the history keeps `payloads` and it is short. */
  readonly event?: AdminEvent;
  /** The state after the step. */
  readonly value: ActiveStates;
  readonly status: InstanceSummary['status'];
  /** Set if no transition took the event. */
  readonly isIgnored?: true;
  /** Set if the step or the attempt threw. The step then had no effect. */
  readonly error?: string;
  /** The activity that has sent progress or has failed, and the number of its failed attempt. */
  readonly activity?: string;
  readonly attempt?: number;
}

/** `event` comes from a client, `message` from an instance. `attempt`: an activity will retry. */
export type HistoryCause =
  | 'start'
  | 'event'
  | 'message'
  | 'timer'
  | 'activity'
  | 'action'
  | 'attempt'
  | 'upgrade'
  | 'retry'
  | 'pause'
  | 'resume';

/**
 * Names one instance, or all instances of a machine that match `where`. The filter is checked again
 * as each repair is applied, so an instance that has stopped matching is skipped. Without `limit`,
 * one call repairs all matches.
 */
export type RepairRequest = { readonly dryRun?: boolean | undefined } & (
  | InstanceName
  | ({ readonly where: AdminFilter & { readonly machine: string } } & AdminPageRequest)
);

export interface RepairOutcome extends InstanceName {
  /**
   * - `planned`: a dry run has selected the instance.
   * - `skipped`: the repair does not apply to the instance.
   * - `rejected`: the machine or the servers threw.
   * - `notDone`, `unknown`: the cluster did not respond. The repair had no effect, or may have had.
   */
  readonly outcome: 'done' | 'planned' | 'skipped' | 'rejected' | 'notDone' | 'unknown';
  readonly reason?: string;
  /** The state after the repair. Absent if the instance does not exist. */
  readonly value?: ActiveStates;
}

/** The `reason` of a `send` that is skipped as a repetition. */
export const repeatedIdReason = 'it has seen this id before';

export interface RepairResult {
  readonly instances: readonly RepairOutcome[];
  /** Set if `limit` was reached, and more instances may match. */
  readonly cursor?: string;
  /** Set if the call gave up after an outcome `notDone` or `unknown`. More instances may match. */
  readonly isAborted?: true;
}

/** Some instances of one group in their stored form, with that group's counters and log time. */
export interface InstanceDump {
  readonly lines: readonly string[];
  readonly release: number;
  readonly upgradedFrom?: number | undefined;
  readonly rules: number;
  /** @internal The structure of the charts that the instances follow. */
  readonly charts?: unknown;
  /** @internal The leader's present time. Servers before 0.8.0 do not report it. */
  readonly nowMs?: number;
  /** @internal By address, the types and versions of the events that wait for failed instances. */
  readonly parked?: Readonly<Record<string, unknown>>;
  /** @internal On the last page of a group: what a migration may add to its memory. */
  readonly room?: { readonly bytes: number; readonly heapBytes: number; readonly usage?: string };
  readonly lastNumber: number;
  readonly atMs: number;
  readonly cursor?: string;
}

/** An invalid request rejects with a `RangeError`. */
export interface ActorAdmin {
  /** Returns each machine's chart and counts, and any workers, in constant time. */
  machines(): Promise<{
    readonly machines: readonly MachineSummary[];
    readonly workers?: readonly WorkerSummary[];
  }>;
  /** Lists instances, by default failed ones first and then by key. `limit`: 100, up to 1,000. */
  list(
    request?: AdminListFilter & AdminPageRequest,
  ): Promise<{ readonly instances: readonly InstanceSummary[]; readonly cursor?: string }>;
  /** Resolves with null if the instance does not exist. */
  describe(instance: InstanceName): Promise<InstanceDescription | null>;
  /** Returns the recent steps, oldest first. Resolves with null if the instance does not exist. */
  history(instance: InstanceName): Promise<{ readonly entries: readonly HistoryEntry[] } | null>;
  /** Returns the number of a receiver's dead letters, and the oldest 100. It need not exist. */
  deadLetters(instance: InstanceName): Promise<{
    readonly count: number;
    readonly messages: readonly DeadLetter[];
    /** Limits a `discard` or `retry` to the dead letters that `count` includes. */
    readonly until?: number;
    /** @internal Set if the receiver has ended and was removed, and its key is still used. */
    readonly isKeyUsed?: true;
  }>;
  /** Returns a page of the stored instances, for `findUnfitInstances`. The format may change. */
  dump(request?: { readonly cursor?: string }): Promise<InstanceDump>;
  /** @internal Returns the progress of a deploy, also while some groups are down. */
  deploy?(): Promise<DeployProgress>;
  /** Creates an instance with this input. It is skipped if it exists. A used key is rejected. */
  start(request: InstanceName & { readonly input?: unknown }): Promise<RepairResult>;
  /**
   * Sends an event, which is rejected unless a transition takes it. A single instance is created if
   * it does not exist, unless it is a workflow or `create` is false. With an `id`, each instance
   * applies the event once, however often the call is repeated.
   */
  send(
    request: RepairRequest & {
      readonly event: AdminEvent;
      readonly id?: string | undefined;
      readonly create?: false | undefined;
    },
  ): Promise<RepairResult>;
  /**
   * Resumes a failed instance, or starts the next attempt of an activity without its delay. With
   * `messages`, it then delivers the dead letters again. If any remain, the outcome is `rejected`.
   * `hadNoEffect` states that the activity which has failed the instance in doubt has had no
   * effect, so that its next error goes to `onError`. With `messages` and the `until` from
   * `deadLetters`, it resumes nothing, and is rejected if further dead letters have come.
   */
  retry(
    request: RepairRequest & {
      readonly messages?: boolean | undefined;
      readonly hadNoEffect?: boolean | undefined;
      readonly until?: number | undefined;
    },
  ): Promise<RepairResult>;
  /** Removes the dead letters of an instance. The `until` from `deadLetters` spares later ones. */
  discard(request: RepairRequest & { readonly until?: number | undefined }): Promise<RepairResult>;
  /**
   * Stops an instance until `resume`. Its timers and messages wait, its activities are aborted, and
   * the events of clients are rejected.
   */
  pause(request: RepairRequest): Promise<RepairResult>;
  /** Applies the messages and timers that have waited, in order, and runs the activities again. */
  resume(request: RepairRequest): Promise<RepairResult>;
  /** Removes an instance in any state, with its history and dead letters, and frees its key. */
  forget(request: RepairRequest): Promise<RepairResult>;
  /** @internal Erases forgotten instances from the files of all servers. */
  erase?(request: EraseRequest): Promise<EraseResult>;
}

/** @internal A `cursor` continues to wait for an erasure. */
export type EraseRequest =
  { readonly machine: string; readonly keys: readonly string[] } | { readonly cursor: string };

/** @internal */
export interface EraseResult {
  readonly isComplete: boolean;
  /** Why the data may remain, with the names of the servers and groups. */
  readonly problems: readonly string[];
  /** Set if servers are still at work. */
  readonly cursor?: string;
}

export const readOperations = [
  'machines',
  'list',
  'describe',
  'history',
  'deadLetters',
  'dump',
  'deploy',
] as const;
export const repairOperations = ['send', 'retry', 'pause', 'resume', 'forget', 'discard'] as const;
export const changeOperations = ['start', ...repairOperations, 'erase'] as const;

export type RepairOperation = (typeof repairOperations)[number];

/** The description of an instance lists at most this many waiting messages. */
export const describedMessagesMax = 100;
