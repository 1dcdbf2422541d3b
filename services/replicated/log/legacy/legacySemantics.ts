/** How each part of the bookkeeping differs below feature level 7. */

import { supports } from '../../../../actors/capabilities.js';
import { asError } from '../../../../actors/raftError.js';
import type { HistoryCause } from '../../../platform/operations/admin/actorAdmin.js';
import { limits } from '../../model/limits.js';
import type { Packed } from '../../model/packing/pack.js';
import { isTemporary } from '../../model/rejection.js';
import { reasonOfText } from '../../model/rejectionTexts.js';
import type { Receipt } from '../../model/state/ids/receiptRecord.js';
import type { TextReceipts } from '../../model/state/ids/textReceipts.js';
import type { Instance } from '../../model/state/instance.js';
import {
  type BatchCommand,
  earlierReleaseReason,
  type InstanceResult,
  type InstanceView,
  invalidStartReason,
  type Rejected,
  type SendCommand,
  type SendResult,
} from '../../model/state/instanceCommand.js';
import { type Message, messageLimits } from '../../model/state/outbox.js';
import type { Delivery, Draft } from '../../model/stepResult.js';
import type {
  LogicReport,
  OperatorCommand,
  RelayCommand,
  RepairCommand,
  ReportCommand,
  SettleCommand,
} from '../../model/systemCommand.js';
import type { RepairReply } from '../../reads/listing/instanceSummary.js';
import type { FailureCause } from '../../step/failure.js';
import type { MessageEvent } from '../../step/messages/sendToInstance.js';
import { type PendingActivity, scheduleRetry, withClaim } from '../applying/activityClaims.js';
import type { RecordedStep } from '../applying/historyRecorder.js';
import { outboxFullReason, type ReturnFields } from '../applying/outgoingMessages.js';
import type { Refusal } from '../applying/rejectedMessages.js';
import type { Semantics } from '../applying/semantics.js';
import { LegacyUpgrader } from './legacyUpgrader.js';
import { level7Semantics } from './level7Semantics.js';

class LegacyOutgoingMessages extends level7Semantics.OutgoingMessages {
  override send(from: string, events: readonly MessageEvent[]): void {
    const { isBounded, outbox } = this.context.store;
    if (!isBounded && outbox.length >= messageLimits.outboxLengthMax)
      throw new Error(outboxFullReason);
    super.send(from, events);
  }

  override withMachinesVersion<M extends Message>(message: M): M {
    return message;
  }

  protected override withReturnFields(message: Message, fields: ReturnFields): Message {
    const isReliable = supports(this.context.store.semanticsLevel, 'reliableBounces');
    return isReliable ? super.withReturnFields(message, fields) : message;
  }
}

class LegacyInbox extends level7Semantics.Inbox {
  override beforeMigration(): void {}
}

class LegacyWriter extends level7Semantics.InstanceWriter {
  override fail(instance: Instance, cause: FailureCause): Instance {
    const canFail = supports(this.context.store.semanticsLevel, 'failedInstances');
    const { from: _, ...delivery } = cause.delivery;
    return canFail ? super.fail(instance, { ...cause, delivery }) : this.update(instance);
  }

  override record(address: string, cause: HistoryCause, step?: RecordedStep): void {
    if (supports(this.context.store.semanticsLevel, 'actorRepairs'))
      super.record(address, cause, step);
  }
}

class LegacySteps extends level7Semantics.InstanceSteps {
  override setCause(trace: unknown, isFromClient?: boolean): void {
    super.setCause(this.context.store.logsResults ? trace : undefined, isFromClient);
  }

  override mustWait(thrown: unknown): boolean {
    return this.context.store.isBounded && super.mustWait(thrown);
  }

  protected override chargeTimeout(): void {
    if (this.context.store.logsResults) super.chargeTimeout();
  }

  protected override salted(seed: number): number {
    return this.context.store.hasActorSystems ? super.salted(seed) : seed;
  }

  protected override redeliveryOf(event: Packed): Delivery {
    return { event };
  }
}

class LegacyTimers extends level7Semantics.Timers {
  protected override holdMsOf(): number {
    return limits.timerHoldMs;
  }

  protected override expire(instance: Instance): void {
    if (supports(this.parts.context.store.semanticsLevel, 'failedInstances'))
      super.expire(instance);
    else this.parts.writer.forget(instance);
  }
}

class LegacyEvents extends level7Semantics.ClientEvents {
  override replyOf(draft: Draft, index: number): InstanceResult {
    if (this.parts.context.store.hasActorSystems) return super.replyOf(draft, index);
    return { index, ...this.viewAfter(draft) };
  }

  override withBatchHint(result: SendResult): SendResult {
    return this.parts.context.store.logsResults ? super.withBatchHint(result) : result;
  }

  /** Building a reply may run a migration that throws, so a speculation cannot skip it. */
  protected override get needsReplies(): boolean {
    return !this.parts.context.store.logsResults || super.needsReplies;
  }

  protected override assertVersion(): void {}

  protected override omitsState(): boolean {
    return false;
  }

  protected override get receipts(): TextReceipts {
    return this.parts.context.store.receipts.texts;
  }

  protected override unknownTypeOf(): undefined {
    return undefined;
  }

  protected override receiptOf({ id }: SendCommand, address: string): Receipt | undefined {
    return id === undefined ? undefined : this.receipts.get(address, id);
  }

  protected override rejectionOf(thrown: unknown): Rejected {
    return { error: asError(thrown).message };
  }

  protected override isFinal({ error }: Rejected): boolean {
    const { semanticsLevel } = this.parts.context.store;
    return !supports(semanticsLevel, 'finalOutcomes') || !isTemporary(reasonOfText(error));
  }

  protected override batchedSendOf(
    command: BatchCommand['commands'][number],
  ): SendCommand | undefined {
    const send = this.parts.context.store.logsResults ? super.batchedSendOf(command) : undefined;
    if (send?.start === false) throw new Error(invalidStartReason);
    return send;
  }
}

class LegacyRejectedMessages extends level7Semantics.RejectedMessages {
  /** Each try reports the rejection, which takes a version. */
  protected override applyBounce(
    sender: Instance,
    delivery: Delivery,
    report: () => void,
  ): boolean {
    report();
    return super.applyBounce(sender, delivery);
  }
}

class LegacyDelivery extends level7Semantics.MessageDelivery {
  protected override get chainLengthMax(): number {
    return this.parts.context.store.isBounded ? super.chainLengthMax : Number.POSITIVE_INFINITY;
  }

  protected override hasMemoryToHold(): boolean {
    return true;
  }

  protected override withIdentity(message: Message): Message {
    return message;
  }

  protected override admit(message: Message): Message {
    return message;
  }

  protected override refusalOf(message: Message, draft: Draft): Refusal | undefined {
    return this.#isReliable ? super.refusalOf(message, draft) : undefined;
  }

  /** Only an active root actor receives a bounce. */
  protected override deliverNotice(message: Message, heldSinceMs?: number): boolean {
    if (this.#isReliable) return super.deliverNotice(message, heldSinceMs);
    const { context, writer } = this.parts;
    const { from, to } = message;
    if (context.store.get(to) === undefined) return true;
    const { event, reason } = JSON.parse(message.event) as { event: Packed; reason: string };
    writer.reportRejection(to, event, new Error(`${from} rejected a message: ${reason}`));
    this.receive(message, heldSinceMs);
    return true;
  }

  get #isReliable(): boolean {
    return supports(this.parts.context.store.semanticsLevel, 'reliableBounces');
  }
}

class LegacyActivities extends level7Semantics.ActivityCommands {
  protected override readonly withClaim: typeof withClaim = (store, pending, entry, wasLost) => {
    const claimed = withClaim(store, pending, entry, wasLost && store.isBounded);
    return store.hasActorSystems ? claimed : { ...pending.activity, claim: claimed.claim! };
  };

  override report(command: ReportCommand): object {
    super.report(command);
    return {};
  }

  /** No attempt sends progress below feature level 7, where a server may not know that kind. */
  protected override applyProgress(
    pending: PendingActivity,
    report: object,
    reports: number,
  ): boolean {
    return this.applyReport(pending, report as LogicReport, reports);
  }

  override relay(command: RelayCommand, index: number): void {
    super.relay({ ...command, release: undefined }, index);
  }

  override settle(outcome: SettleCommand): void {
    const { hasActorSystems, logsResults } = this.parts.context.store;
    const { unstorable: _, ...withRetry } = outcome;
    const { retryInMs: _retryInMs, ...oldest } = withRetry;
    if (logsResults) super.settle(outcome);
    else super.settle(hasActorSystems ? withRetry : oldest);
  }

  protected override retryAt(
    notBeforeMs: number,
    pending: PendingActivity,
    outcome: SettleCommand,
  ): void {
    const { store } = this.parts.context;
    if (supports(store.semanticsLevel, 'actorRepairs'))
      super.retryAt(notBeforeMs, pending, outcome);
    else scheduleRetry(store, pending, notBeforeMs, undefined);
  }
}

class LegacyRepairs extends level7Semantics.Repairs {
  override applyCall(command: OperatorCommand, index: number): Partial<InstanceView> {
    if (!supports(this.parts.context.store.semanticsLevel, 'failedInstances'))
      throw new Error(`${command.kind}: ${earlierReleaseReason}`);
    return super.applyCall(command, index);
  }

  /** Below feature level 6, some servers may not know the filter on the context. */
  override applyRepair(command: RepairCommand, index: number): RepairReply {
    if (this.parts.context.store.logsResults || !command.where)
      return super.applyRepair(command, index);
    const { context: _, ...where } = command.where;
    return super.applyRepair({ ...command, where }, index);
  }
}

export const legacySemantics: Semantics = {
  ...level7Semantics,
  OutgoingMessages: LegacyOutgoingMessages,
  Inbox: LegacyInbox,
  InstanceWriter: LegacyWriter,
  InstanceSteps: LegacySteps,
  Upgrader: LegacyUpgrader,
  Timers: LegacyTimers,
  ClientEvents: LegacyEvents,
  RejectedMessages: LegacyRejectedMessages,
  MessageDelivery: LegacyDelivery,
  ActivityCommands: LegacyActivities,
  Repairs: LegacyRepairs,
};
