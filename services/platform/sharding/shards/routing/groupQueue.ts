/**
 * A router's unfinished commands for one group. They wait in the queues of their shards
 * (`shardSequencer.ts`), which no leader sees, so the router applies the rule for overload itself:
 * it refuses a command that arrives while the queue is full, or whose timeout cannot be met.
 * The group's session has the limit on bytes.
 */
import { sendMarginMs } from '../../../../../actors/overload/sendMargin.js';
import { WaitingCalls } from '../../../../../actors/overload/waitingCalls.js';
import { RaftError } from '../../../../../actors/raftError.js';
import { overloadRefusal } from '../../../../../machines/state/outcome.js';
import type { RoutedCall, Settled } from './routedCall.js';

const tooOld = 'earlier calls of this client have waited for 10 s; send fewer, or set timeoutMs';

export class GroupQueue {
  /** When the group last responded to a command, in monotonic ms. A refusal is a response. */
  responseMs = Number.NEGATIVE_INFINITY;
  readonly #withoutTimeout = new WaitingCalls();
  #refusalMs = Number.NEGATIVE_INFINITY;
  #error: RaftError | undefined;

  /** Counts a call until it ends. If the queue is full, ends the call and returns false. */
  admit(call: RoutedCall): boolean {
    if (call.hasOwnDeadline) return true;
    if (this.#withoutTimeout.isFull(call.startMs)) this.#refuse(call, tooOld);
    if (call.hasEnded) return false;
    const waiting = this.#withoutTimeout.add(call.startMs);
    call.onEnded = () => this.#withoutTimeout.remove(waiting);
    return true;
  }

  onResponse(nowMs: number): void {
    this.responseMs = nowMs;
    this.#error = undefined;
  }

  /** Ends the calls that have waited behind others for so long that they could end as unknown. */
  refuseLate(calls: readonly RoutedCall[], nowMs: number): void {
    for (const call of calls) {
      // An outage or a move is no overload, so its calls end with their own error.
      if (!call.hasOwnDeadline || this.responseMs < call.startMs || call.isRedirected) continue;
      const marginMs = sendMarginMs(call.options!.timeoutMs!, this.#refusalMs >= call.startMs);
      if (call.deadlineMs! - nowMs >= marginMs) continue;
      this.#refusalMs = nowMs;
      this.#refuse(call);
    }
  }

  /** The leader has refused these calls, since it could not finish them by `deadlineMs`. */
  onRefused(calls: readonly RoutedCall[], deadlineMs: number): void {
    this.#refusalMs = this.responseMs;
    for (const call of calls)
      if (call.hasOwnDeadline && call.deadlineMs! <= deadlineMs) this.#refuse(call);
  }

  /** Refusals share an error until the next response, since a stack trace is their main cost. */
  #refuse(call: RoutedCall, reason: string = overloadRefusal.reason): void {
    if (this.#error?.message !== reason) this.#error = overloadError(reason);
    call.settle({ error: this.#error });
  }
}

export function overloadError(reason: string = overloadRefusal.reason): RaftError {
  return new RaftError('RAFT_OVERLOADED', 'notDone', reason);
}

/** Decodes a leader's refusal, which the wire carries as text. */
export function isRefusedForOverload(response: Settled): boolean {
  if (!('error' in response)) {
    // A leader that logs results can refuse a command whose entry is in its log.
    const result = response.value as { readonly reason?: unknown; readonly error?: unknown } | null;
    return result?.reason === 'overloaded' && result.error === overloadRefusal.reason;
  }
  const { code, message } = Object(response.error) as Partial<RaftError>;
  return code === 'RAFT_OVERLOADED' && String(message).includes(overloadRefusal.reason);
}
