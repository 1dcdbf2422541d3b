/**
 * How the bookkeeping differs at feature level 8 and below. `level7Semantics.ts` extends these
 * classes.
 *
 * Every rejected message returns to its sender, and is dropped uncounted if the sender does not
 * take it. A call's messages share the budget and the turn of their entry. The fields that a group
 * of a later level adds to messages and filters are ignored. So are the rates of activities, and
 * the mark of a former leader's attempt. The loss of an offer counts as an interruption. An id
 * serves either a `start` or an event.
 */
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { supports } from '../../../../actors/capabilities.js';
import { Rejection } from '../../model/rejection.js';
import type { Instance } from '../../model/state/instance.js';
import {
  invalidStartReason,
  rejectsUnhandled,
  type SendCommand,
} from '../../model/state/instanceCommand.js';
import type { Message } from '../../model/state/outbox.js';
import type { ClaimCommand, RepairCommand } from '../../model/systemCommand.js';
import type { AssignCommand } from '../../model/workerProtocol.js';
import type { RepairReply } from '../../reads/listing/instanceSummary.js';
import type { Refusal } from '../applying/rejectedMessages.js';
import type { Semantics } from '../applying/semantics.js';
import { level9Semantics } from './level9Semantics.js';

class Level8OutgoingMessages extends level9Semantics.OutgoingMessages {
  override declineFailedEvent(instance: Instance): void {
    if (supports(this.context.store.semanticsLevel, 'keptMessages'))
      super.declineFailedEvent(instance);
  }
}

class Level8Events extends level9Semantics.ClientEvents {
  override assertSupported(command: SendCommand): void {
    super.assertSupported(command);
    if (rejectsUnhandled(command.start)) throw new Rejection('invalid', invalidStartReason);
  }

  protected override get sharesIds(): boolean {
    return false;
  }
}

class Level8Activities extends level9Semantics.ActivityCommands {
  protected override readonly isAttempt = (): boolean => true;

  override claim({ rates: _, ...command }: ClaimCommand, entry: AppliedEntry): void {
    super.claim(command, entry);
  }

  override assign(command: AssignCommand, entry: AppliedEntry): void {
    const assignments = command.assignments.map(
      ({ rate: _rate, isServer: _isServer, ...rest }) => rest,
    );
    super.assign({ ...command, assignments }, entry);
  }
}

class Level8DeadLetters extends level9Semantics.DeadLetters {
  override countDropped(): void {}
}

class Level8RejectedMessages extends level9Semantics.RejectedMessages {
  override settle(message: Message, { reason }: Refusal): boolean {
    this.parts.outgoing.returnToSender(message, reason);
    return true;
  }

  protected override originalOf(): undefined {
    return undefined;
  }
}

class Level8Delivery extends level9Semantics.MessageDelivery {
  override finishCall(): number {
    return 0;
  }

  protected override awaitsRepair(): boolean {
    return false;
  }

  protected override arrivesDeclined(): boolean {
    return false;
  }
}

class Level8Repairs extends level9Semantics.Repairs {
  override applyRepair(command: RepairCommand, index: number): RepairReply {
    if (!command.where) return super.applyRepair(command, index);
    const { deadLetters: _, ...where } = command.where;
    return super.applyRepair({ ...command, where }, index);
  }
}

export const level8Semantics: Semantics = {
  ...level9Semantics,
  OutgoingMessages: Level8OutgoingMessages,
  ActivityCommands: Level8Activities,
  ClientEvents: Level8Events,
  DeadLetters: Level8DeadLetters,
  RejectedMessages: Level8RejectedMessages,
  MessageDelivery: Level8Delivery,
  Repairs: Level8Repairs,
};
