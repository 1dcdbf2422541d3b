/** An entry of a connection's pipeline. */
import type { PlacedRead } from './readOrder.js';
import type { Reply } from './reply.js';
import type { RespVersion } from './respReply.js';
import type { Steps } from './session.js';

/** A request whose reply has not been written yet. */
export interface Slot extends PlacedRead {
  readonly isWrite: boolean;
  /** The command to submit. Undefined once submitted, or if the reply was known from the start. */
  command: Uint8Array | undefined;
  /** The query of a read, kept in case it must be retried. */
  query: Uint8Array | undefined;
  reply: Reply | undefined;
  /** The write may or may not have taken effect, so there will be no reply. */
  isLost: boolean;
  /** Produces the reply of a read that backpressure has deferred. */
  make: (() => void) | undefined;
  /** Whether it went through the log and may have a long reply. */
  mayBeLong: boolean;
  /** Bytes held by the command and its reply. */
  size: number;
  readonly version: RespVersion;
  readonly isSilent: boolean;
  steps: Steps | undefined;
  next: Slot | undefined;
}

/** How to write a request's reply. */
export interface ReplyForm {
  readonly protocol: RespVersion;
  readonly isSilent: boolean;
}
