/**
 * Retries and polls: one table of backoff policies, and the functions that wait by them.
 *
 * Code that repeats an attempt names a policy instead of a number of milliseconds:
 *
 * ```ts
 * if (!isApplied) scheduleRetry(clock, 'proposal', proposeAgain);
 * ```
 *
 * The caller decides whether a retry is safe (see `machines/state/outcome.ts`), and counts the
 * retries if its policy grows. Delays that users configure, such as Raft's timeouts, are not in the
 * table.
 */
import type { Cancel, Clock } from './clock.js';

/** Exponential backoff: the first delay is `firstMs`, and later ones grow up to `maxMs`. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
  /** The ratio of each delay to the previous one. Default: 2. */
  readonly factor?: number;
}

const every = (ms: number): Backoff => ({ firstMs: ms, maxMs: ms });

/** The policies, named after what the caller waits for. */
const policies = {
  /** A shard that a transaction has locked or that a move has frozen. */
  lockedShard: every(2),
  /** A pause in the writes that invalidated a read. */
  contendedRead: every(5),
  /** The new owner of a shard or of the leadership, which is already chosen. */
  handover: every(10),
  /** A leader that accepts a request, or a step of a server that takes a few round trips. */
  request: every(20),
  /** Another server, after one has failed. */
  failover: every(50),
  /** The next attempt at a log entry or a read that had no effect. */
  proposal: every(100),
  /** The progress of work that takes seconds, such as a job or an operator's command. */
  progress: every(200),
  /** A server that has failed, or that belongs to the wrong group. */
  unavailable: every(500),
  /** A condition that rarely changes, such as a full disk, a memory limit or an old release. */
  background: every(1_000),
  /** The next attempt to start, stop or replace a group's server. */
  repair: every(2_000),

  /** A server that accepts a watch. */
  watch: { firstMs: 20, maxMs: 1_000 },
  /** A group that has no memory for messages. Each attempt runs their steps on its leader. */
  fullReceiver: { firstMs: 100, maxMs: 2_000 },
  /** A cluster that has refused an event of `actor.send` for overload, or has no leader. */
  queuedEvent: { firstMs: 100, maxMs: 1_000 },
  /** A higher feature level. It starts short, as the servers of a new cluster connect at once. */
  featureLevel: { firstMs: 10, maxMs: 250 },
  /** A web server that responds to a browser. The caller adds jitter. */
  web: { firstMs: 100, maxMs: 3_000 },
  /** The end of the lock conflict or the writes that made a whole transaction start over. */
  transaction: { firstMs: 1, maxMs: 32 },
  /** A participant that was busy or did not respond to its coordinator. */
  participant: { firstMs: 1, maxMs: 64 },
  /** A destination that failed a probe or rejected a move. */
  move: { firstMs: 200, maxMs: 3_000 },
  /** A group that did not respond to the plan. */
  planBroadcast: { firstMs: 200, maxMs: 5_000 },
  /** Groups that leave or recover. It grows, because each poll is an entry in every group's log. */
  planReports: { firstMs: 400, maxMs: 10_000, factor: 1.5 },
} as const satisfies Record<string, Backoff>;

/** The name of a policy, or a backoff that depends on settings. */
export type RetryPolicy = keyof typeof policies | Backoff;

/** Returns the delay before an attempt that follows `retryCount` earlier retries, in ms. */
export function backoffMs(policy: RetryPolicy, retryCount = 0): number {
  const backoff: Backoff = typeof policy === 'string' ? policies[policy] : policy;
  const { firstMs, maxMs, factor = 2 } = backoff;
  let ms = firstMs;
  // Multiplication gives the same result in every engine, which `**` does not.
  for (let i = 0; i < retryCount && ms > 0 && ms !== maxMs; i++) ms = Math.min(maxMs, ms * factor);
  return ms;
}

/** Calls `run` once, after {@link backoffMs}. */
export function scheduleRetry(
  clock: Pick<Clock, 'schedule'>,
  policy: RetryPolicy,
  run: () => void,
  retryCount = 0,
): Cancel {
  return clock.schedule(backoffMs(policy, retryCount), run);
}

/** The part of `AbortSignal` that `sleep` needs. The simulator is compiled without that type. */
interface Abortable {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void, options: { once: boolean }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/**
 * Resolves after `ms`, or earlier if `signal` aborts or the callback that `subscribe` receives is
 * called. It never rejects.
 */
export function sleep(
  clock: Pick<Clock, 'schedule'>,
  ms: number,
  signal?: Abortable,
  subscribe?: (wake: () => void) => void,
): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const wake = (): void => {
      cancel();
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const cancel = clock.schedule(ms, wake);
    signal?.addEventListener('abort', wake, { once: true });
    subscribe?.(wake);
  });
}

/** Returns a value once a condition holds, and undefined until then. Throwing ends the polling. */
export type ConditionCheck<T> = () => T | undefined | Promise<T | undefined>;

/** Calls `check` until it returns a value, and at least once. Returns undefined on timeout. */
export async function pollUntil<T>(
  clock: Pick<Clock, 'schedule' | 'monotonicMs'>,
  policy: RetryPolicy,
  timeoutMs: number,
  check: ConditionCheck<T>,
): Promise<T | undefined> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (let retryCount = 0; ; retryCount++) {
    const result = await check();
    if (result !== undefined || clock.monotonicMs() >= deadlineMs) return result;
    await sleep(clock, backoffMs(policy, retryCount));
  }
}

/** How long a call may take with all its retries, unless it names a timeout, in ms. */
export const defaultTimeoutMs = 5_000;
