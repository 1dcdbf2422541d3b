/** Tracks the pending requests of one stream, so that each gets exactly one response. */
import { isOverloadRefusal } from '../../machines/state/outcome.js';
import { SequenceMap } from '../pending/sequenceMap.js';
import type { ForwardAnswer, ForwardRequest } from './transport.js';

/** Default limit on a stream's pending requests. Further requests fail with `notDone`. */
export const requestsMaxDefault = 65_536;

/** Responses that the transport generates itself. */
export const transportResponses = {
  /** The request was never sent. */
  notConnected: { type: 'notDone', reason: 'no connection' },
  /** The request was not processed because too many are pending. */
  overloaded: { type: 'notDone', reason: 'overloaded' },
  /** The request arrived at a server without a request handler. */
  noHandler: { type: 'notDone', reason: 'that server takes no requests' },
  /** The request was sent, and its outcome is unknown. */
  streamEnded: { type: 'unknown', reason: 'the connection ended before the answer' },
} as const satisfies Record<string, ForwardAnswer>;

/**
 * Whether a response suggests that the server cannot reach a leader, so that the client should try
 * another. Such a server ends a session's command as `unknown` if it has forwarded it before.
 */
export function suggestsFailover({ sessionId }: ForwardRequest, response: ForwardAnswer): boolean {
  if (response.type === 'unknown') return sessionId !== 0;
  if (isOverloadRefusal(response)) return false;
  return response.type === 'notDone' && response !== transportResponses.overloaded;
}

export type ResponseCallback = (response: ForwardAnswer) => void;

/** The callbacks of pending requests, by request id. */
export class PendingRequests {
  readonly #pending = new SequenceMap<ResponseCallback>();
  #lastId = 0;

  get size(): number {
    return this.#pending.size;
  }

  /** Registers a callback and returns its request id. Ids start at 1. */
  add(callback: ResponseCallback): number {
    const id = ++this.#lastId;
    this.#pending.set(id, callback);
    return id;
  }

  /** Delivers the response to request `id`. Returns false if that request is not pending. */
  settle(id: number, response: ForwardAnswer): boolean {
    const callback = this.#pending.take(id);
    if (callback === undefined) return false;
    callback(response);
    return true;
  }

  /** Delivers the same response to all pending requests, oldest first. */
  settleAll(response: ForwardAnswer): void {
    for (const callback of this.#pending.takeAll()) callback(response);
  }
}
