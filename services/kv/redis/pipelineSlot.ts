/** An entry of a connection's pipeline. */

import type { Reply } from '../protocol/reply.js';
import type { SequencedRead } from './readOrder.js';
import type { RespVersion } from './respReply.js';
import type { CommandHooks } from './session.js';

/** A request whose reply has not been written yet. */
export interface PendingRequest extends SequencedRead {
  readonly isWrite: boolean;
  /** The command to submit. Undefined once submitted, or if the reply was known from the start. */
  command: Uint8Array | undefined;
  /** The query of a read, kept in case it must be retried. */
  query: Uint8Array | undefined;
  reply: Reply | undefined;
  /** The write may or may not have taken effect, so there will be no reply. */
  isOutcomeUnknown: boolean;
  /** Produces the reply of a read that backpressure has deferred. */
  produceReply: (() => void) | undefined;
  /** Whether it went through the log and may have a long reply. */
  mayHaveLongReply: boolean;
  /** Bytes held by the command and its reply. */
  size: number;
  readonly version: RespVersion;
  readonly isSilent: boolean;
  hooks: CommandHooks | undefined;
  next: PendingRequest | undefined;
}

/** How to write a request's reply. */
export interface ReplyFormat {
  readonly protocol: RespVersion;
  readonly isSilent: boolean;
}
