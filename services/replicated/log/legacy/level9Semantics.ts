/**
 * How the bookkeeping differs at feature level 9 and below. `level8Semantics.ts` extends these
 * classes, and `legacyCode.ts` lets an event create a workflow.
 *
 * A removed instance leaves no record of its key. An id matches any event, and the fields `strict`
 * and `isBrief` of a call are ignored. An operator's event for an instance that is not active is
 * skipped for that reason, even if it is a repetition. A message for an instance that has not been
 * started never becomes a dead letter. A group whose ids are full refuses those of all calls.
 * A watcher's batch continues after an event that is refused for overload. An operator's `forget`
 * skips a receiver of dead letters that does not exist.
 *
 * The error of an activity that is in doubt goes to `onError`, like any other. A cancellation
 * never stops a child, and a child's failure is a plain object. Each outcome takes a step.
 * `level9Messages.ts` has the differences for rejected messages.
 */

import type { InstanceSummary } from '../../../platform/operations/admin/actorAdmin.js';
import { type Packed, pack } from '../../model/packing/pack.js';
import { plainDataExtension } from '../../model/packing/packExtensions.js';
import { Rejection } from '../../model/rejection.js';
import type { Activity, Instance, Message } from '../../model/state/instance.js';
import {
  awaitsReply,
  invalidStartReason,
  type SendCommand,
} from '../../model/state/instanceCommand.js';
import type { Draft } from '../../model/stepResult.js';
import type { RepairCommand, SettleCommand } from '../../model/systemCommand.js';
import { missingReason } from '../../reads/listing/instanceSummary.js';
import type { MachineStep } from '../../step/stepRunner.js';
import { ClientEvents } from '../applying/clientEvents.js';
import { MessageDelivery } from '../applying/messageDelivery.js';
import type { Refusal } from '../applying/rejectedMessages.js';
import { Repairs } from '../applying/repairs.js';
import { currentSemantics, type Semantics } from '../applying/semantics.js';
import { Timers } from '../applying/timers.js';
import { Level9DeadLetters, Level9RejectedMessages } from './level9Messages.js';

class Level9Timers extends Timers {
  protected override markKeyUsed(): void {}
}

class Level9Delivery extends MessageDelivery {
  /** A group of a later level may have sent the flag, which the child must not store. */
  override deliver(message: Message, heldSinceMs?: number): boolean {
    if (message.link?.kind !== 'start') return super.deliver(message, heldSinceMs);
    const { droppable: _, ...start } = message;
    return super.deliver(start, heldSinceMs);
  }

  protected override refusalOfEarly(): Refusal {
    return { reason: 'missing' };
  }

  protected override refusalOf(message: Message, draft: Draft): Refusal | undefined {
    const refusal = super.refusalOf(message, draft);
    if (refusal?.reason !== 'unhandled') return refusal;
    if (message.isDeadLetter ?? message.isKept)
      return { ...refusal, error: 'no transition takes it' };
    return message.returnUnhandled === true ? refusal : undefined;
  }

  /** If a deploy has changed the transitions that the sender expected, ignoring it returns it. */
  protected override admit(message: Message, charts: string | undefined): Message | undefined {
    const admitted = super.admit(message, charts);
    if (admitted?.handlers === undefined) return admitted;
    const handlers = this.handlersFor(message);
    if (handlers === message.handlers) return message;
    const isUnrecorded = handlers !== undefined && (handlers === '' || message.handlers === '');
    return isUnrecorded ? message : { ...message, returnUnhandled: true };
  }

  protected override isWide(): boolean {
    return false;
  }

  protected override isStoppedBy(): boolean {
    return false;
  }
}

class Level9Events extends ClientEvents {
  override assertSupported({ start }: SendCommand): void {
    if (awaitsReply(start)) throw new Rejection('invalid', invalidStartReason);
  }

  /** An input that cannot be decoded is rejected without a step. */
  protected override inputOf(packed: Packed, from: number): MachineStep['input'] {
    return { value: super.inputOf(packed, from)!.value, from };
  }

  protected override isStrict(): boolean {
    return false;
  }

  protected override endsBatch(): boolean {
    return false;
  }

  protected override leavesIdToStep(): boolean {
    return false;
  }

  protected override assertRepeatable(): void {}

  protected override isBrief(): boolean {
    return false;
  }

  protected override digestOf(): undefined {
    return undefined;
  }
}

class Level9Repairs extends Repairs {
  protected override isRepeatedSend(): boolean {
    return false;
  }

  protected override skipReasonOf(
    command: RepairCommand,
    instance: Instance | undefined,
    summary: InstanceSummary | undefined,
  ): string | undefined {
    const isMissing = command.operation === 'forget' && instance === undefined;
    return (
      super.skipReasonOf(command, instance, summary) ?? (isMissing ? missingReason : undefined)
    );
  }
}

class Level9OutgoingMessages extends currentSemantics.OutgoingMessages {
  protected override flagsOf(): object {
    return {};
  }

  protected override packFailure(fields: object): Packed {
    return pack(fields, 'error', plainDataExtension);
  }
}

class Level9Activities extends currentSemantics.ActivityCommands {
  override settle({ doubt: _, ...outcome }: SettleCommand): void {
    super.settle(outcome);
  }

  protected override toRerun(activity: Activity): Activity {
    return activity;
  }
}

export const level9Semantics: Semantics = {
  ...currentSemantics,
  DeadLetters: Level9DeadLetters,
  RejectedMessages: Level9RejectedMessages,
  Timers: Level9Timers,
  ClientEvents: Level9Events,
  MessageDelivery: Level9Delivery,
  Repairs: Level9Repairs,
  OutgoingMessages: Level9OutgoingMessages,
  ActivityCommands: Level9Activities,
};
