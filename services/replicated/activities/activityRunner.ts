/**
 * Runs activities on the leader. The runner proposes a claim for each pending activity, and starts
 * the activity once the claim is applied. It then proposes the activity's outcome, and retries
 * until the outcome is applied or leadership is lost.
 */
import type { EventObject } from 'xstate';
import type { Office } from '../../../actors/applying/leaderContext.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { type Packed, pack, unpack } from '../packing/pack.js';
import { packError } from '../packing/packedState.js';
import { limits } from '../sandbox/limits.js';
import type { Activity, Instance } from '../state/instance.js';
import type { ActivityIndex, InstanceStore } from '../state/instanceStore.js';
import type { ActivityCall, ActivityWork } from './activity.js';
import type { SettleCommand, SystemCommand } from './systemCommand.js';

/**
 * An activity that this server may run, because its command to claim the activity has been applied.
 */
export interface ClaimedActivity {
  readonly number: number;
  readonly token: number;
  readonly input: unknown;
  /** The activity's function. Undefined if this version of the machine lacks the activity. */
  readonly work: ActivityWork | undefined;
  /** A description of the activity and its instance, for use in error messages. */
  readonly title: string;
}

/** Runs an activity and calls `done` once, asynchronously. `clock` is the server's clock. */
export type ActivityExecutor = (
  work: ActivityWork,
  call: ActivityCall,
  done: (outcome: ActivityOutcome) => void,
  clock: Clock,
) => void;

export type ActivityOutcome = { readonly output: unknown } | { readonly error: unknown };

const retryDelayMs = 100;

interface RunningActivity {
  readonly abort: AbortController;
  isDone: boolean;
}

export class ActivityRunner {
  readonly #leaderContext: Office<SystemCommand>;
  readonly #executor: ActivityExecutor;
  readonly #getIndex: () => ActivityIndex;
  readonly #runningActivities = new Map<number, RunningActivity>();
  /** The numbers of the activities whose claims have been proposed but not applied yet. */
  readonly #claimsInFlight = new Set<number>();
  #seenRevision = -1;
  #cancelRetry: Cancel | undefined;
  #isStopped = false;

  constructor(
    leaderContext: Office<SystemCommand>,
    getIndex: () => ActivityIndex,
    executor: ActivityExecutor = promiseExecutor,
  ) {
    this.#leaderContext = leaderContext;
    this.#getIndex = getIndex;
    this.#executor = executor;
    this.reconcile();
  }

  /**
   * Aborts the running activities that have been cancelled, and proposes claims for new activities.
   * Called after each applied log entry.
   */
  reconcile(): void {
    const { revision } = this.#getIndex();
    if (revision === this.#seenRevision || this.#isStopped) return;
    this.#seenRevision = revision;
    for (const [activityNumber, { abort, isDone }] of this.#runningActivities) {
      if (this.#getIndex().get(activityNumber) !== undefined) continue;
      this.#runningActivities.delete(activityNumber);
      if (!isDone)
        this.#leaderContext.clock.defer(() => abort.abort(new Error('the activity was cancelled')));
    }
    this.#proposeClaims();
  }

  /** Starts an activity whose claim was applied in this term. */
  start({ number: activityNumber, token, input, work, title }: ClaimedActivity): void {
    this.#claimsInFlight.delete(activityNumber);
    if (this.#runningActivities.has(activityNumber) || this.#isStopped) return;
    const running: RunningActivity = { abort: new AbortController(), isDone: false };
    this.#runningActivities.set(activityNumber, running);
    const settle = (outcome: ActivityOutcome) => {
      if (this.#runningActivities.get(activityNumber) !== running) return;
      running.isDone = true;
      this.#proposeOutcome({
        duty: 'settle',
        number: activityNumber,
        token,
        ...packOutcome(outcome, title),
      });
    };
    this.#leaderContext.clock.defer(() => {
      if (this.#runningActivities.get(activityNumber) !== running) return;
      if (work === undefined)
        return settle({ error: new Error(`${title} is not defined in this version`) });
      const call = { input, token, signal: running.abort.signal };
      this.#executor(work, call, settle, this.#leaderContext.clock);
    });
  }

  /** Aborts all running activities. Called when this server loses leadership. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelRetry?.();
    const reason = new Error('this server lost leadership');
    for (const { abort, isDone } of this.#runningActivities.values()) {
      if (!isDone) this.#leaderContext.clock.defer(() => abort.abort(reason));
    }
    this.#runningActivities.clear();
  }

  #proposeClaims(): void {
    const capacity =
      limits.activitiesAtOnceMax - this.#runningActivities.size - this.#claimsInFlight.size;
    if (capacity <= 0 || this.#isStopped) return;
    const activityNumbers: number[] = [];
    for (const activityNumber of this.#getIndex().numbers()) {
      if (activityNumbers.length === capacity) break;
      if (!this.#runningActivities.has(activityNumber) && !this.#claimsInFlight.has(activityNumber))
        activityNumbers.push(activityNumber);
    }
    if (activityNumbers.length === 0) return;
    for (const activityNumber of activityNumbers) this.#claimsInFlight.add(activityNumber);
    this.#leaderContext.propose({ duty: 'claim', numbers: activityNumbers }, () => {
      // The proposal has completed. If one of these activities has not started by now, it was
      // cancelled or the proposal was lost.
      for (const activityNumber of activityNumbers) this.#claimsInFlight.delete(activityNumber);
      this.#scheduleClaim();
    });
  }

  #scheduleClaim(): void {
    if (this.#isStopped) return;
    this.#cancelRetry ??= this.#leaderContext.clock.schedule(retryDelayMs, () => {
      this.#cancelRetry = undefined;
      this.#proposeClaims();
    });
  }

  #proposeOutcome(command: SettleCommand): void {
    this.#leaderContext.propose(command, (isApplied) => {
      if (isApplied || this.#isStopped) return;
      this.#leaderContext.clock.schedule(retryDelayMs, () => {
        if (this.#runningActivities.has(command.number)) this.#proposeOutcome(command);
      });
    });
  }
}

const promiseExecutor: ActivityExecutor = (work, call, done) => {
  // Call `work` inside a promise, so that a synchronous throw is reported like a rejection.
  new Promise((resolve) => resolve(work(call))).then(
    (output) => done({ output }),
    (error: unknown) => done({ error }),
  );
};

function packOutcome(outcome: ActivityOutcome, title: string): { output?: Packed; error?: Packed } {
  if ('error' in outcome) return { error: packError(outcome.error) };
  if (outcome.output === undefined) return {};
  try {
    const output = pack(outcome.output, `the output of ${title}`);
    const { length } = JSON.stringify(output);
    const { stateLengthMax } = limits;
    if (length <= stateLengthMax) return { output };
    const problem = `the output of ${title} has ${length} characters`;
    throw new Error(`${problem}: stateLengthMax is ${stateLengthMax}`);
  } catch (error) {
    return { error: packError(error) };
  }
}

export interface PendingActivity {
  readonly instance: Instance;
  readonly activity: Activity;
}

export function findPendingActivity(
  store: InstanceStore,
  activityNumber: number,
): PendingActivity | undefined {
  const address = store.activities.get(activityNumber);
  if (address === undefined) return undefined;
  const instance = store.get(address)!;
  return {
    instance,
    activity: instance.activities.find((other) => other.number === activityNumber)!,
  };
}

/**
 * Claims activities for `term` and returns them. Skips those that have ended or are already claimed
 * in that term.
 */
export function claimActivities(
  store: InstanceStore,
  activityNumbers: readonly number[],
  { term, token }: NonNullable<Activity['claim']>,
): readonly PendingActivity[] {
  return activityNumbers.flatMap((activityNumber) => {
    const pending = findPendingActivity(store, activityNumber);
    if (pending === undefined || pending.activity.claim?.term === term) return [];
    const activity = { ...pending.activity, claim: { term, token } };
    const { activities } = pending.instance;
    const instance = store.change({
      ...pending.instance,
      activities: activities.map((other) => (other === pending.activity ? activity : other)),
      lastNumber: store.lastNumber,
    });
    return [{ instance, activity }];
  });
}

export function outcomeEvent(id: string, { output, error }: SettleCommand): EventObject {
  const done = { type: `xstate.done.actor.${id}`, output: unpack(output, 'output'), actorId: id };
  const failed = { type: `xstate.error.actor.${id}`, error: unpack(error, 'error'), actorId: id };
  return error === undefined ? done : failed;
}
