/** Polling loops for waiting until another process makes a condition true. */

import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../actors/time/clock.js';
import { type ConditionCheck, pollUntil, type RetryPolicy } from '../actors/time/retry.js';

export { sleep };

const clock = systemClock();

/** Calls `check` until it returns a value, and at least once. Returns undefined on timeout. */
export function poll<T>(
  timeoutMs: number,
  policy: RetryPolicy,
  check: ConditionCheck<T>,
): Promise<T | undefined> {
  return pollUntil(clock, policy, timeoutMs, check);
}

/** Like {@link poll}, but throws on timeout. `description` names the awaited condition. */
export async function waitFor<T>(
  description: string | (() => string),
  timeoutMs: number,
  check: ConditionCheck<T>,
): Promise<T> {
  const result = await poll(timeoutMs, 'request', check);
  if (result !== undefined) return result;
  const text = typeof description === 'string' ? description : description();
  throw new Error(`timed out after ${timeoutMs} ms waiting for ${text}`);
}

/** Calls `run(0)`, `run(1)` and so on until `signal` aborts, sleeping `intervalMs` in between. */
export async function repeatUntilAborted(
  intervalMs: number,
  signal: AbortSignal,
  run: (round: number) => Promise<void>,
): Promise<void> {
  for (let round = 0; !signal.aborted; round++) {
    await run(round);
    await sleep(intervalMs, undefined, { signal }).catch(() => {});
  }
}
