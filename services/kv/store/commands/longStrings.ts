/** Remembers the long strings that one script or transaction has written. */
import type { Reply } from '../../protocol/reply.js';
import { keyHash } from '../keySlot.js';
import type { ByteSpan } from '../record.js';

export class LongStrings {
  #drafts: WeakSet<ArrayBufferLike> | undefined;
  #appendedHashes: Set<number> | undefined;

  /**
   * Whether SETRANGE may change a buffer in place. That holds for a buffer that it has allocated in
   * this script or transaction: no snapshot has it, and a rollback drops it.
   */
  isDraft(bytes: Uint8Array): boolean {
    return this.#drafts?.has(bytes.buffer) === true;
  }

  addDraft(bytes: Uint8Array): void {
    (this.#drafts ??= new WeakSet()).add(bytes.buffer);
  }

  /** Notes that a reply is kept. It may be a view of a string, which must then not change. */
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
