/**
 * Election of a leader: of all who campaign for an office, exactly one does its work; who loses the
 * office is told so by a signal, and whoever follows has a larger token.
 *
 * An office is a lock whose waiters are its candidates.
 */
import type { SnapshotFrom } from 'xstate';
import { type AcquireOptions, acquire, type Grant, type SemaphoreLogic } from './acquire.js';
import { type Semaphore, semaphore } from './semaphore.js';

/** One leads at a time. */
export const election = semaphore(1);

/** What a leader has. */
export interface Office {
  /** Larger than that of every leader before. */
  readonly token: number;
  /** Aborts when the office is lost, and when the leader is asked to end. */
  readonly signal: AbortSignal;
}

/**
 * Campaigns, and once elected does `work`; when that ends it resigns, and answers with what `work`
 * answered, or rejects with what it threw. Who loses the office has to end its work; then it
 * campaigns again. When the signal in `options` aborts, a candidate leaves with its reason; a
 * leader's own signal aborts, and it resigns once its work has ended.
 */
export async function lead<T>(
  logic: SemaphoreLogic,
  work: (office: Office) => Promise<T> | T,
  options: AcquireOptions = {},
): Promise<T> {
  for (;;) {
    const grant = await acquire(logic, options);
    const isTold = options.signal?.aborted === true;
    const outcome = isTold ? undefined : await termOf(grant, work, options.signal);
    await grant.release();
    if (outcome === undefined) throw options.signal!.reason;
    if (outcome.type === 'done') return outcome.value;
    if (outcome.type === 'failed') throw outcome.error;
  }
}

/** The leader of a snapshot, and its token, if there is one. */
export function leaderOf({ context }: SnapshotFrom<Semaphore>) {
  const [leader] = context.holders;
  return leader === undefined ? undefined : { name: leader.holder, token: leader.token };
}

type Outcome<T> =
  | { readonly type: 'done'; readonly value: T }
  | { readonly type: 'failed'; readonly error: unknown }
  | { readonly type: 'lost' };

async function termOf<T>(
  grant: Grant,
  work: (office: Office) => Promise<T> | T,
  asked: AbortSignal | undefined,
): Promise<Outcome<T>> {
  const signal = asked === undefined ? grant.signal : AbortSignal.any([grant.signal, asked]);
  try {
    const value = await work({ token: grant.token, signal });
    return grant.signal.aborted ? { type: 'lost' } : { type: 'done', value };
  } catch (error) {
    // What ended because of the loss has said nothing new; whatever else went wrong is told.
    const isOfLoss = grant.signal.aborted && isOf(error, signal.reason);
    return isOfLoss ? { type: 'lost' } : { type: 'failed', error };
  }
}

function isOf(error: unknown, reason: unknown): boolean {
  const { name, cause } = (error ?? {}) as { readonly name?: unknown; readonly cause?: unknown };
  return error === reason || cause === reason || name === 'AbortError';
}
