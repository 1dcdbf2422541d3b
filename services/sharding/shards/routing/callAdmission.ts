/**
 * Admission control for the commands in a router's own queues, which the leader does not see. A
 * command is refused before it is sent if it would probably time out in flight, or if the router is
 * under lasting overload (`actors/overload/loadShedder.ts`).
 */
import { LoadShedder, shortTimeoutMs } from '../../../../actors/overload/loadShedder.js';
import { RaftError } from '../../../../actors/raftError.js';
import { overloadRefusal } from '../../../../machines/outcome.js';
import type { RoutedCall, Settled } from './routedCall.js';

/** The longest round trip that is expected, in ms. The leader accounts for its own queue. */
const roundTripMsMax = 200;
const sharedErrorMs = 100;

export class CallAdmission {
  readonly shedder = new LoadShedder();
  /** When each group last completed a command, in monotonic ms. */
  readonly lastResponseMsByGroup = new Map<string, number>();
  /** The two latest round trips. The shorter one counts, since one may span an outage. */
  #roundTripsMs: readonly [number, number] = [0, 0];
  #refusal: { readonly error: RaftError; readonly atMs: number } | undefined;

  onResponse(group: string, sentMs: number, nowMs: number): void {
    this.lastResponseMsByGroup.set(group, nowMs);
    this.#roundTripsMs = [nowMs - sentMs, this.#roundTripsMs[0]];
  }

  /** Ends the calls that should not be sent. `wereRefused` says that the leader refused them. */
  refuseLate(calls: readonly RoutedCall[], nowMs: number, wereRefused = false): void {
    const [latestMs, earlierMs] = this.#roundTripsMs;
    const neededMs = 1.5 * Math.min(roundTripMsMax, latestMs, earlierMs);
    for (const call of calls) {
      if (call.isRedirected || !call.checkOpen(nowMs)) continue;
      const { startMs, timeoutMs, deadlineMs } = call;
      const isLate = wereRefused
        ? (deadlineMs ?? startMs + timeoutMs) - nowMs < shortTimeoutMs
        : (deadlineMs ?? Infinity) - nowMs < Math.min(neededMs, timeoutMs / 2);
      if (this.shedder.sheds(startMs, timeoutMs, nowMs) || isLate)
        call.settle({ error: this.#errorAt(nowMs) });
    }
  }

  /** Calls briefly share an error, because its stack trace is the costliest part of a refusal. */
  #errorAt(atMs: number): RaftError {
    if (this.#refusal === undefined || atMs - this.#refusal.atMs > sharedErrorMs)
      this.#refusal = { error: overloadError(), atMs };
    return this.#refusal.error;
  }

  /** Returns the time that the leader has for a batch: that of its least patient call, in ms. */
  timeoutMsOf(calls: readonly RoutedCall[], nowMs: number): number {
    let ms = Infinity;
    for (const { timeoutMs, deadlineMs = Infinity } of calls) {
      const limitMs = this.shedder.isOverloadedFor(timeoutMs, nowMs) ? shortTimeoutMs : Infinity;
      ms = Math.min(ms, limitMs, Math.ceil(deadlineMs - nowMs));
    }
    return ms;
  }
}

export function overloadError(): RaftError {
  return new RaftError('RAFT_OVERLOADED', 'notDone', overloadRefusal.reason);
}

export function isRefusedForOverload(response: Settled): boolean {
  if (!('error' in response)) {
    // A leader that logs results can refuse a command whose entry is in its log.
    const result = response.value as { readonly reason?: unknown; readonly error?: unknown } | null;
    return result?.reason === 'overloaded' && result.error === overloadRefusal.reason;
  }
  const { code, message } = Object(response.error) as Partial<RaftError>;
  return code === 'RAFT_OVERLOADED' && String(message).includes(overloadRefusal.reason);
}
