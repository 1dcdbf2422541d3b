/** Converts the responses of a server or native client into outcomes of the command port. */
import type { ForwardAnswer } from '../../../actors/transport/transport.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { errorReply, type Reply } from '../redis/reply.js';

/**
 * The store reports its errors as replies. `threw` therefore only comes from the router, for a
 * command that was not submitted, and becomes an error reply.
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

/** Returns the text of an error reply without the `ERR` prefix. */
export function errorIn(reply: Reply): string {
  return new TextDecoder().decode(reply.subarray(1)).replace(/^ERR /u, '');
}
