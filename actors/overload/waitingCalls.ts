/**
 * The unfinished calls of one queue that have no timeout of their own, in order of arrival. Two
 * rules bound their wait, and this list has the times for both:
 *
 * - The default timeout restarts whenever the queue advances. So a burst of any length succeeds,
 *   and an outage still fails its calls on time.
 * - The queue is full while its oldest call has waited for 10 s. So a lasting overload is refused.
 */

const waitMsMax = 10_000;

/** The `timeoutMs` that a request names if it has none. It is the most that the wire can carry. */
export const noTimeoutMs = 2 ** 32 - 1;

export interface WaitingCall {
  readonly arrivalMs: number;
  older: WaitingCall | undefined;
  newer: WaitingCall | undefined;
}

export class WaitingCalls {
  /** When the oldest call last got a result. Results of later calls must not hide a lost one. */
  advancedMs = Number.NEGATIVE_INFINITY;
  #oldest: WaitingCall | undefined;
  #newest: WaitingCall | undefined;

  isFull(nowMs: number): boolean {
    return this.#oldest !== undefined && nowMs - this.#oldest.arrivalMs >= waitMsMax;
  }

  add(arrivalMs: number): WaitingCall {
    const call: WaitingCall = { arrivalMs, older: this.#newest, newer: undefined };
    if (this.#newest === undefined) this.#oldest = call;
    else this.#newest.newer = call;
    return (this.#newest = call);
  }

  /** Idempotent. `resultMs` is the time of the call's result, if it has one. */
  remove(call: WaitingCall, resultMs = this.advancedMs): void {
    const { older, newer } = call;
    if (older === undefined && call !== this.#oldest) return;
    if (older !== undefined) older.newer = newer;
    else {
      this.#oldest = newer;
      this.advancedMs = resultMs;
    }
    if (newer !== undefined) newer.older = older;
    else this.#newest = older;
    // As garbage in V8's old generation, a linked call would keep later ones alive.
    call.older = call.newer = undefined;
  }
}
