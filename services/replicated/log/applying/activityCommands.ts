/** Applies the claims and outcomes of activities, and the events that side effects send. */
import { type AppliedEntry, CannotApply } from '../../../../actors/applying/stateMachine.js';
import { asError } from '../../../../actors/raftError.js';
import { invariant } from '../../../../machines/basics/invariant.js';
import type { Packed } from '../../model/packing/pack.js';
import { parseState } from '../../model/packing/packedState.js';
import {
  type Activity,
  type Checkpoint,
  checkpointOf,
  isCount,
} from '../../model/state/instance.js';
import { messageLimits } from '../../model/state/outbox.js';
import { copyWith } from '../../model/state/patchedText.js';
import { activityDelivery, type Delivery, madeBy } from '../../model/stepResult.js';
import type {
  ClaimCommand,
  LogicReport,
  ProgressReport,
  RelayCommand,
  ReportCommand,
  SettleCommand,
} from '../../model/systemCommand.js';
import type { AssignCommand, BeginCommand } from '../../model/workerProtocol.js';
import { seedOf } from '../../sandbox/stepContext.js';
import { ActivityInDoubt, noActor, unstorableResult } from '../../step/failure.js';
import {
  assignActivity,
  beginAttempt,
  claimActivities,
  findClaimedActivity,
  isAccepted,
  type PendingActivity,
  replaceActivity,
  resetInterruptions,
  scheduleRetry,
  withCheckpoint,
  withClaim,
} from './activityClaims.js';
import { holdDelivery } from './inbox.js';
import type { CoreParts } from './timers.js';

/** No actor receives it, so its step leaves the state as it is. */
const checkpointDelivery: Delivery = {
  event: { type: 'xstate.replicated.checkpoint' },
  to: noActor,
};

export class ActivityCommands {
  protected readonly parts: CoreParts;
  protected readonly withClaim: typeof withClaim = withClaim;
  protected readonly isAttempt: typeof isAccepted = isAccepted;

  constructor(parts: CoreParts) {
    this.parts = parts;
  }

  claim(command: ClaimCommand, entry: AppliedEntry): void {
    const { store, observer } = this.parts.context;
    for (const number of command.numbers) this.#adaptOwnerOf(number);
    for (const pending of claimActivities(store, command, entry, this.withClaim, this.isAttempt))
      observer?.onClaim(pending);
  }

  assign({ assignments }: AssignCommand, entry: AppliedEntry): void {
    const { store } = this.parts.context;
    for (const assignment of assignments) {
      if (store.isOverBudget) break;
      this.#adaptOwnerOf(assignment.number);
      assignActivity(store, assignment, entry);
    }
  }

  /** Accepts offers within the entry's budget. The worker sends the others again. */
  begin({ claims }: BeginCommand, { at }: AppliedEntry): { readonly begun: readonly number[] } {
    const { store } = this.parts.context;
    const begun: number[] = [];
    for (const claim of claims) {
      if (store.isOverBudget) break;
      this.#adaptOwnerOf(claim.number);
      const pending = findClaimedActivity(store, claim);
      if (pending !== undefined && beginAttempt(store, pending, at)) begun.push(claim.number);
    }
    return { begun };
  }

  markStable(claim: Pick<SettleCommand, 'number' | 'token'>): void {
    const { store } = this.parts.context;
    const pending = findClaimedActivity(store, claim);
    if (pending !== undefined) resetInterruptions(store, pending);
  }

  /**
   * Applies an activity's outcome, unless it was cancelled or a later leader has claimed it. Under
   * backpressure nothing changes, and the leader proposes the outcome again.
   */
  settle(outcome: SettleCommand): void {
    const { context } = this.parts;
    const { number, pauseMs } = outcome;
    this.#adaptOwnerOf(number);
    this.fireOwnTimers(context.store.activities.get(number));
    const pending = findClaimedActivity(context.store, outcome);
    if (pending === undefined) return;
    invariant(pending.activity.claim?.token === outcome.token, 'OnlyLatestClaimSettles');
    const { rate } = pending.activity.claim!;
    this.#applyOutcome(pending, outcome);
    // An outcome that must wait would otherwise prolong the pause with each proposal.
    if (rate && isCount(pauseMs) && findClaimedActivity(context.store, outcome) === undefined)
      context.store.rates.pause(rate.bucket, context.logTimeMs + pauseMs);
  }

  #applyOutcome(pending: PendingActivity, outcome: SettleCommand): void {
    const { context, steps } = this.parts;
    const { number, unstorable, doubt } = outcome;
    if (outcome.retryInMs !== undefined)
      return this.retryAt(context.logTimeMs + outcome.retryInMs, pending, outcome);
    const { instance, activity } = pending;
    const activities = instance.activities.filter((other) => other !== activity);
    const delivery =
      outcome.error === undefined
        ? activityDelivery(activity, 'done', outcome.output)
        : activityDelivery(activity, 'error', outcome.error);
    let error: Error | undefined;
    if (typeof unstorable === 'string') error = unstorableResult(unstorable);
    else if (typeof doubt === 'string') error = new ActivityInDoubt(activity, doubt);
    const source = {
      number,
      activity: this.toRerun(activity, outcome),
      cause: 'activity',
      error,
    } as const;
    steps.setCause(activity.trace);
    steps.applyInternalEvent(
      copyWith(instance, { activities }),
      madeBy(activity.claim!.release, delivery),
      source,
    );
  }

  /** Returns what `retry` runs again if the activity's error fails the instance. */
  protected toRerun(activity: Activity, { doubt, error }: SettleCommand): Activity {
    const { outcome } = Object(Object(error).$error ?? error) as { readonly outcome?: unknown };
    const isInDoubt = doubt !== undefined || outcome === 'unknown';
    if (isInDoubt) return { ...activity, hasFailedInDoubt: true };
    return { ...activity, attemptsWithoutEffect: activity.attempt ?? 1 };
  }

  /** Applies outcomes within the entry's budget. The leader proposes the others again. */
  settleAll(outcomes: readonly SettleCommand[]): void {
    for (const outcome of outcomes) {
      if (this.parts.context.store.isOverBudget) return;
      try {
        this.settle(outcome);
      } catch (thrown) {
        if (!this.parts.steps.mustWait(thrown)) throw thrown;
      }
    }
  }

  /**
   * Applies what a running activity has sent, in order. Stops if the activity ends. Returns the
   * number of the attempt's reports so far, if it has applied any.
   */
  report(command: ReportCommand): { readonly reports?: number } {
    const { store } = this.parts.context;
    let reports = command.after;
    this.#adaptOwnerOf(command.number);
    this.fireOwnTimers(store.activities.get(command.number));
    for (const report of command.reports) {
      const pending = findClaimedActivity(store, command);
      if (pending === undefined || (pending.activity.claim!.reports ?? 0) !== reports) break;
      if (store.isOverBudget) break;
      this.parts.steps.setCause(pending.activity.trace);
      const isApplied =
        report.kind === 'progress'
          ? this.applyProgress(pending, report, reports + 1)
          : this.applyReport(pending, report, reports + 1);
      if (!isApplied) break;
      reports++;
    }
    return reports > command.after ? { reports } : {};
  }

  protected applyReport(
    pending: PendingActivity,
    { kind, value }: LogicReport,
    reports: number,
  ): boolean {
    const { context, steps } = this.parts;
    const claim = { ...pending.activity.claim!, reports };
    const counted = replaceActivity(context.store, pending, { ...pending.activity, claim });
    const { instance, activity } = counted;
    const source = { number: instance.version, actor: activity.actor, cause: 'activity' } as const;
    const delivery =
      kind === 'delivery'
        ? (value as unknown as Delivery)
        : activityDelivery(activity, kind, value);
    if (steps.applyInternalEvent(instance, madeBy(claim.release, delivery), source)) return true;
    // Take the count back, so that the leader proposes this report again.
    replaceActivity(context.store, counted, pending.activity);
    return false;
  }

  /**
   * The step of the event starts from the instance with the new checkpoint. So it stores both or
   * neither, and the limit on memory sees both. If the machine throws, `retry` delivers the event.
   */
  protected applyProgress(
    pending: PendingActivity,
    { event, checkpoint }: ProgressReport,
    reports: number,
  ): boolean {
    const { steps, writer } = this.parts;
    const { instance, activity: before } = pending;
    const claim = { ...before.claim!, reports };
    const source = { number: instance.version, cause: 'activity', sender: before.source } as const;
    const seed = seedOf(-instance.version, instance.address) >>> 0;
    try {
      const saved = checkpoint === undefined ? undefined : this.#convert(pending, checkpoint, seed);
      const activity = saved ? withCheckpoint({ ...before, claim }, saved) : { ...before, claim };
      const activities = instance.activities.map((other) => (other === before ? activity : other));
      const next = copyWith(instance, { activities });
      if (event !== undefined) {
        const delivery = madeBy(claim.release, activityDelivery(activity, 'event', event));
        return steps.applyInternalEvent(next, delivery, source);
      }
      // The leader decides in a step whether the memory has room.
      if (saved && saved.length > (before.checkpoint?.length ?? 0))
        steps.draft(next, checkpointDelivery, seed);
      writer.update(next);
      return true;
    } catch (thrown) {
      if (thrown instanceof CannotApply) throw thrown;
      // The report waits, or the instance fails and keeps its previous checkpoint.
      steps.applyInternalEvent(instance, checkpointDelivery, { ...source, error: asError(thrown) });
      return false;
    }
  }

  /** Converts the checkpoint of an attempt that has outlived its version. */
  #convert({ instance, activity }: PendingActivity, value: Packed, seed: number): Checkpoint {
    if (activity.claim!.release === undefined) return checkpointOf(value);
    const { context, steps } = this.parts;
    const [{ address }, { event }, { lastNumber }] = [instance, checkpointDelivery, context.store];
    return steps.run({ address, event, seed, base: undefined, lastNumber }, () =>
      context.code.convertCheckpoint(instance, activity, value, seed),
    );
  }

  /** Applies an event that a plain function action sent, if this group still runs the instance. */
  relay({ address, delivery: sent, release: machinesVersion }: RelayCommand, index: number): void {
    const delivery = madeBy(machinesVersion, sent);
    const { context, upgrader, outgoing, steps } = this.parts;
    const { store, logTimeMs } = context;
    upgrader.adapt(address);
    this.fireOwnTimers(address);
    const instance = store.isServed(address) ? store.get(address) : undefined;
    if (instance === undefined || parseState(instance.text).status !== 'active') return;
    if (instance.pause) return holdDelivery(store, instance, delivery, logTimeMs);
    // The event is proposed only once, so it cannot wait for the outbox as long as others do.
    outgoing.withOutboxLimit(messageLimits.outboxLengthForRepliesMax, () =>
      steps.applyInternalEvent(instance, delivery, { number: index, cause: 'action' }),
    );
  }

  protected retryAt(notBeforeMs: number, pending: PendingActivity, outcome: SettleCommand): void {
    const { lastError: error = { name: 'Error', message: 'unknown' } } = outcome;
    scheduleRetry(this.parts.context.store, pending, notBeforeMs, error);
    const { source: activity, attempt = 1 } = pending.activity;
    this.parts.writer.record(pending.instance.address, 'attempt', { activity, attempt, error });
  }

  /** An outcome may free the memory for which a timer waits, so it overtakes such a timer. */
  protected fireOwnTimers(address: string | undefined): void {
    const { context, timers, steps } = this.parts;
    const { store, logTimeMs } = context;
    if (address === undefined || !store.hasDueTimer(logTimeMs) || !store.isServed(address)) return;
    try {
      timers.fireBeforeEvent(address);
    } catch (thrown) {
      if (!steps.mustWait(thrown)) throw thrown;
    }
  }

  #adaptOwnerOf(activityNumber: number): void {
    this.parts.upgrader.adapt(this.parts.context.store.activities.get(activityNumber));
  }
}
