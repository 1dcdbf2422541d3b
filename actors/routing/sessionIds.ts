/**
 * The session ids that clients see.
 *
 * In the log, a session's id is the index of its `openSession` entry. A restored cluster reissues
 * the indexes that came after the backup, so a client that has survived the restore could share a
 * session with a new one. The leader of a restored cluster therefore adds an offset to the ids that
 * it gives out, and subtracts it from those that it receives. The id of any other cluster then
 * names no session, and its client opens a new one as after an expiry.
 *
 * Limit: the offset derives from the cluster's fingerprint, since each server is restored on its
 * own. Two restores of one backup with the same name and addresses have the same offset.
 */

import { restoreTagOf } from '../bootstrap.js';
import { crc32 } from '../wire/crc32.js';
import { encoder } from '../wire/utf8.js';

/** No log reaches this index. */
const noSuchSession = Number.MAX_SAFE_INTEGER;

export class SessionIds {
  readonly #getFingerprint: () => string;
  #fingerprint = '';
  #offset = 0;

  constructor(getFingerprint: () => string) {
    this.#getFingerprint = getFingerprint;
  }

  /** Returns the client's id for the session that the entry at `index` has opened. */
  toClient(index: number): number {
    return index + this.#currentOffset();
  }

  /** Returns the log's id for a client's session id. 0, which means no session, stays 0. */
  toLog(sessionId: number): number {
    const offset = sessionId === 0 ? 0 : this.#currentOffset();
    if (offset === 0) return sessionId;
    return sessionId > offset ? sessionId - offset : noSuchSession;
  }

  /** A server that has joined learns the fingerprint only after its start. */
  #currentOffset(): number {
    const fingerprint = this.#getFingerprint();
    if (fingerprint === this.#fingerprint) return this.#offset;
    const tag = restoreTagOf(fingerprint);
    this.#fingerprint = fingerprint;
    this.#offset = tag === undefined ? 0 : 2 ** 52 + crc32(encoder.encode(tag)) * 2 ** 19;
    return this.#offset;
  }
}
