/**
 * Numbers the writes that a `RemoteGroup` sends in one session (`actors/applying/sessions.ts`). The
 * group applies a numbered write once, however often it arrives.
 */
import { sessionLimits } from '../../../actors/applying/sessions.js';
import { SequenceMap } from '../../../actors/pending/sequenceMap.js';
import type { ForwardRequest } from '../../../actors/transport/transport.js';

/** Identifies a write by its session and its sequence number in that session. */
export interface SessionTicket {
  readonly session: RemoteSession;
  readonly sequence: number;
}

export class RemoteSession {
  readonly #id: number;
  readonly #unfinished = new SequenceMap<SessionTicket>();
  #nextSequence = 1;
  #firstUnacknowledged = 1;

  constructor(id: number) {
    this.#id = id;
  }

  /** Returns the ticket for the next write, or undefined while too many writes are unfinished. */
  issueTicket(): SessionTicket | undefined {
    const sequence = this.#nextSequence;
    if (sequence >= this.#firstUnacknowledged + sessionLimits.requestsInFlightMax) return undefined;
    const ticket = { session: this, sequence };
    this.#unfinished.set(this.#nextSequence++, ticket);
    return ticket;
  }

  /** Returns the request with the session id and sequence numbers filled in. */
  number({ kind, bytes }: ForwardRequest, { sequence }: SessionTicket): ForwardRequest {
    const firstUnacknowledged = this.#firstUnacknowledged;
    return { kind, sessionId: this.#id, sequence, firstUnacknowledged, bytes };
  }

  /** Records that a write will not be resent, so that the group may discard its cached result. */
  finish({ sequence }: SessionTicket): void {
    this.#unfinished.take(sequence);
    while (
      this.#firstUnacknowledged < this.#nextSequence &&
      this.#unfinished.get(this.#firstUnacknowledged) === undefined
    )
      this.#firstUnacknowledged++;
  }
}
