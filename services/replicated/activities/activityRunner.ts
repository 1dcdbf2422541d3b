/**
 * Schedules activities on the leader. The runner starts a run (`activityRun.ts`) once its claim on
 * an activity is applied. If a slot is free, the step that invokes the activity includes the claim
 * (`reserve`). Otherwise the runner proposes a claim when the activity's turn has come.
 *
 * Each activity of each machine has a lane: a queue with its own concurrency limit. Activities that
 * hang therefore delay only their own lane. An activity that a worker should run takes a slot of
 * its lane too, and then goes to `workerDispatcher.ts`.
 */

import type { AnyActorLogic, EventObject } from 'xstate';
import type { Cancel } from '../../../actors/time/clock.js';
import { backoffMs } from '../../../actors/time/retry.js';
import type { Migrations } from '../machineVersions.js';
import type { Packed } from '../packing/pack.js';
import type { Interrupter } from '../sandbox/interrupter.js';
import { limits } from '../sandbox/limits.js';
import { type Instance, parseAddress } from '../state/instance.js';
import { abortCodeOf } from './abortReason.js';
import { activityDefinitionOf } from './activity.js';
import {
  findClaimedActivity,
  findPendingActivity,
  type InvokedActivity,
  isClaimOutdated,
  type PendingActivity,
} from './activityClaims.js';
import { ActivityRun, describeThrown, type RunOptions } from './activityRun.js';
import { type ConcurrencyKey, keyOf, keysOf } from './concurrencyKeys.js';
import { Lane } from './lane.js';
import { type FinisherGuard, MemoryThrottle } from './memoryThrottle.js';
import { OutcomeBatcher } from './outcomeBatcher.js';
import type { SettleCommand } from './systemCommand.js';
import { type DispatcherOptions, WorkerDispatcher } from './workerDispatcher.js';

export type { ActivityOutcome } from './activityRun.js';

export interface RunnerOptions
  extends Pick<RunOptions, 'onAttemptEnded' | 'intercept'>,
    DispatcherOptions {
  /** Returns an activity's logic, or undefined if the active machine version lacks it. */
  readonly logicOf: (machine: string, source: string) => AnyActorLogic | undefined;
  /** Whether this server has the code of the active machines. Otherwise it starts nothing. */
  readonly hasCode: () => boolean;
  /** Whether this server also runs the activities with `workerOnly` while there is no worker. */
  readonly replacesWorkers: boolean;
  /** Whether this server is about to stop, and so starts no further attempt itself. */
  readonly isDraining: () => boolean;
  readonly memoryGuard?: FinisherGuard;
  /** Returns the version of the machines from which `logicOf` takes the logic. */
  readonly getCode?: () => Migrations;
  readonly interrupter?: Interrupter | undefined;
}

interface Task {
  readonly number: number;
  lane: Lane<Task>;
  key: ConcurrencyKey | undefined;
  /** What the lane and the key derive from. */
  source: string;
  input: Packed | undefined;
  run?: ActivityRun;
  /** Set while the activity is left to workers: its attempt's token and start time. */
  remote?: { startMs: number; token?: number; isReported?: true } | undefined;
  cancelDelay?: Cancel;
  inbox?: EventObject[];
}

const claimsPerCommandMax = 256;
const inboxLengthMax = 1_000;
/** The pause of a lane whose keys cannot all be computed at once, in ms. */
const keyPauseMs = 100;

export class ActivityRunner {
  readonly workers: WorkerDispatcher;
  readonly #options: RunnerOptions & RunOptions;
  readonly #outcomes: OutcomeBatcher;
  readonly #lanes = new Map<string | AnyActorLogic, Lane<Task>>();
  readonly #tasks = new Map<number, Task>();
  readonly #throttle: MemoryThrottle<Task>;
  /** The lanes that pause before they compute further keys. */
  readonly #keyPauses = new Map<Lane<Task>, Cancel>();
  #code: Migrations | undefined;
  #isClaiming = false;
  #isStopped = false;

  constructor(options: RunnerOptions) {
    this.#outcomes = new OutcomeBatcher(options.leaderContext);
    const propose: RunOptions['propose'] = (command, onSettled) =>
      command.kind === 'settle' && options.getStore().logsResults
        ? this.#outcomes.propose(command, onSettled)
        : options.leaderContext.propose(command, onSettled);
    this.#options = {
      ...options,
      propose,
      clock: options.leaderContext.clock,
      getRules: () => options.getStore().rules,
      findActivity: (number) => findPendingActivity(options.getStore(), number)?.activity,
    };
    this.#throttle = new MemoryThrottle({
      guard: options.memoryGuard,
      clock: options.leaderContext.clock,
      tasks: this.#tasks,
      getStore: options.getStore,
      retry: () => this.#proposeClaims(),
    });
    this.workers = new WorkerDispatcher(options, {
      onWorkersChanged: () => this.#takeBackFromWorkers(),
      keyOf: (number) => this.#tasks.get(number)?.key,
      interruptionsMaxOf: (pending) =>
        activityDefinitionOf(options.hasCode() && this.#logicOf(pending))?.interruptionsMax ??
        limits.interruptionsMax,
    });
    options.getStore().activities.trackChanges();
    this.reconcile();
  }

  /** Aborts unneeded activities, and claims new ones. Called after each applied log entry. */
  reconcile(): void {
    if (!this.#options.hasCode() || this.#isStopped) return;
    const hasNewCode = this.#followCode();
    const store = this.#options.getStore();
    const changedNumbers = store.activities.takeChanges();
    if (changedNumbers === undefined && !hasNewCode) return;
    const claimed: PendingActivity[] = [];
    for (const number of changedNumbers ?? []) {
      const pending = findPendingActivity(store, number);
      const task = this.#tasks.get(number);
      if (task && pending && isAdapted(task, pending)) this.#changeLane(task, pending);
      if (pending?.activity.claim?.worker !== undefined) {
        if (task?.run !== undefined) this.#remove(task);
        this.#leaveToWorkers(this.#tasks.get(number) ?? this.#add(pending), pending);
        continue;
      }
      if (task !== undefined) {
        const isClaimCurrent =
          task.run === undefined || task.run.token === pending?.activity.claim?.token;
        if (pending !== undefined && isClaimCurrent && !task.remote) continue;
        this.#remove(task);
      }
      if (pending === undefined) continue;
      this.#add(pending).lane.expireReservations(store.lastNumber);
      if (this.#isClaimed(pending)) claimed.push(pending);
    }
    for (const pending of claimed) this.start(pending);
    this.#proposeClaims();
  }

  /** After a switch of the code, old and new work must share the new lanes. */
  #followCode(): boolean {
    const code = this.#options.getCode?.();
    if (code === this.#code) return false;
    this.#code = code;
    this.#lanes.clear();
    for (const task of this.#tasks.values()) {
      const pending = findPendingActivity(this.#options.getStore(), task.number);
      if (pending !== undefined) this.#changeLane(task, pending);
    }
    return true;
  }

  /** Only an attempt in progress takes its slot along. Any other task must get a new one. */
  #changeLane(task: Task, pending: PendingActivity): void {
    const { source, input, claim } = pending.activity;
    const isDelayed = !task.lane.active.has(task) && !task.lane.waiting.has(task);
    task.lane.remove(task);
    Object.assign(task, { lane: this.#laneOf(pending), source, input });
    task.lane.add(task);
    if (task.run !== undefined || claim?.worker !== undefined) return task.lane.activate(task);
    // An attempt on a worker has just ended, and `reconcile` will replace its task.
    if (task.remote?.token !== undefined && claim === undefined) return task.lane.activate(task);
    this.#withdraw(task);
    if (!isDelayed) task.lane.enqueue(task);
  }

  /** Computes the missing keys of a lane. It pauses after a timeout, and for a migration. */
  #computeKeys(lane: Lane<Task>): void {
    if (lane.unkeyed.size === 0 || this.#keyPauses.has(lane)) return;
    const { interrupter, clock } = this.#options;
    const tasks = this.#awaitsMigration(lane) ? [] : [...lane.unkeyed];
    const limitMs = this.#code?.stepTimeoutMs ?? limits.stepTimeoutMs;
    const keys = keysOf(lane.keyFunction!, tasks, interrupter, limitMs);
    for (const [index, key] of keys.entries()) lane.setKey(tasks[index]!, key);
    if (lane.unkeyed.size === 0) return;
    const resume = (): void => {
      this.#keyPauses.delete(lane);
      this.#proposeClaims();
    };
    this.#keyPauses.set(lane, clock.schedule(keyPauseMs, resume));
  }

  /** Whether a deploy has yet to convert an input of the lane, or to rename a running activity. */
  #awaitsMigration({ unkeyed }: Lane<Task>): boolean {
    const store = this.#options.getStore();
    if (store.upgradedFrom === 0) return false;
    if ([...this.#lanes.values()].some((it) => !it.hasLogic && it.active.size > 0)) return true;
    return [...unkeyed].some(({ number }) => {
      const instance = findPendingActivity(store, number)?.instance;
      if (instance === undefined || !store.isServed(instance.address)) return false;
      return convertsInputs(this.#code, instance);
    });
  }

  /**
   * Returns whether a step of an entry from `term` should claim the activity that it invokes. The
   * step may be discarded, or the slot taken meanwhile, so `concurrency` is checked again later.
   */
  reserve(invoked: InvokedActivity, term: number): boolean {
    const { leaderContext, hasCode, getStore } = this.#options;
    if (!hasCode()) return false;
    const lane = this.#laneOf(invoked);
    // This comes first, so that an endless key function times out in the step, and stores nothing.
    const key = lane.keyFunction && keyOf(lane.keyFunction, invoked.activity);
    if (term !== leaderContext.term || key instanceof Error || this.#throttle.isActive)
      return false;
    if (this.#options.isDraining() || this.#needsWorker(invoked)) return false;
    lane.expireReservations(getStore().lastNumber);
    return lane.reserve(invoked.activity.number, key);
  }

  #needsWorker(invoked: InvokedActivity): boolean {
    if (this.workers.hasWorkerFor(invoked)) return this.#laneOf(invoked).isPromise;
    return (
      !this.#options.replacesWorkers &&
      activityDefinitionOf(this.#logicOf(invoked))?.workerOnly === true
    );
  }

  #leaveToWorkers(task: Task, pending: PendingActivity): void {
    const token = pending.activity.claim?.token;
    task.cancelDelay?.();
    task.lane.activate(task);
    if (task.remote === undefined || task.remote.token !== token)
      task.remote = { startMs: this.#options.clock.monotonicMs(), token };
    this.workers.add(pending);
  }

  #withdraw(task: Task): void {
    if (task.remote) this.workers.remove(task.number);
    task.remote = undefined;
  }

  /** Queues the activities again that have waited in vain for a worker. */
  #takeBackFromWorkers(): void {
    if (!this.#options.hasCode()) return;
    for (const task of this.#tasks.values()) {
      const pending = task.remote && findPendingActivity(this.#options.getStore(), task.number);
      if (!pending || pending.activity.claim?.worker !== undefined || this.#needsWorker(pending))
        continue;
      this.#remove(task);
      this.#add(pending);
    }
    this.#proposeClaims();
  }

  /** Counts and logs a worker's attempt like one of this server. Call it before the outcome. */
  onOutcome(outcome: SettleCommand): void {
    const { getStore, onAttemptEnded, clock } = this.#options;
    const remote = this.#tasks.get(outcome.number)?.remote;
    const pending = remote && findClaimedActivity(getStore(), outcome);
    if (!pending || remote.isReported) return;
    remote.isReported = true;
    const { retryInMs, error = outcome.lastError } = outcome;
    const thrown: unknown = Object(error).$error ?? error;
    onAttemptEnded({
      address: pending.instance.address,
      activity: pending.activity.source,
      attempt: pending.activity.attempt ?? 1,
      durationMs: clock.monotonicMs() - remote.startMs,
      failure:
        error === undefined
          ? undefined
          : { thrown, message: describeThrown(thrown).message, retryInMs },
    });
  }

  /** Whether this server runs an attempt that will end by itself. */
  get isBusy(): boolean {
    return [...this.#lanes.values()].some(
      ({ isPromise, active }) => isPromise && [...active].some(({ remote }) => !remote),
    );
  }

  #isClaimed({ activity }: PendingActivity): boolean {
    const { claim } = activity;
    return claim?.term === this.#options.leaderContext.term && claim.worker === undefined;
  }

  /** Starts an activity once this leader's claim on it has been applied, and it has a slot. */
  start(pending: PendingActivity): void {
    const task = this.#tasks.get(pending.activity.number) ?? this.#add(pending);
    if (task.run !== undefined || this.#isStopped) return;
    if (isAdapted(task, pending)) this.#changeLane(task, pending);
    const { lane } = task;
    task.cancelDelay?.();
    this.#withdraw(task);
    this.#computeKeys(lane);
    if (!lane.active.has(task) && !lane.hasRoomFor(task)) return lane.enqueue(task);
    lane.activate(task);
    if (isClaimOutdated(this.#options.getStore(), pending)) return this.#claimAgain(task, pending);
    const refusal = task.key instanceof Error ? task.key : undefined;
    task.run = new ActivityRun(this.#options, pending, this.#logicOf(pending), refusal);
    for (const event of task.inbox?.splice(0) ?? []) task.run.send(event);
  }

  /** Releases this leader's claim, which is no interruption, and queues the activity again. */
  #claimAgain(task: Task, { activity: { number, claim } }: PendingActivity): void {
    const assignments = [{ number, replaces: claim!.token }];
    this.#options.leaderContext.propose({ kind: 'assign', assignments }, () => this.#retry(task));
  }

  /** Queues a task again after a delay, unless it has started or ended. */
  #retry(task: Task): void {
    if (task.run !== undefined || task.remote || this.#tasks.get(task.number) !== task) return;
    task.cancelDelay?.();
    task.lane.release(task);
    this.#enqueueAfter(task, backoffMs('proposal'));
  }

  /** Passes an event to an activity, at most once. Call `reconcile` first. */
  send(activityNumber: number, event: EventObject): void {
    const task = this.#tasks.get(activityNumber);
    if (task === undefined) return;
    if (task.run !== undefined) return task.run.send(event);
    task.inbox ??= [];
    if (task.inbox.length < inboxLengthMax) task.inbox.push(event);
  }

  /** The number of activities that have an attempt in progress. */
  get runningCount(): number {
    const activeCount = [...this.#lanes.values()].reduce((sum, { active }) => sum + active.size, 0);
    return Math.max(0, activeCount - this.workers.waitingCount);
  }

  /** Aborts all running activities. Called when this server loses leadership. */
  stop(): void {
    this.#isStopped = true;
    this.#outcomes.clear();
    this.workers.stop();
    this.#options.getStore().activities.stopTracking();
    for (const task of this.#tasks.values()) {
      task.cancelDelay?.();
      task.run?.stop('ACTIVITY_REASSIGNED', 'this server lost leadership');
    }
    for (const cancel of this.#keyPauses.values()) cancel();
    this.#tasks.clear();
    this.#lanes.clear();
  }

  #add(pending: PendingActivity): Task {
    const { number, source, input, notBeforeMs = 0 } = pending.activity;
    const task: Task = { number, lane: this.#laneOf(pending), key: undefined, source, input };
    task.lane.add(task);
    this.#tasks.set(number, task);
    const { leaderContext, getLogTimeMs } = this.#options;
    const delayMs = notBeforeMs - Math.max(leaderContext.clock.wallMs(), getLogTimeMs());
    if (notBeforeMs > 0 && delayMs > 0) this.#enqueueAfter(task, Math.min(delayMs, 2 ** 31 - 1));
    else task.lane.enqueue(task);
    return task;
  }

  #enqueueAfter(task: Task, delayMs: number): void {
    task.cancelDelay = this.#options.leaderContext.clock.schedule(delayMs, () => {
      if (!task.lane.active.has(task)) task.lane.enqueue(task);
      this.#proposeClaims();
    });
  }

  #remove(task: Task): void {
    this.#tasks.delete(task.number);
    task.lane.remove(task);
    task.cancelDelay?.();
    if (task.run !== undefined) {
      const { instance, activity } = task.run.invoked;
      task.run.stop(abortCodeOf(this.#options.getStore(), instance.address, activity));
    }
    if (task.remote) this.workers.remove(task.number);
  }

  #logicOf({ instance, activity }: InvokedActivity): AnyActorLogic | undefined {
    return this.#options.logicOf(parseAddress(instance.address).machine, activity.source);
  }

  #laneOf(pending: InvokedActivity): Lane<Task> {
    const logic = this.#logicOf(pending);
    const definition = activityDefinitionOf(logic);
    const { machine } = parseAddress(pending.instance.address);
    const key =
      definition?.concurrency === undefined ? `${machine}/${pending.activity.source}` : logic!;
    const lane = this.#lanes.get(key) ?? new Lane<Task>(logic);
    this.#lanes.set(key, lane);
    return lane;
  }

  /** Proposes claims for waiting activities in batches, with one command in flight at a time. */
  #proposeClaims(): void {
    if (this.#isClaiming || this.#isStopped) return;
    const tasks: Task[] = [];
    for (const lane of this.#lanes.values()) {
      const { waiting, active, isPromise } = lane;
      this.#computeKeys(lane);
      if (!waiting.hasReady || !lane.hasRoom) continue;
      const activeMax = active.size + claimsPerCommandMax;
      for (const task of isPromise ? this.#throttle.startable(waiting) : waiting.values()) {
        if (active.size >= activeMax || !lane.hasRoom) break;
        const pending = findPendingActivity(this.#options.getStore(), task.number);
        const isOwn = !pending || this.#isClaimed(pending) || task.key instanceof Error;
        if (!isOwn && this.#needsWorker(pending)) {
          this.#leaveToWorkers(task, pending);
          continue;
        }
        if (this.#options.isDraining()) break;
        lane.activate(task);
        if (pending !== undefined && this.#isClaimed(pending)) this.start(pending);
        else tasks.push(task);
      }
    }
    if (tasks.length === 0) return;
    this.#isClaiming = true;
    const numbers = tasks.map(({ number }) => number);
    const { leaderContext } = this.#options;
    const transfer = leaderContext.isTransferred === true && ({ isTransferred: true } as const);
    leaderContext.propose({ kind: 'claim', numbers, ...transfer }, () => {
      this.#isClaiming = false;
      // A claim is not applied if the proposal was lost, or the activity's shard is moving.
      for (const task of tasks) this.#retry(task);
      this.#proposeClaims();
    });
  }
}

/** Whether a version above that of the instance converts the input of one of its activities. */
function convertsInputs(code: Migrations | undefined, instance: Instance): boolean {
  if (code === undefined || code.version <= instance.release) return false;
  const { actors = {} } = code.payloads?.get(parseAddress(instance.address).machine) ?? {};
  return Object.values(actors).some((it) => it?.input) || convertsInputs(code.earlier, instance);
}

/** Whether a deploy has changed an activity since its task got a lane. */
function isAdapted({ source, input }: Task, { activity }: PendingActivity): boolean {
  if (source !== activity.source) return true;
  return input !== activity.input && JSON.stringify(input) !== JSON.stringify(activity.input);
}
