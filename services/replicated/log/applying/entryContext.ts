/** The state that the parts of the bookkeeping share while they apply a log entry. */

import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import type { DropReason } from '../../../../actors/failedActors.js';
import type { Packed } from '../../model/packing/pack.js';
import type { Instance, Message } from '../../model/state/instance.js';
import type { Draft } from '../../model/stepResult.js';
import type { LinkWait, SettleCommand, SystemCommand } from '../../model/systemCommand.js';
import type { Heartbeat } from '../../model/workerProtocol.js';
import type { FeedReport } from '../../reads/feeds/feedCursor.js';
import { InstanceViews } from '../../reads/instanceViews.js';
import { directRunner, type StepRunner } from '../../step/stepRunner.js';
import type { PendingActivity } from './activityClaims.js';
import type { HistoryRecorder } from './historyRecorder.js';
import type { TracedStep } from './stepSpans.js';
import type { SweepPosition } from './upgrader.js';

/** Receives what a committed entry means for its server. It must not change the store. */
export interface EntryObserver {
  onFailure(instance: Instance, error: Error): void;
  /** Called if a machine throws on an event or a message. */
  onRejection(address: string, event: Packed, error: Error): void;
  onTracedStep(step: TracedStep): void;
  /** Called after a step that triggered plain function actions or sent events to activities. */
  onSideEffects(draft: Draft): void;
  /** Called if a rejected message cannot return, because its sender has ended. */
  onUndelivered(sender: string, error: Error): void;
  onDeadLetter(receiver: string, event: Packed, error: string): void;
  onDropped(receiver: string, event: Packed, reason: DropReason, count: number): void;
  /** Called if an instance was not created, and no caller gets an error for that. */
  onNotCreated(address: string, reason: 'missing' | 'ended'): void;
  onClaim(pending: PendingActivity): void;
  onOutcome(outcome: SettleCommand): void;
  onHeartbeat(heartbeat: Heartbeat): void;
  onLinkWait(wait: LinkWait): void;
  onFeedProgress(report: FeedReport): void;
  onDigest(check: SystemCommand & { readonly kind: 'check' }, entry: AppliedEntry): void;
}

export class EntryContext extends InstanceViews {
  /** Whether results are only encoded as JSON, so that they can be built from stored texts. */
  hasJsonResults = false;
  /** Supplies the results of steps. */
  runner: StepRunner = directRunner;
  /** A speculation has neither. */
  observer: EntryObserver | undefined;
  history: HistoryRecorder | undefined;
  /** The `traceparent` of the current step's cause, which its activities and messages inherit. */
  trace: string | undefined;
  /** Whether a client has caused the current step, so that it can be told of a rejection. */
  isFromClient = false;
  /** Whether the current step belongs to a timer that no event awaits. */
  isFromTimer = false;
  /** The message that is being delivered. */
  message: Message | undefined;
  /** The work of the commands since the last tick, with which a transaction's entry begins. */
  workSinceTick = 0;
  readonly sweep: SweepPosition = { nextPage: 0, hasSkippedInstances: false };

  /** Whether an entry with several commands must leave the remaining ones to a later entry. */
  get isOverBudget(): boolean {
    return this.workSinceTick >= this.store.workMax;
  }
}
