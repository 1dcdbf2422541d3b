/** Remembers the long strings that one script or transaction has written. */

import { keyHash } from '../../../platform/redis/protocol/keySlot.js';
import type { Reply } from '../../../platform/redis/protocol/reply.js';
import type { ByteSpan } from '../record.js';

export class LongStrings {
  #drafts: WeakMap<ArrayBufferLike, Uint8Array> | undefined;
  #appendedHashes: Set<number> | undefined;

  /** Whether this script or transaction has already paid for a copy of a string. */
  isDraft(bytes: Uint8Array): boolean {
    return this.#drafts?.get(bytes.buffer) === bytes;
  }

  addDraft(bytes: Uint8Array): void {
    (this.#drafts ??= new WeakMap()).set(bytes.buffer, bytes);
  }

  /** Notes that a reply is kept. It may be a view of a string, which a write must then copy. */
  keepReply(reply: Reply): void {
    this.#drafts?.delete(reply.buffer);
  }

  /**
   * Whether this is the first APPEND to a key. That one pays for a copy of the string, because the
   * string may lack spare capacity on some server.
   */
  isFirstAppend({ bytes, start, end }: ByteSpan): boolean {
    const hashes = (this.#appendedHashes ??= new Set());
    return hashes.size < hashes.add(keyHash(bytes, start, end)).size;
  }
}
