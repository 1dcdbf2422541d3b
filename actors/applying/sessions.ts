/**
 * The replicated session table, which deduplicates retried commands (§8, thesis §6.3).
 *
 * The table is a function of the log, so it is identical on every server. A command is identified
 * by session and sequence number. The first entry that carries it is applied, and later ones get
 * the cached result.
 *
 * Each command acknowledges all results below its `firstUnacknowledged`. The other results are
 * cached in full, however large, because a client may have no other way to get one (a popped value,
 * for example). Instead, whole sessions are evicted, least recently used first:
 *
 * - when a session has been idle for `sessionExpiryMs` of log time;
 * - when there are more than `sessionsMax` sessions;
 * - when all cached results exceed `answerBytesMax`, even if they belong to one session.
 *
 * An evicted session is *expired*: its pending commands have an unknown outcome, and no more of
 * them are applied. The limits affect replicated state and must be the same on every server, so
 * users cannot configure them.
 */

import { invariant } from '../../machines/basics/invariant.js';
import type { Entry } from '../../machines/state/entry.js';
import { ShortLivedMap } from '../basics/shortLivedMap.js';
import type { DeferredBytes } from '../wire/rawJson.js';

export interface SessionLimits {
  /** Maximum number of open sessions. Default 4,096. */
  readonly sessionsMax: number;
  /** Idle log time after which a session expires, in ms. Default one hour. */
  readonly sessionExpiryMs: number;
  /** Maximum total size of cached results, including per-result overhead. Default 64 MiB. */
  readonly answerBytesMax: number;
  /**
   * Maximum number of commands in flight per session (default 256). The table accepts only this
   * many sequence numbers, starting at `firstUnacknowledged`.
   */
  readonly requestsInFlightMax: number;
}

export const sessionLimits: SessionLimits = {
  sessionsMax: 4_096,
  sessionExpiryMs: 60 * 60 * 1000,
  answerBytesMax: 64 * 1024 * 1024,
  requestsInFlightMax: 256,
};

/** Approximate memory use of a cached result, excluding its payload. */
export const resultOverheadBytes = 128;

export interface CachedResult {
  /** Index of the entry that was applied. */
  readonly index: number;
  /** Whether the state machine threw. If so, `bytes` holds the error message in UTF-8. */
  readonly threw: boolean;
  /** The encoded result, in a buffer that nothing else shares. */
  readonly bytes: Uint8Array;
}

/** A result that is encoded each time it is read. It counts as much as its bytes. */
export class DeferredAnswer implements CachedResult {
  readonly index: number;
  readonly threw: boolean = false;
  readonly source: DeferredBytes;

  constructor(index: number, source: DeferredBytes) {
    this.index = index;
    this.source = source;
  }

  get bytes(): Uint8Array {
    return this.source.read();
  }
}

export interface SessionSnapshot {
  /** The session id: the log index of the session's openSession entry. */
  readonly id: number;
  /** Log time of the session's latest entry, in ms. */
  readonly touchedMs: number;
  readonly firstUnacknowledged: number;
  /** The cached results by sequence number, in the order in which their commands were applied. */
  readonly answers: ReadonlyMap<number, CachedResult>;
}

/** What to do with a command that a session sent. Only a `fresh` (not yet seen) one is applied. */
export type DedupDecision =
  | { readonly type: 'fresh' }
  | { readonly type: 'answered'; readonly answer: CachedResult }
  /** The session does not exist, so it is unknown whether the command was applied earlier. */
  | { readonly type: 'expired' }
  /** The client has acknowledged this command's result, so the server has discarded it. */
  | { readonly type: 'forgotten' }
  /** The sequence number is too far ahead (see `requestsInFlightMax`). The entry has no effect. */
  | { readonly type: 'tooFar' };

interface MutableSession extends Omit<SessionSnapshot, 'answers'> {
  touchedMs: number;
  firstUnacknowledged: number;
  readonly answers: ShortLivedMap<number, CachedResult>;
  /** Total size of the session's cached results, including overhead. */
  bytes: number;
  /**
   * How many times `freeze` had been called when this object was created. If `freeze` has been
   * called since, a snapshot may share the object, which must then be copied before any change.
   */
  readonly generation: number;
}

/** Stands for an erased result, also in snapshots. No entry has the index 0. */
const erasedResult: CachedResult = { index: 0, threw: false, bytes: new Uint8Array(0) };

const freshDecision: DedupDecision = { type: 'fresh' };
const expiredDecision: DedupDecision = { type: 'expired' };
const forgottenDecision: DedupDecision = { type: 'forgotten' };
const tooFarDecision: DedupDecision = { type: 'tooFar' };

export class SessionTable {
  readonly #limits: SessionLimits;
  /** Sessions by id, least recently used first. */
  readonly #sessions = new ShortLivedMap<number, MutableSession>();
  #resultBytes = 0;
  #generation = 0;

  /** Creates an empty table, or restores one from a snapshot's sessions. */
  constructor(
    restoredSessions: Iterable<SessionSnapshot> = [],
    limits: Partial<SessionLimits> = {},
  ) {
    this.#limits = { ...sessionLimits, ...limits };
    for (const session of restoredSessions) {
      let bytes = 0;
      for (const result of session.answers.values()) bytes += sizeOfResult(result);
      const answers = new ShortLivedMap(session.answers);
      this.#sessions.set(session.id, { ...session, answers, bytes, generation: 0 });
      this.#resultBytes += bytes;
    }
  }

  get size(): number {
    return this.#sessions.size;
  }

  get answerBytes(): number {
    return this.#resultBytes;
  }

  open({ index, stampMs }: Pick<Entry, 'index' | 'stampMs'>): void {
    this.#expireIdleSessions(stampMs);
    this.#sessions.set(index, {
      id: index,
      touchedMs: stampMs,
      firstUnacknowledged: 1,
      answers: new ShortLivedMap(),
      bytes: 0,
      generation: this.#generation,
    });
    if (this.#sessions.size > this.#limits.sessionsMax) this.#evictOldest();
  }

  close({ sessionId, stampMs }: Pick<Entry, 'sessionId' | 'stampMs'>): void {
    this.#expireIdleSessions(stampMs);
    const session = this.#sessions.get(sessionId);
    if (session !== undefined) this.#dropSession(session);
  }

  /** Updates the session that sent this command, and returns whether to apply the command. */
  admit(
    entry: Pick<Entry, 'sessionId' | 'sequence' | 'firstUnacknowledged' | 'stampMs'>,
  ): DedupDecision {
    this.#expireIdleSessions(entry.stampMs);
    const session = this.#touch(entry.sessionId, entry.stampMs);
    if (session === undefined) return expiredDecision;
    this.#discardAcknowledged(session, entry.firstUnacknowledged);
    const { sequence } = entry;
    if (sequence < session.firstUnacknowledged) return forgottenDecision;
    if (sequence >= session.firstUnacknowledged + this.#limits.requestsInFlightMax)
      return tooFarDecision;
    const result = session.answers.get(sequence);
    if (result?.index === erasedResult.index) {
      // Only an expiry makes a client stop retrying.
      this.#dropSession(session);
      return expiredDecision;
    }
    return result === undefined ? freshDecision : { type: 'answered', answer: result };
  }

  /** Whether `admit` would decide to apply this command. Changes nothing. */
  isFresh(
    entry: Pick<Entry, 'sessionId' | 'sequence' | 'firstUnacknowledged' | 'stampMs'>,
  ): boolean {
    const { sessionExpiryMs, requestsInFlightMax } = this.#limits;
    const session = this.#sessions.get(entry.sessionId);
    if (session === undefined || entry.stampMs - session.touchedMs > sessionExpiryMs) return false;
    const offset =
      entry.sequence - Math.max(session.firstUnacknowledged, entry.firstUnacknowledged);
    return offset >= 0 && offset < requestsInFlightMax && !session.answers.has(entry.sequence);
  }

  /** Caches the result of a `fresh` command that has just been applied. */
  cacheResult(
    entry: Pick<Entry, 'index' | 'sessionId' | 'sequence'>,
    result: Pick<CachedResult, 'threw' | 'bytes'>,
  ): void {
    const { index, sessionId, sequence } = entry;
    const session = this.#sessions.get(sessionId);
    const isFresh = session !== undefined && !session.answers.has(sequence);
    invariant(isFresh, 'Exactly Once', `session ${sessionId}, sequence ${sequence}`);
    // Copy with the constructor, because `slice` on a Node Buffer returns a view.
    const cachedResult =
      result instanceof DeferredAnswer
        ? result
        : { index, threw: result.threw, bytes: new Uint8Array(result.bytes) };
    session.answers.set(sequence, cachedResult);
    session.bytes += sizeOfResult(cachedResult);
    this.#resultBytes += sizeOfResult(cachedResult);
    while (this.#resultBytes > this.#limits.answerBytesMax) this.#evictOldest();
  }

  /** Drops the results of the entries up to `index`. A retry of one expires its session. */
  eraseResults(index: number): void {
    for (const session of Array.from(this.#sessions.all.values())) {
      // A snapshot in progress may share the session.
      const answers = new ShortLivedMap(session.answers.all);
      let erasedBytes = 0;
      for (const [sequence, result] of session.answers.all) {
        if (result.index > index) continue;
        answers.set(sequence, erasedResult);
        erasedBytes += sizeOfResult(result) - resultOverheadBytes;
      }
      this.#sessions.set(session.id, { ...session, answers, bytes: session.bytes - erasedBytes });
      this.#resultBytes -= erasedBytes;
    }
  }

  /** Returns a point-in-time view of the sessions. Later changes use copy-on-write. */
  freeze(): readonly SessionSnapshot[] {
    this.#generation++;
    const sessions = [...this.#sessions.all.values()];
    return sessions.map((session) => ({ ...session, answers: session.answers.all }));
  }

  /** Drops the expired sessions. They come first in the table, which is ordered by last use. */
  #expireIdleSessions(nowMs: number): void {
    for (const session of this.#sessions.all.values()) {
      if (nowMs - session.touchedMs <= this.#limits.sessionExpiryMs) return;
      this.#dropSession(session);
    }
  }

  /** Marks a session as most recently used, and returns a mutable version of it. */
  #touch(id: number, nowMs: number): MutableSession | undefined {
    const storedSession = this.#sessions.get(id);
    if (storedSession === undefined) return undefined;
    const isSharedWithSnapshot = storedSession.generation !== this.#generation;
    const session = isSharedWithSnapshot
      ? {
          ...storedSession,
          answers: new ShortLivedMap(storedSession.answers.all),
          generation: this.#generation,
        }
      : storedSession;
    session.touchedMs = nowMs;
    this.#sessions.delete(id);
    this.#sessions.set(id, session);
    return session;
  }

  #discardAcknowledged(session: MutableSession, firstUnacknowledged: number): void {
    const previousFirstUnacknowledged = session.firstUnacknowledged;
    if (firstUnacknowledged <= previousFirstUnacknowledged) return;
    session.firstUnacknowledged = firstUnacknowledged;
    const end = Math.min(
      firstUnacknowledged,
      previousFirstUnacknowledged + this.#limits.requestsInFlightMax,
    );
    for (let sequence = previousFirstUnacknowledged; sequence < end; sequence++) {
      const result = session.answers.get(sequence);
      if (result === undefined) continue;
      session.answers.delete(sequence);
      session.bytes -= sizeOfResult(result);
      this.#resultBytes -= sizeOfResult(result);
    }
  }

  #evictOldest(): void {
    for (const session of this.#sessions.all.values()) return this.#dropSession(session);
  }

  #dropSession(session: MutableSession): void {
    this.#sessions.delete(session.id);
    this.#resultBytes -= session.bytes;
  }
}

function sizeOfResult(result: CachedResult): number {
  const { length } = result instanceof DeferredAnswer ? result.source : result.bytes;
  return length + resultOverheadBytes;
}
