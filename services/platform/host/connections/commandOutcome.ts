/** Converts the responses of a server or native client into outcomes of the command port. */

import type { ForwardAnswer } from '../../../../actors/transport/transport.js';
import { decoder } from '../../../../actors/wire/utf8.js';
import type { PortOutcome } from '../../redis/commandPort.js';
import { errorReply, type Reply } from '../../redis/protocol/reply.js';

/**
 * Converts a server's response to a port outcome. A `threw` response becomes an error reply, which
 * tells the client that the command had no effect. That is correct because the store never throws:
 * only the router does, and only before it has submitted the command.
 */
export function toPortOutcome(response: ForwardAnswer): PortOutcome {
  switch (response.type) {
    case 'done':
      return { type: 'done', index: response.index, value: response.bytes };
    case 'threw':
      return { type: 'done', index: 0, value: errorReply(`ERR ${response.message}`) };
    default:
      return { type: response.type === 'notDone' ? 'notDone' : 'unknown', reason: response.reason };
  }
}

/** Returns the text of an error reply without the `ERR` prefix. */
export function errorTextOf(reply: Reply): string {
  return decoder.decode(reply.subarray(1)).replace(/^ERR /u, '');
}
