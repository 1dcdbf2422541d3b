/**
 * Schedules activities on the leader. The runner starts a run (`activityRun.ts`) once its claim on
 * an activity is applied. If a slot is free, the step that invokes the activity includes the claim
 * (`reserve`). Otherwise the runner proposes a claim when the activity's turn has come.
 *
 * Each activity of each machine has a lane: a queue with its own concurrency limit. Activities that
 * hang therefore delay only their own lane. An activity that a worker should run takes a slot of
 * its lane too, and then goes to `workerDispatcher.ts`. With a rate limit, it first passes the
 * lane's `rateLimiter.ts`.
 *
 * A task is the current attempt of an activity. `attemptStates.ts` has its states.
 *
 * A backlog can have millions of tasks, so the runner reads, sorts and drops waiting tasks in
 * slices (`turnBudget.ts`). Only the tasks that have a slot are handled all at once.
 */

import type { AnyActorLogic, EventObject } from 'xstate';
import type { Cancel } from '../../../../actors/time/clock.js';
import { backoffMs, scheduleRetry } from '../../../../actors/time/retry.js';
import {
  findClaimedActivity,
  findPendingActivity,
  type InvokedActivity,
  isClaimOutdated,
  type PendingActivity,
} from '../../log/applying/activityClaims.js';
import { abortCodeOf } from '../../model/abortReason.js';
import { limits } from '../../model/limits.js';
import type { Packed } from '../../model/packing/pack.js';
import {
  type Activity,
  type Instance,
  parseAddress,
  type RateCharge,
} from '../../model/state/instance.js';
import { rankOf } from '../../model/state/invocationKey.js';
import type { SettleCommand } from '../../model/systemCommand.js';
import { type Assignment, workerLimits } from '../../model/workerProtocol.js';
import type { Interrupter } from '../../sandbox/interrupter.js';
import { activityDefinitionOf } from '../../step/activity.js';
import type { Migrations } from '../../step/machineVersions.js';
import { ActivityRun, describeThrown, type RunOptions } from './activityRun.js';
import { type AttemptEvent, type AttemptState, attemptStates } from './attemptStates.js';
import { type ConcurrencyKey, keyOf, keysOf } from './concurrencyKeys.js';
import { Lane } from './lane.js';
import { type FinisherGuard, MemoryThrottle } from './memoryThrottle.js';
import { OutcomeBatcher } from './outcomeBatcher.js';
import { PagedMap } from './pagedMap.js';
import type { RatedTask, RateHost } from './rateLimiter.js';
import type { RatePolicy } from './ratePolicy.js';
import type { ServerWorker } from './serverWorker.js';
import { TurnBudget } from './turnBudget.js';
import { UnreadActivities } from './unreadActivities.js';
import { UnusedClaims } from './unusedClaims.js';
import { type Wait, WaitList } from './waitList.js';
import { type DispatcherOptions, type LongestWait, WorkerDispatcher } from './workerDispatcher.js';

export type { ActivityOutcome } from './activityRun.js';

export interface RunnerOptions
  extends Pick<RunOptions, 'onAttemptEnded' | 'onActionError' | 'instanceAt' | 'intercept'>,
    DispatcherOptions {
  /** Returns an activity's logic, or undefined if the active machine version lacks it. */
  readonly logicOf: (machine: string, source: string) => AnyActorLogic | undefined;
  readonly ratePolicyOf?: (logic: AnyActorLogic) => RatePolicy | undefined;
  /** Whether this server has the code of the active machines. Otherwise it starts nothing. */
  readonly hasCode: () => boolean;
  /** Whether this server also runs the activities with `workerOnly` while there is no worker. */
  readonly replacesWorkers: boolean;
  /** Whether this server is about to stop, and so starts no further attempt itself. */
  readonly isDraining: () => boolean;
  /** Called when the delay of an attempt has ended, which no log entry shows. */
  readonly onDue?: () => void;
  readonly memoryGuard?: FinisherGuard;
  /** Returns the version of the machines from which `logicOf` takes the logic. */
  readonly getCode?: () => Migrations;
  readonly interrupter?: Interrupter | undefined;
}

interface Task extends RatedTask {
  state: AttemptState;
  lane: Lane<Task>;
  key: ConcurrencyKey | undefined;
  /** What the lane and the key derive from. */
  source: string;
  input: Packed | undefined;
  /** Set while the attempt is due, and no process has it. */
  wait?: Wait | undefined;
  /** Ends what the current state has started: a timer or a run. */
  onExit?: Cancel | undefined;
  run?: ActivityRun;
  /** The latest claim of a worker, for the report of its outcome. */
  assignment?: { readonly token: number; readonly startMs: number; isReported?: true };
  /** The events that wait for the run. */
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
  readonly #unusedClaims: UnusedClaims;
  readonly #lanes = new Map<string | AnyActorLogic, Lane<Task>>();
  readonly #tasks = new PagedMap<number, Task>(Number);
  readonly #waits = new WaitList();
  readonly #throttle: MemoryThrottle<Task>;
  /** The lanes that pause before they compute further keys. */
  readonly #keyPauses = new Map<Lane<Task>, Cancel>();
  readonly #rateHost: RateHost;
  /** Reading has a budget of its own, so that it leaves the other lanes theirs for sorting. */
  readonly #readBudget: TurnBudget;
  readonly #sortBudget: TurnBudget;
  /** The lane that has last drawn on the budget for sorting. */
  #lastSorted: Lane<Task> | undefined;
  /** Undefined until this server has the code. */
  #unread: UnreadActivities | undefined;
  #code: Migrations | undefined;
  #servedHash: number | undefined;
  #semanticsLevel: number | undefined;
  #isClaiming = false;
  #cancelClaimPause: Cancel | undefined;
  #serverWorker: ServerWorker | undefined;
  /** The number of the drain's commands in flight, and whether one has been applied. */
  readonly #drainCommands = { pendingCount: 0, isApplied: false };
  /** True from `drain` until `resume`. */
  #isPaused = false;
  #isStopped = false;

  constructor(options: RunnerOptions) {
    this.#outcomes = new OutcomeBatcher(options.leaderContext);
    this.#unusedClaims = new UnusedClaims(options);
    const propose: RunOptions['propose'] = (command, onSettled) =>
      command.kind === 'settle'
        ? this.#outcomes.propose(command, onSettled)
        : options.leaderContext.propose(command, onSettled);
    this.#options = {
      ...options,
      propose,
      isDraining: () => this.#isPaused || options.isDraining(),
      clock: options.leaderContext.clock,
      getSemanticsLevel: () => options.getStore().semanticsLevel,
      findActivity: (number) => findPendingActivity(options.getStore(), number)?.activity,
    };
    this.#throttle = new MemoryThrottle({
      guard: options.memoryGuard,
      clock: options.leaderContext.clock,
      tasks: this.#tasks,
      getStore: options.getStore,
      retry: () => this.#proposeClaims(),
    });
    const { clock } = options.leaderContext;
    this.#rateHost = {
      clock,
      getStore: options.getStore,
      nowMs: () => Math.max(clock.wallMs(), options.getLogTimeMs()),
      onToken: () => this.#onDue(),
    };
    this.#readBudget = new TurnBudget(clock, () => {
      this.reconcile();
      if (!this.#isStopped) options.onDue?.();
    });
    this.#sortBudget = new TurnBudget(clock, () => this.#resumeSorting());
    this.workers = new WorkerDispatcher(options, {
      onWorkersChanged: () => this.#takeBackFromWorkers(),
      keyOf: (number) => this.#tasks.get(number)?.key ?? this.#tasks.get(number)?.bucket,
      confirmToken: (activity) => this.#confirmToken(activity),
      giveWayToOlder: (pending) => this.#giveWayToOlder(pending),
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
    const store = this.#options.getStore();
    const hasNewCode = this.#followCode() || store.semanticsLevel !== this.#semanticsLevel;
    this.#semanticsLevel = store.semanticsLevel;
    const changedNumbers = store.activities.takeChanges();
    const unread = this.#unread!;
    if (!changedNumbers && !hasNewCode && unread.isEmpty && store.servedHash === this.#servedHash)
      return;
    const claimed: PendingActivity[] = [];
    for (const number of changedNumbers ?? []) this.#follow(number, claimed);
    // The outcome of a worker's attempt, or the loss of its worker, may come at any time.
    for (const numbers of hasNewCode ? store.activities.byWorker.values() : [])
      for (const number of numbers) this.#read(number, claimed);
    while (!unread.isEmpty && this.#readBudget.take(1) > 0) this.#read(unread.take(), claimed);
    for (const pending of claimed) this.start(pending);
    this.#proposeClaims();
  }

  /** Updates the task of an activity. Adds a new one with this leader's claim to `claimed`. */
  #follow(number: number, claimed: PendingActivity[]): void {
    const store = this.#options.getStore();
    const [pending, known] = [findPendingActivity(store, number), this.#tasks.get(number)];
    if (known && hasEnded(known, pending?.activity)) this.#transition(known, 'end');
    if (pending === undefined) return;
    const task = this.#taskOf(pending);
    if (pending.activity.claim?.worker !== undefined) this.#followWorker(task, pending);
    else if (task === known) return;
    else if (this.#isClaimed(pending)) claimed.push(pending);
    else this.#delayUntil(task, pending.activity.notBeforeMs);
    task.lane.expireReservations(store.lastNumber);
  }

  /** Like `#follow`, unless the activity is in a current lane already. */
  #read(number: number | undefined, claimed: PendingActivity[]): void {
    if (number !== undefined && this.#tasks.get(number)?.lane.isRetired !== false)
      this.#follow(number, claimed);
  }

  /** Returns for how many of `count` tasks a lane may compute a key or change the queue now. */
  #sortable(lane: Lane<Task>, count = 1): number {
    const granted = this.#sortBudget.take(count);
    if (granted > 0) this.#lastSorted = lane;
    return granted;
  }

  /** The lane that has used up the budget goes last, so that its backlog delays no other lane. */
  #resumeSorting(): void {
    const last = [...this.#lanes].find(([, lane]) => lane === this.#lastSorted);
    if (last !== undefined && this.#lanes.delete(last[0])) this.#lanes.set(last[0], last[1]);
    if (this.#options.hasCode()) this.#onDue();
    // This makes `reconcile` go on once the server has the code again.
    else this.#semanticsLevel = undefined;
  }

  #onDue(): void {
    if (this.#isStopped) return;
    this.#proposeClaims();
    this.#options.onDue?.();
  }

  /** Takes a transition of `attemptStates`. Returns false if the task's state ignores the event. */
  #transition(task: Task, event: AttemptEvent): boolean {
    const { on, isRemote, isWaiting } = attemptStates[task.state];
    const target = on[event];
    if (target === undefined) return false;
    task.state = target;
    task.onExit?.();
    task.onExit = undefined;
    if (isRemote && !attemptStates[target].isRemote) this.workers.remove(task.number);
    if (isWaiting && !attemptStates[target].isWaiting) {
      this.#waits.remove(task.wait!);
      task.wait = undefined;
    }
    if (!isWaiting && attemptStates[target].isWaiting)
      task.wait = this.#waits.add(task.number, this.#options.clock.monotonicMs());
    if (target === 'ended') {
      this.#tasks.delete(task.number);
      task.lane.remove(task);
    } else task.lane.place(task, attemptStates[target].place);
    this.#placeInRate(task);
    return true;
  }

  /** An offer keeps its token reserved until a worker accepts it. */
  #placeInRate(task: Task): void {
    if (task.bucket === undefined) return;
    const isOnOffer =
      task.state === 'assigned' &&
      findPendingActivity(this.#options.getStore(), task.number)?.activity.claim?.isOffer;
    task.lane.rate!.place(task, isOnOffer ? 'token' : attemptStates[task.state].ratePlace);
  }

  #chargeOf({ lane, bucket }: Task): RateCharge {
    return {
      bucket: bucket!,
      keptMs: lane.rate!.policy.shareOf(this.#options.getStore()).windowMs,
    };
  }

  /** A key may have been paused during the wait for a worker. A lost attempt has used its token. */
  #confirmToken({ number, claim }: Activity): RateCharge | false | undefined {
    const task = this.#tasks.get(number);
    if (task === undefined) return claim?.rate && false;
    if (task.lane.rate === undefined) return undefined;
    const isReserved = task.bucket !== undefined && (task.state === 'unassigned' || claim?.isOffer);
    if (isReserved && task.lane.rate.hasTokenFor(task)) return this.#chargeOf(task);
    if (this.#transition(task, 'needsToken'))
      this.#options.clock.defer(() => this.#proposeClaims());
    return false;
  }

  /** Returns the task of an activity, in its current lane. A new one is `delayed`. */
  #taskOf(pending: PendingActivity): Task {
    const { number, source, input } = pending.activity;
    let task = this.#tasks.get(number);
    if (task === undefined) {
      const [rank, lane] = [rankOf(pending.activity), this.#laneOf(pending)];
      task = { number, rank, state: 'delayed', lane, key: undefined, source, input };
      lane.add(task);
      this.#tasks.set(number, task);
    } else if (task.lane.isRetired || isAdapted(task, pending)) this.#changeLane(task, pending);
    return task;
  }

  #delayUntil(task: Task, notBeforeMs = 0): void {
    const { leaderContext, getLogTimeMs } = this.#options;
    const delayMs =
      notBeforeMs && notBeforeMs - Math.max(leaderContext.clock.wallMs(), getLogTimeMs());
    if (delayMs > 0) this.#delay(task, Math.min(delayMs, 2 ** 31 - 1));
    else this.#transition(task, 'due');
  }

  #delay(task: Task, delayMs: number): void {
    task.onExit = this.#options.leaderContext.clock.schedule(delayMs, () => {
      if (!this.#isStopped) this.#transition(task, 'due');
      this.#onDue();
    });
  }

  /** After a switch of the code, old and new work must share the new lanes. */
  #followCode(): boolean {
    const code = this.#options.getCode?.();
    if (code === this.#code && this.#unread !== undefined) return false;
    const [store, active] = [this.#options.getStore(), this.#activeTasks];
    this.#code = code;
    for (const lane of this.#lanes.values()) lane.isRetired = true;
    this.#lanes.clear();
    this.#unread = new UnreadActivities(store, (pending) => this.#laneOf(pending));
    for (const task of active) {
      const pending = findPendingActivity(store, task.number);
      if (pending !== undefined) this.#changeLane(task, pending);
    }
    return true;
  }

  /** The tasks that have a slot. */
  get #activeTasks(): Task[] {
    return [...this.#lanes.values()].flatMap(({ active }) => [...active]);
  }

  #changeLane(task: Task, pending: PendingActivity): void {
    const { source, input } = pending.activity;
    task.lane.remove(task);
    Object.assign(task, { lane: this.#laneOf(pending), source, input });
    task.lane.add(task);
    if (!this.#transition(task, 'laneChanged'))
      task.lane.place(task, attemptStates[task.state].place);
  }

  /** Computes the missing keys of a lane. It pauses after a timeout, and for a migration. */
  #computeKeys(lane: Lane<Task>): void {
    if (lane.unkeyed.size === 0 || this.#keyPauses.has(lane)) return;
    const { interrupter, clock } = this.#options;
    const [unkeyed, length] = [lane.unkeyed.values(), this.#sortable(lane, lane.unkeyed.size)];
    if (length === 0) return;
    const slice = Array.from({ length }, () => unkeyed.next().value!);
    const tasks = this.#awaitsMigration(slice) ? [] : slice;
    const limitMs = this.#code?.stepTimeoutMs ?? limits.stepTimeoutMs;
    const keys = lane.keyFunction && keysOf(lane.keyFunction, tasks, interrupter, limitMs);
    const buckets = lane.rate?.policy.bucketsOf(tasks.slice(0, keys?.length), interrupter);
    for (const index of (buckets ?? keys!).keys()) {
      const [task, key, bucket] = [tasks[index]!, keys?.[index], buckets?.[index]];
      lane.setKey(task, bucket instanceof Error ? bucket : key);
      if (typeof bucket === 'string' && !(key instanceof Error)) task.bucket = bucket;
      this.#placeInRate(task);
    }
    if (!lane.unkeyed.has(slice.at(-1)!)) return;
    const resume = (): void => {
      this.#keyPauses.delete(lane);
      this.#proposeClaims();
    };
    this.#keyPauses.set(lane, clock.schedule(keyPauseMs, resume));
  }

  /** Whether a deploy has yet to convert an input of `tasks`, or to rename a running activity. */
  #awaitsMigration(tasks: readonly Task[]): boolean {
    const store = this.#options.getStore();
    if (store.upgradedFrom === 0) return false;
    if ([...this.#lanes.values()].some((it) => !it.hasLogic && it.active.size > 0)) return true;
    return tasks.some(({ number }) => {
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
    const rate = lane.rate?.policy.options;
    if (rate?.key) keyOf(rate.key, invoked.activity);
    // A step may be discarded or applied late, so only a claim of its own can charge a token.
    if (rate !== undefined) return false;
    if (term !== leaderContext.term || key instanceof Error || this.#throttle.isActive)
      return false;
    if (this.#options.isDraining() || this.workers.isReclaiming || this.#needsWorker(invoked))
      return false;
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

  /** Whether a worker should get a waiting task. The leader keeps those that it has claimed. */
  #isForWorker({ key }: Task, pending: PendingActivity): boolean {
    return !this.#isClaimed(pending) && !(key instanceof Error) && this.#needsWorker(pending);
  }

  #leaveToWorkers(task: Task, pending: PendingActivity): void {
    this.#transition(task, 'turnOnWorker');
    this.workers.add(pending);
  }

  #followWorker(task: Task, pending: PendingActivity): void {
    const { token, worker } = pending.activity.claim!;
    if (task.state === 'running' && worker === this.#serverWorker?.heartbeat.worker) {
      // The end of the leadership would drop an outcome that waits in the batch.
      this.#outcomes.flush();
      this.#serverWorker!.adopt(task.run!);
      task.onExit = undefined;
      this.#transition(task, 'passedOn');
    }
    this.#transition(task, 'workerClaimed');
    if (task.assignment?.token !== token)
      task.assignment = { token, startMs: this.#options.clock.monotonicMs() };
    this.workers.add(pending);
  }

  /** While a task has waited for a worker, an older one may have returned to the lane's queue. */
  #giveWayToOlder(pending: PendingActivity): PendingActivity {
    const [task, store] = [this.#tasks.get(pending.activity.number), this.#options.getStore()];
    if (task?.state !== 'unassigned' || task.lane.rate || this.#throttle.isActive) return pending;
    const older = task.lane.waiting.firstBefore(task.key, task.rank);
    const next = older && findPendingActivity(store, older.number);
    if (!next || !store.isServed(next.instance.address) || !this.#isForWorker(older, next))
      return pending;
    this.#leaveToWorkers(older, next);
    this.#transition(task, 'turnLost');
    return next;
  }

  /** Queues the activities again that have waited in vain for a worker. */
  #takeBackFromWorkers(): void {
    if (!this.#options.hasCode()) return;
    for (const task of this.#activeTasks) {
      if (task.state !== 'unassigned') continue;
      const pending = findPendingActivity(this.#options.getStore(), task.number);
      if (pending && !this.#needsWorker(pending)) this.#transition(task, 'turnLost');
    }
    this.#proposeClaims();
  }

  /** Counts and logs a worker's attempt like one of this server. Call it before the outcome. */
  onOutcome(outcome: SettleCommand): void {
    const { getStore, onAttemptEnded, clock } = this.#options;
    const { state, assignment } = this.#tasks.get(outcome.number) ?? {};
    const pending = state === 'assigned' && findClaimedActivity(getStore(), outcome);
    if (!pending || assignment!.isReported) return;
    // A former leader counts and logs its attempts itself.
    if (pending.activity.claim!.isServer) return;
    assignment!.isReported = true;
    const { retryInMs, error = outcome.lastError } = outcome;
    const thrown: unknown = Object(error).$error ?? error;
    onAttemptEnded({
      address: pending.instance.address,
      activity: pending.activity.source,
      attempt: pending.activity.attempt ?? 1,
      durationMs: clock.monotonicMs() - assignment!.startMs,
      failure:
        error === undefined
          ? undefined
          : { thrown, message: describeThrown(thrown).message, retryInMs },
    });
  }

  /**
   * Passes the running promises to `worker`, if there is one. Call it until it returns true, after
   * which a transfer of leadership interrupts none. The runner claims nothing until `resume`.
   */
  drain(worker: ServerWorker | undefined): boolean {
    const [{ leaderContext }, commands] = [this.#options, this.#drainCommands];
    this.#isPaused = true;
    if (commands.pendingCount > 0) return false;
    this.#serverWorker ??= worker;
    const assignments = worker === undefined ? [] : this.#assignmentsTo(worker);
    // A step in the log may still start an attempt. Even an empty command is a barrier behind it.
    const needsBarrier =
      !commands.isApplied && [...this.#lanes.values()].some((lane) => lane.hasReservations);
    if (assignments.length > 0) leaderContext.propose(worker!.heartbeat);
    else if (!needsBarrier) return !this.isBusy && !this.#unusedClaims.isBusy;
    do {
      const batch = assignments.splice(0, workerLimits.assignmentsMax);
      commands.pendingCount++;
      leaderContext.propose({ kind: 'assign', assignments: batch }, (isApplied) => {
        commands.pendingCount--;
        commands.isApplied ||= isApplied;
      });
    } while (assignments.length > 0);
    return false;
  }

  /** Claims activities again after a failed transfer. The worker keeps the attempts that it has. */
  resume(): void {
    this.#isPaused = false;
    this.#drainCommands.isApplied = false;
    if (this.#options.hasCode()) this.#proposeClaims();
  }

  #assignmentsTo({ heartbeat: { worker, leaseMs } }: ServerWorker): Assignment[] {
    const store = this.#options.getStore();
    return [...this.#lanes.values()]
      .flatMap(({ isPromise, active }) => (isPromise ? [...active] : []))
      .filter(
        ({ state, run }) => state === 'running' && store.isServed(run!.invoked.instance.address),
      )
      .map(({ number, run }) => ({
        number,
        replaces: run!.token,
        worker,
        leaseMs,
        isServer: true,
      }));
  }

  /** Whether this server runs an attempt that will end by itself. */
  get isBusy(): boolean {
    return [...this.#lanes.values()].some(
      ({ isPromise, active }) =>
        isPromise && [...active].some(({ state }) => !attemptStates[state].isRemote),
    );
  }

  #isClaimed({ activity }: PendingActivity): boolean {
    const { claim } = activity;
    return claim?.term === this.#options.leaderContext.term && claim.worker === undefined;
  }

  /** Starts an activity once this leader's claim on it has been applied, and it has a slot. */
  start(pending: PendingActivity): void {
    if (this.#isStopped) return;
    const [task, { activity }] = [this.#taskOf(pending), pending];
    this.#computeKeys(task.lane);
    // A claim has no token if it is older than the rate limit, or if its proposal seemed lost.
    const lacksToken =
      task.bucket !== undefined && (task.state !== 'claiming' || !activity.claim!.rate);
    if (!lacksToken && !task.lane.admits(task)) {
      this.#transition(task, 'due');
      if (this.#unusedClaims.canUndoAttempts) this.#unusedClaims.add(activity);
    } else if (!lacksToken && !isClaimOutdated(this.#options.getStore(), pending)) {
      if (this.#transition(task, 'claimed')) this.#run(task, pending);
    } else if (this.#transition(task, 'claimOutdated')) {
      this.#unusedClaims.add(activity);
      this.#delay(task, backoffMs('proposal'));
    }
  }

  #run(task: Task, pending: PendingActivity): void {
    const refusal = task.key instanceof Error ? task.key : undefined;
    const run = new ActivityRun(this.#options, pending, this.#logicOf(pending), refusal);
    task.run = run;
    task.onExit = () => {
      const { instance, activity } = run.invoked;
      if (this.#isStopped) run.stop('ACTIVITY_REASSIGNED', 'this server lost leadership');
      else run.stop(abortCodeOf(this.#options.getStore(), instance.address, activity));
    };
    for (const event of task.inbox?.splice(0) ?? []) run.send(event);
  }

  /** Passes an event to an activity, at most once. Call `reconcile` first. */
  send(activityNumber: number, event: EventObject): void {
    // Its claim would be a change, so an unread activity has none of this leader.
    if (this.#unread?.isEmpty === false && this.#options.hasCode()) this.#read(activityNumber, []);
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

  /** The activity that has been due for longest under this leader, wherever it waits. */
  get longestWait(): LongestWait | undefined {
    const own = this.#isStopped ? undefined : this.#waits.oldest;
    const remote = this.workers.longestWait;
    if (own === undefined) return remote;
    const ms = this.#options.clock.monotonicMs() - own.sinceMs;
    return remote !== undefined && remote.ms > ms ? remote : { number: own.number, ms };
  }

  /** Aborts all running activities. Called when this server loses leadership. */
  stop(): void {
    this.#isStopped = true;
    this.#outcomes.clear();
    this.#unusedClaims.stop();
    this.workers.stop();
    this.#options.getStore().activities.stopTracking();
    // The lanes are dropped as a whole, which is faster than a transition for each task.
    for (const task of this.#activeTasks) abandon(task);
    for (const cancel of this.#keyPauses.values()) cancel();
    this.#cancelClaimPause?.();
    this.#unread = undefined;
    this.#lanes.clear();
    const tasks = this.#tasks.values();
    const abandonSlice = (): void => {
      while (budget.take(1) > 0) {
        const task = tasks.next().value;
        if (task === undefined) return this.#tasks.clear();
        abandon(task);
      }
    };
    const budget = new TurnBudget(this.#options.clock, abandonSlice);
    abandonSlice();
  }

  #logicOf({ instance, activity }: InvokedActivity): AnyActorLogic | undefined {
    return this.#options.logicOf(parseAddress(instance.address).machine, activity.source);
  }

  #laneOf(pending: InvokedActivity): Lane<Task> {
    const logic = this.#logicOf(pending);
    const definition = activityDefinitionOf(logic);
    const { machine } = parseAddress(pending.instance.address);
    const policy = definition?.rate && this.#options.ratePolicyOf?.(logic!);
    const isShared = definition?.concurrency !== undefined || policy !== undefined;
    const key = isShared ? logic! : `${machine}/${pending.activity.source}`;
    const lane =
      this.#lanes.get(key) ?? new Lane<Task>(logic, policy && { policy, host: this.#rateHost });
    this.#lanes.set(key, lane);
    return lane;
  }

  /** Iterates over the tasks that have a token or need none, and throttles the others. */
  *#withinRate(lane: Lane<Task>): Generator<Task> {
    let next: Task | undefined;
    do {
      for (const task of lane.waiting.values()) {
        if (!this.#needsToken(task)) yield task;
        else if (this.#sortable(lane) > 0) this.#transition(task, 'needsToken');
        else return;
      }
      next = lane.rate!.next;
    } while (next !== undefined && this.#sortable(lane) > 0 && this.#makeEligible(next));
  }

  /** While memory is short, its throttle chooses among the tasks that it prefers and the oldest. */
  *#withinRateAndMemory(lane: Lane<Task>): Generator<Task> {
    const { waiting, rate, hasRoom } = lane;
    let eligibleCount = 0;
    for (const task of waiting.values()) {
      if (!this.#needsToken(task)) eligibleCount++;
      else if (this.#sortable(lane) > 0) this.#transition(task, 'needsToken');
      else return;
    }
    while (eligibleCount < claimsPerCommandMax && this.#makeEligible(rate!.next)) eligibleCount++;
    if (!hasRoom || eligibleCount === 0) return;
    for (const task of this.#throttle.preferredTasks(waiting))
      if (task.lane.rate === rate && rate!.hasTokenFor(task)) this.#makeEligible(task);
    for (const task of this.#throttle.startable(waiting)) {
      yield task;
      // The throttle sets memory aside for each task that it admits, so each must have a token.
      for (const other of waiting.values())
        if (this.#needsToken(other)) this.#transition(other, 'needsToken');
    }
  }

  /** Whether a task in the queue of its lane must be throttled. */
  #needsToken(task: Task): boolean {
    if (task.bucket === undefined) return false;
    return task.state !== 'eligible' || !task.lane.rate!.hasTokenFor(task);
  }

  #makeEligible(task: Task | undefined): boolean {
    return task !== undefined && this.#transition(task, 'tokenFree');
  }

  #startable(lane: Lane<Task>): Iterable<Task> | undefined {
    const { waiting, isPromise, rate } = lane;
    if (rate !== undefined) {
      if (!lane.isComplete) return undefined;
      // Even a full lane gets an eligible task, whose wait raises the alert if attempts hang.
      return this.#throttle.isActive ? this.#withinRateAndMemory(lane) : this.#withinRate(lane);
    }
    if (!waiting.hasReady || !lane.hasRoom) return undefined;
    return isPromise ? this.#throttle.startable(waiting) : waiting.values();
  }

  /** Proposes claims for waiting activities in batches, with one command in flight at a time. */
  #proposeClaims(): void {
    if (this.#isClaiming || this.#isStopped || this.workers.isReclaiming) return;
    const { getStore, leaderContext, isDraining } = this.#options;
    const store = getStore();
    if (store.servedHash !== this.#servedHash) {
      for (const task of this.#tasks.values()) this.#transition(task, 'shardsChanged');
      for (const { rate } of this.#lanes.values()) rate?.updateAll();
    }
    this.#servedHash = store.servedHash;
    const tasks: Task[] = [];
    for (const lane of this.#lanes.values()) {
      const { active } = lane;
      this.#computeKeys(lane);
      const startable = this.#startable(lane);
      if (startable === undefined) continue;
      const activeMax = active.size + claimsPerCommandMax;
      for (const task of startable) {
        if (active.size >= activeMax || !lane.hasRoom) break;
        const pending = findPendingActivity(store, task.number);
        if (pending === undefined) this.#transition(task, 'end');
        else if (!store.isServed(pending.instance.address)) {
          if (this.#sortable(lane) === 0) break;
          this.#transition(task, 'shardClosed');
        } else if (this.#isForWorker(task, pending)) this.#leaveToWorkers(task, pending);
        else if (isDraining()) break;
        else {
          this.#transition(task, 'turnOnLeader');
          if (this.#isClaimed(pending) && !this.#unusedClaims.has(pending.activity))
            this.start(pending);
          else tasks.push(task);
        }
      }
    }
    if (tasks.length === 0) return;
    this.#isClaiming = true;
    this.#unusedClaims.flush();
    const numbers = tasks.map(({ number }) => number);
    const charges = tasks
      .filter((it) => it.bucket)
      .map((it) => [it.number, this.#chargeOf(it)] as const);
    const rates = charges.length > 0 && { rates: Object.fromEntries(charges) };
    const transfer = leaderContext.isTransferred === true && ({ isTransferred: true } as const);
    const next = (): void => {
      this.#isClaiming = false;
      this.#proposeClaims();
    };
    leaderContext.propose({ kind: 'claim', numbers, ...rates, ...transfer }, () => {
      // The proposal may be lost. An entry also skips moving shards, and stops at its budget.
      const lost = tasks.filter((task) => this.#transition(task, 'claimLost'));
      // All claims pause, so that no younger task passes these.
      if (lost.length < tasks.length) next();
      else this.#cancelClaimPause = scheduleRetry(leaderContext.clock, 'proposal', next);
    });
  }
}

/** Ends the run or the timer of a task whose leader has stepped down. */
function abandon(task: Task): void {
  task.state = 'ended';
  task.onExit?.();
  task.onExit = undefined;
  task.lane.rate?.abandon(task);
}

/** Whether the log has ended an attempt. Its activity may remain, and need another. */
function hasEnded({ state, run }: Task, activity: Activity | undefined): boolean {
  if (activity === undefined) return true;
  if (state === 'running') return run!.token !== activity.claim?.token;
  return attemptStates[state].isRemote === true && activity.claim?.worker === undefined;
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
