/**
 * How the bookkeeping differs at feature level 8 and below. `level7Semantics.ts` extends these
 * classes.
 *
 * Every rejected message returns to its sender, and is dropped uncounted if the sender does not
 * take it. A call's messages share the budget and the turn of their entry. The fields that a group
 * of a later level adds to messages and filters are ignored.
 */
import type { Message } from '../../model/state/outbox.js';
import type { RepairCommand } from '../../model/systemCommand.js';
import type { RepairReply } from '../../reads/listing/instanceSummary.js';
import type { Refusal } from '../applying/rejectedMessages.js';
import type { Semantics } from '../applying/semantics.js';
import { level9Semantics } from './level9Semantics.js';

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
  DeadLetters: Level8DeadLetters,
  RejectedMessages: Level8RejectedMessages,
  MessageDelivery: Level8Delivery,
  Repairs: Level8Repairs,
};
