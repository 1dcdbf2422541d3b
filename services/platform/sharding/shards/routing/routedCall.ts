/**
 * One call on its way through a router's queues, batches and redirects, with its deadline and its
 * abort signal.
 *
 * Invariant: a call that has ended is never sent, so the outcome `notDone` is reliable.
 */
import { timerMsMax } from '../../../../../actors/client/deadline.js';
import { RaftError } from '../../../../../actors/raftError.js';
import type { ReadOptions } from '../../../../../actors/server.js';
import type { Cancel, Clock } from '../../../../../actors/time/clock.js';
import { ShardElsewhere, type ShardObjection } from '../../shardable/shardable.js';
import type { ShardRequest } from './shardRequest.js';

export type Settled<T = unknown> = { readonly value: T } | { readonly error: unknown };

export function promiseOf<T>(start: (done: (outcome: Settled<T>) => void) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    start((outcome) => ('error' in outcome ? reject(outcome.error) : resolve(outcome.value))),
  );
}

export type RequestKind = ShardRequest<unknown, unknown>['kind'];

/** The timeout of a command without `timeoutMs`. It restarts with each response of its group. */
export interface IdleTimeout {
  readonly ms: number;
  /** When a group last responded to a command for each shard, in monotonic ms. */
  readonly responseMsByShard: Map<number, number>;
  /** When a shard's current owner last responded to any command, in monotonic ms. */
  ownerResponseMs(shard: number): number;
}

interface Attempt {
  readonly deadlineMs: number | undefined;
  /** Whether the request is a batch. Otherwise it has the call's signal. */
  readonly isShared: boolean;
}

export interface RoutedCallOptions {
  readonly kind: RequestKind;
  readonly request: unknown;
  readonly shards: readonly number[];
  readonly options: ReadOptions | undefined;
  readonly idleTimeout: IdleTimeout | undefined;
  readonly clock: Clock;
  readonly done: (outcome: Settled) => void;
}

/** How long a group's connection gets to report a timeout or an abort itself, in ms. */
const reportWaitMs = 50;
/** How much later than its idle timeout a command may end, together with its batch, in ms. */
const idleToleranceMs = 1_000;

export class RoutedCall {
  readonly kind: RequestKind;
  readonly request: unknown;
  readonly shards: readonly number[];
  readonly options: ReadOptions | undefined;
  readonly startMs: number;
  /** The encoded size of the request, in bytes. Undefined until it has been measured. */
  bytes: number | undefined;
  /** Called once, before the caller gets the outcome. */
  onEnded: (() => void) | undefined;
  /** The latest redirect, which explains a timeout. */
  #redirect: ShardObjection | undefined;
  readonly #clock: Clock;
  readonly #idleTimeout: IdleTimeout | undefined;
  #done: ((outcome: Settled) => void) | undefined;
  /** The request in flight that carries this call. */
  #attempt: Attempt | undefined;
  #cancelTimer: Cancel | undefined;
  readonly #onAbort: (() => void) | undefined;

  /** Throws the reason of a signal that is aborted already. */
  constructor({ kind, request, shards, options, idleTimeout, clock, done }: RoutedCallOptions) {
    options?.signal?.throwIfAborted();
    this.kind = kind;
    this.request = request;
    this.shards = shards;
    this.options = options && { ...options };
    this.#clock = clock;
    this.#idleTimeout = kind === 'execute' ? idleTimeout : undefined;
    this.startMs = clock.monotonicMs();
    this.#done = done;
    // A watch is nearly always in flight, where the group's connection observes the signal.
    if (kind === 'watch') return;
    this.#setTimer(options?.timeoutMs ?? this.#idleTimeout?.ms ?? Infinity, () => this.#onTimer());
    if (options?.signal === undefined) return;
    this.#onAbort = () => this.#abort();
    options.signal.addEventListener('abort', this.#onAbort);
  }

  /** Whether the caller has set a timeout, and still waits. */
  get hasOwnDeadline(): boolean {
    return this.#done !== undefined && this.options?.timeoutMs !== undefined;
  }

  get hasEnded(): boolean {
    return this.#done === undefined;
  }

  /** Whether the call waits for a move or a lock. */
  get isRedirected(): boolean {
    return this.#redirect !== undefined;
  }

  /** When the call times out, in monotonic ms. Undefined if the group's connection decides. */
  get deadlineMs(): number | undefined {
    const [timeoutMs, idle] = [this.options?.timeoutMs, this.#idleTimeout];
    if (timeoutMs !== undefined && this.kind !== 'watch') return this.startMs + timeoutMs;
    if (idle === undefined) return undefined;
    const responseMs = idle.responseMsByShard.get(this.shards[0]!) ?? this.startMs;
    return Math.max(this.startMs, responseMs, idle.ownerResponseMs(this.shards[0]!)) + idle.ms;
  }

  /** Whether the call may be sent. Ends a call that is over, since timers can be late. */
  checkOpen(nowMs: number): boolean {
    const { signal, timeoutMs = this.#idleTimeout?.ms ?? Infinity } = this.options ?? {};
    const isLate = nowMs >= this.startMs + timeoutMs && nowMs >= (this.deadlineMs ?? Infinity);
    if (signal?.aborted === true || isLate) this.#giveUp();
    return this.#done !== undefined;
  }

  onSent(attempt: Attempt): void {
    this.#attempt = attempt;
  }

  /** Ends the attempt. `responseMs` is absent if the group has not responded. */
  onAttemptEnded(responseMs: number | undefined, redirect: ShardObjection | undefined): void {
    this.#redirect = redirect;
    this.#attempt = undefined;
    if (responseMs === undefined) return;
    this.#idleTimeout?.responseMsByShard.set(this.shards[0]!, responseMs);
    // The timer may be waiting for this response. If that is a redirect, the call must still end.
    if (this.hasOwnDeadline && this.deadlineMs! - responseMs < 1)
      this.#setTimer(0, () => this.#onTimer());
  }

  /** Gives the caller its outcome, unless it has one. */
  settle(outcome: Settled): void {
    const done = this.#done;
    if (done === undefined) return;
    this.#done = undefined;
    this.#cancelTimer?.();
    if (this.#onAbort !== undefined)
      this.options!.signal!.removeEventListener('abort', this.#onAbort);
    this.onEnded?.();
    done(outcome);
  }

  #setTimer(ms: number, run: () => void): void {
    this.#cancelTimer?.();
    if (ms <= timerMsMax) this.#cancelTimer = this.#clock.schedule(ms, run);
  }

  #onTimer(): void {
    const [deadlineMs, nowMs] = [this.deadlineMs!, this.#clock.monotonicMs()];
    if (deadlineMs - nowMs >= 1) return this.#setTimer(deadlineMs - nowMs, () => this.#onTimer());
    // If the attempt ends now too, its connection knows better why, and whether it had an effect.
    const attempt = this.#attempt;
    const lateMs = (attempt?.deadlineMs ?? Infinity) - deadlineMs;
    if (lateMs > (this.hasOwnDeadline ? 0 : idleToleranceMs)) return this.#giveUp();
    this.#setTimer(Math.max(0, lateMs) + reportWaitMs, () =>
      attempt === this.#attempt ? this.#giveUp() : this.#onTimer(),
    );
  }

  #abort(): void {
    if (this.#attempt?.isShared === false) this.#setTimer(reportWaitMs, () => this.#giveUp());
    else this.#giveUp();
  }

  #giveUp(): void {
    if (this.#done === undefined) return;
    const { signal, timeoutMs = this.#idleTimeout?.ms } = this.options ?? {};
    const outcome = this.#attempt !== undefined && this.kind === 'execute' ? 'unknown' : 'notDone';
    if (signal?.aborted === true) {
      const cause: unknown = signal.reason;
      if (outcome === 'notDone') return this.settle({ error: cause });
      const error = new RaftError('RAFT_ABORTED', outcome, 'the call was aborted', { cause });
      return this.settle({ error });
    }
    const redirect = this.#redirect && new ShardElsewhere(this.#redirect).message;
    const detail = redirect === undefined ? '' : `; the last answer was: ${redirect}`;
    const message = `no result in ${timeoutMs} ms${detail}`;
    this.settle({ error: new RaftError('RAFT_TIMEOUT', outcome, message) });
  }
}
