/**
 * Leader election for applications: at most one candidate runs its work at a time. A leader that
 * loses its lease is notified by an abort signal, and its successor has a higher fencing token.
 *
 * An election is a lock whose waiters are the candidates.
 */
import type { SnapshotFrom } from 'xstate';
import {
  type AcquireOptions,
  acquire,
  type Grant,
  holdersOf,
  type SemaphoreLogic,
} from './acquire.js';
import { type Semaphore, semaphore } from './semaphore.js';

/** The election machine: a semaphore with one permit. */
export const election = semaphore(1);

/** The leadership context, which an elected leader's `work` function receives. */
export interface Leadership {
  /** A fencing token, higher than that of every earlier leader. */
  readonly token: number;
  /** Aborts when leadership is lost or the caller's signal aborts. */
  readonly signal: AbortSignal;
}

/**
 * Waits to be elected leader, and then runs `work`. When `work` ends, resigns and returns the
 * result of `work` or rethrows its error. If leadership is lost, `work` must stop, and `lead` waits
 * to be elected again. If `options.signal` aborts before the election is won, rejects with the
 * signal's reason. A later abort is passed on to `work`, and the leader resigns once `work` has
 * ended.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { election, lead } from 'raftchart/recipes';
 *
 * const machines = replicate({ election });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const reports = machines.actor(cluster, 'election', 'reports');
 * console.log(await lead(reports, async ({ token }) => `led with token ${token}`)); // led
 * await cluster.stop();
 * ```
 */
export async function lead<T>(
  logic: SemaphoreLogic,
  work: (leaderContext: Leadership) => Promise<T> | T,
  options: AcquireOptions = {},
): Promise<T> {
  const { signal, ...others } = options;
  for (;;) {
    const grant = await acquire(logic, { ...others, signal });
    const isAborted = signal?.aborted === true;
    const outcome = isAborted ? undefined : await runAsLeader(grant, work, signal);
    await grant.release();
    if (outcome === undefined) throw signal!.reason;
    if (outcome.type === 'done') return outcome.value;
    if (outcome.type === 'failed') throw outcome.error;
  }
}

/** Returns the name and token of the leader in a snapshot, if there is one. */
export function leaderOf(snapshot: SnapshotFrom<Semaphore>) {
  const [leader] = holdersOf(snapshot);
  return leader === undefined ? undefined : { name: leader.holder, token: leader.token };
}

type LeadershipOutcome<T> =
  | { readonly type: 'done'; readonly value: T }
  | { readonly type: 'failed'; readonly error: unknown }
  | { readonly type: 'lost' };

async function runAsLeader<T>(
  grant: Grant,
  work: (leaderContext: Leadership) => Promise<T> | T,
  callerSignal: AbortSignal | undefined,
): Promise<LeadershipOutcome<T>> {
  const signal =
    callerSignal === undefined ? grant.signal : AbortSignal.any([grant.signal, callerSignal]);
  try {
    const value = await work({ token: grant.token, signal });
    return grant.signal.aborted ? { type: 'lost' } : { type: 'done', value };
  } catch (error) {
    // Ignore the error only if the loss of leadership caused it.
    const isCausedByLoss = grant.signal.aborted && isAbortError(error, signal.reason);
    return isCausedByLoss ? { type: 'lost' } : { type: 'failed', error };
  }
}

function isAbortError(error: unknown, reason: unknown): boolean {
  const { name, cause } = (error ?? {}) as { readonly name?: unknown; readonly cause?: unknown };
  return error === reason || cause === reason || name === 'AbortError';
}
