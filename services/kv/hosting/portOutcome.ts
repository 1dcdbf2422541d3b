/** What a server or a native client answers, as a Redis front has it. */
import type { ForwardAnswer } from '../../../actors/transport/transport.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { errorReply, type Reply } from '../redis/reply.js';

/**
 * The store knows its commands, and what it cannot do is an answer of its own: *threw* is said by
 * the router, of a command that went nowhere.
 */
export function outcomeOf(answer: ForwardAnswer): PortOutcome {
  switch (answer.type) {
    case 'done':
      return { type: 'done', index: answer.index, value: answer.bytes };
    case 'threw':
      return { type: 'done', index: 0, value: errorReply(`ERR ${answer.message}`) };
    default:
      return { type: answer.type === 'notDone' ? 'notDone' : 'unknown', reason: answer.reason };
  }
}

/** The text of an error reply, without Redis's general code. */
export function errorIn(reply: Reply): string {
  return new TextDecoder().decode(reply.subarray(1)).replace(/^ERR /u, '');
}
