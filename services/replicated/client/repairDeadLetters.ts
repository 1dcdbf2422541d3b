/** Delivers or discards the dead letters of one instance; see `applying/deadLetters.ts`. */
import { asError } from '../../../actors/raftError.js';
import type { RepairCommand } from '../model/systemCommand.js';
import { noDeadLettersReason, type RepairReply } from '../reads/listing/instanceSummary.js';

type Reply = RepairReply & { readonly index?: number };

/** The rejection of a group below feature level 10, which can discard only all dead letters. */
const noDiscardUntilPattern = /^invalid system command: .*"operation":"discardUntil"/su;
const noDiscardUntilReason =
  'sparing later dead letters needs feature level 10; ' +
  'finish the upgrade, or discard all of them with `raftchart actors discard`';

/**
 * Executes a `redeliver` or a discard. A `redeliver` is continued while it makes progress, since
 * one log entry delivers a bounded number of messages. Resolves with the last reply.
 */
export async function repairDeadLetters(
  command: RepairCommand,
  execute: (command: RepairCommand) => Promise<Reply>,
): Promise<Reply> {
  // The first messages may change the state that the filter has selected.
  const { where: _, ...unconditional } = command;
  let reply = await execute(command).catch((error: unknown): Reply => {
    if (!noDiscardUntilPattern.test(asError(error).message)) throw error;
    return { outcome: 'rejected', reason: noDiscardUntilReason };
  });
  for (let before = Number.POSITIVE_INFINITY; (reply.remaining ?? before) < before;) {
    before = reply.remaining!;
    reply = await execute({ ...unconditional, until: reply.until });
    if (reply.outcome === 'skipped' && reply.reason !== noDeadLettersReason)
      return { ...reply, outcome: 'rejected', reason: `dead letters remain: ${reply.reason}` };
  }
  return reply;
}
