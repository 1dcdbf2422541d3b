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
import { DeadLetters } from '../applying/deadLetters.js';
import { MessageDelivery } from '../applying/messageDelivery.js';
import { type Refusal, RejectedMessages } from '../applying/rejectedMessages.js';
import { Repairs } from '../applying/repairs.js';
import { currentSemantics, type Semantics } from '../applying/semantics.js';

class Level8DeadLetters extends DeadLetters {
  override countDropped(): void {}
}

class Level8RejectedMessages extends RejectedMessages {
  override settle(message: Message, { reason }: Refusal): boolean {
    this.parts.outgoing.returnToSender(message, reason);
    return true;
  }

  protected override originalOf(): undefined {
    return undefined;
  }
}

class Level8Delivery extends MessageDelivery {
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

class Level8Repairs extends Repairs {
  override applyRepair(command: RepairCommand, index: number): RepairReply {
    if (!command.where) return super.applyRepair(command, index);
    const { deadLetters: _, ...where } = command.where;
    return super.applyRepair({ ...command, where }, index);
  }
}

export const level8Semantics: Semantics = {
  ...currentSemantics,
  DeadLetters: Level8DeadLetters,
  RejectedMessages: Level8RejectedMessages,
  MessageDelivery: Level8Delivery,
  Repairs: Level8Repairs,
};
