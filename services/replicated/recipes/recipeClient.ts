/** Code that the clients of locks, queues and other recipes share: ids, retries and watches. */

import { type AnyStateMachine, createActor, type SnapshotFrom } from 'xstate';
import { type Random, systemRandom } from '../../../actors/basics/random.js';
import { RaftError } from '../../../actors/raftError.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { backoffMs, type RetryPolicy, sleep } from '../../../actors/time/retry.js';
import type { EventOptions } from '../client/eventOptions.js';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';

export interface OwnerOptions {
  /** Cancels the operation, which rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** The clock for timers and lease durations. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** The source of random claim ids. Default: the system's random number generator. */
  readonly random?: Random | undefined;
}

interface RetryOptions extends Pick<EventOptions, 'rejectUnhandled'> {
  readonly validForMs?: number;
  readonly isUninterruptible?: boolean;
}

/**
 * The option for an event that may lose a race or follow the end of its lease. No transition takes
 * it then, and the client learns that from the resulting state.
 */
export const mayBeLate = { rejectUnhandled: false } as const;

/** Whether a watcher has received a state. Its context is empty until then, and no recipe's is. */
export function hasState({ context }: { readonly context: object }): boolean {
  return Object.keys(context).length > 0;
}

export class RecipeClient {
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
  /** A random 128-bit id for this client's lease. It is unique even across program restarts. */
  readonly claim: string;

  constructor({ clock = systemClock(), random = systemRandom(), signal }: OwnerOptions) {
    this.clock = clock;
    this.signal = signal;
    const parts = Array.from({ length: 4 }, () => random.integer(2 ** 32, 'claim'));
    this.claim = parts.map((part) => part.toString(16).padStart(8, '0')).join('');
  }

  /**
   * Sends an idempotent event until it is confirmed. Returns the resulting snapshot and the
   * monotonic time at which the event was sent. Retries if the response took longer than
   * `validForMs`, because the lease may have expired. With `isUninterruptible`, a call in flight is
   * not aborted, so the caller always learns whether it acquired a lease that it must release.
   */
  async executeWithRetry<M extends AnyStateMachine>(
    logic: ReplicatedLogic<M>,
    event: Parameters<ReplicatedLogic<M>['execute']>[0],
    options: RetryOptions = {},
  ): Promise<{ readonly snapshot: SnapshotFrom<M>; readonly sentMs: number }> {
    const { validForMs = Infinity, isUninterruptible = false, ...eventOptions } = options;
    for (;;) {
      this.signal?.throwIfAborted();
      const sentMs = this.clock.monotonicMs();
      const callOptions = { ...eventOptions, ...(!isUninterruptible && { signal: this.signal }) };
      try {
        const { snapshot } = await logic.execute(event, callOptions);
        if (this.clock.monotonicMs() - sentMs < validForMs) return { snapshot, sentMs };
        continue;
      } catch (error) {
        this.signal?.throwIfAborted();
        if (!isRetryable(error)) throw error;
      }
      await this.backOff('proposal');
    }
  }

  /** Waits before a retry, or until the signal aborts. */
  backOff(policy: RetryPolicy): Promise<void> {
    return sleep(this.clock, backoffMs(policy), this.signal);
  }

  /** Resolves with the first value that `select` returns, or undefined on timeout or abort. */
  watch<M extends AnyStateMachine, T>(
    logic: ReplicatedLogic<M>,
    timeoutMs: number,
    select: (snapshot: SnapshotFrom<M>) => T | undefined,
  ): Promise<T | undefined> {
    if (this.signal?.aborted === true) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const actor = createActor(logic);
      const endWait = (value: T | undefined) => {
        cancel();
        this.signal?.removeEventListener('abort', abort);
        actor.stop();
        resolve(value);
      };
      const abort = () => endWait(undefined);
      const cancel = this.clock.schedule(timeoutMs, abort);
      this.signal?.addEventListener('abort', abort, { once: true });
      actor.subscribe({
        next: (snapshot) => {
          if (!hasState(snapshot)) return;
          const value = select(snapshot as SnapshotFrom<M>);
          if (value !== undefined) endWait(value);
        },
        // Ignore a failure of the watching actor: the timeout still ends the wait.
        error: () => {},
      });
      actor.start();
    });
  }
}

/** Whether the error is transient, so that sending the command again could succeed. */
function isRetryable(error: unknown): boolean {
  return (
    error instanceof RaftError && error.outcome !== 'done' && !permanentErrorCodes.has(error.code)
  );
}

const permanentErrorCodes = new Set([
  'RAFT_STOPPED',
  'RAFT_TOO_LARGE',
  'RAFT_WRONG_CLUSTER',
  'RAFT_VERSION',
]);
