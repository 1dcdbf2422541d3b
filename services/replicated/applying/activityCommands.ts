/** Applies the claims and outcomes of activities, and the events that side effects send. */
import type { AppliedEntry } from '../../../actors/applying/stateMachine.js';
import { invariant } from '../../../machines/invariant.js';
import {
  assignActivity,
  beginAttempt,
  claimActivities,
  findClaimedActivity,
  type PendingActivity,
  replaceActivity,
  resetInterruptions,
  scheduleRetry,
  withClaim,
} from '../activities/activityClaims.js';
import type {
  ClaimCommand,
  RelayCommand,
  ReportCommand,
  SettleCommand,
} from '../activities/systemCommand.js';
import type { AssignCommand, BeginCommand } from '../activities/workerProtocol.js';
import { holdDelivery } from '../admin/pausing.js';
import { unstorableResult } from '../failure.js';
import { parseState } from '../packing/packedState.js';
import { messageLimits } from '../state/outbox.js';
import { activityDelivery, type Delivery, madeBy } from '../stepResult.js';
import type { CoreParts } from './timers.js';

export class ActivityCommands {
  protected readonly parts: CoreParts;
  protected readonly withClaim: typeof withClaim = withClaim;

  constructor(parts: CoreParts) {
    this.parts = parts;
  }

  claim(command: ClaimCommand, entry: AppliedEntry): void {
    const { store, observer } = this.parts.context;
    for (const number of command.numbers) this.#adaptOwnerOf(number);
    for (const pending of claimActivities(store, command, entry, this.withClaim))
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
  begin({ claims }: BeginCommand): { readonly begun: readonly number[] } {
    const { store } = this.parts.context;
    const begun: number[] = [];
    for (const claim of claims) {
      if (store.isOverBudget) break;
      this.#adaptOwnerOf(claim.number);
      const pending = findClaimedActivity(store, claim);
      if (pending !== undefined && beginAttempt(store, pending)) begun.push(claim.number);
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
    const { context, steps } = this.parts;
    const { number, unstorable } = outcome;
    this.#adaptOwnerOf(number);
    const pending = findClaimedActivity(context.store, outcome);
    if (pending === undefined) return;
    invariant(pending.activity.claim?.token === outcome.token, 'OnlyLatestClaimSettles');
    if (outcome.retryInMs !== undefined)
      return this.retryAt(context.logTimeMs + outcome.retryInMs, pending, outcome);
    const { instance, activity } = pending;
    const activities = instance.activities.filter((other) => other !== activity);
    const delivery =
      outcome.error === undefined
        ? activityDelivery(activity, 'done', outcome.output)
        : activityDelivery(activity, 'error', outcome.error);
    const error = typeof unstorable === 'string' ? unstorableResult(unstorable) : undefined;
    const source = { number, activity, cause: 'activity', error } as const;
    steps.setCause(activity.trace);
    steps.applyInternalEvent(
      { ...instance, activities },
      madeBy(activity.claim!.release, delivery),
      source,
    );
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

  /** Applies the events that a running activity has sent, in order. Stops if the activity ends. */
  report(command: ReportCommand): void {
    const { context, steps } = this.parts;
    const { store } = context;
    this.#adaptOwnerOf(command.number);
    for (const [position, { kind, value }] of command.reports.entries()) {
      const pending = findClaimedActivity(store, command);
      const reports = command.after + position;
      if (pending === undefined || (pending.activity.claim!.reports ?? 0) !== reports) return;
      if (store.isOverBudget) return;
      const claim = { ...pending.activity.claim!, reports: reports + 1 };
      const counted = replaceActivity(store, pending, { ...pending.activity, claim });
      const { instance, activity } = counted;
      steps.setCause(activity.trace);
      const source = { number: instance.version, cause: 'activity' } as const;
      const delivery =
        kind === 'delivery'
          ? (value as unknown as Delivery)
          : activityDelivery(activity, kind, value);
      if (steps.applyInternalEvent(instance, madeBy(claim.release, delivery), source)) continue;
      // Take the count back, so that the leader proposes this report again.
      replaceActivity(store, counted, pending.activity);
      return;
    }
  }

  /** Applies an event that a plain function action sent, if this group still runs the instance. */
  relay({ address, delivery: sent, release }: RelayCommand, index: number): void {
    const delivery = madeBy(release, sent);
    const { context, upgrader, outgoing, steps } = this.parts;
    const { store, logTimeMs } = context;
    upgrader.adapt(address);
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

  #adaptOwnerOf(activityNumber: number): void {
    this.parts.upgrader.adapt(this.parts.context.store.activities.get(activityNumber));
  }
}
