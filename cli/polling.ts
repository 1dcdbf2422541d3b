/** Polling loops for waiting until another process makes a condition true. */
import { setTimeout as sleep } from 'node:timers/promises';

export { sleep };

/** Returns a value once a condition holds, and undefined until then. Throwing ends the polling. */
type ConditionCheck<T> = () => T | undefined | Promise<T | undefined>;

const defaultIntervalMs = 20;

/** Calls `check` until it returns a value, and at least once. Returns undefined on timeout. */
export async function poll<T>(
  timeoutMs: number,
  intervalMs: number,
  check: ConditionCheck<T>,
): Promise<T | undefined> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const result = await check();
    if (result !== undefined || performance.now() >= deadlineMs) return result;
    await sleep(intervalMs);
  }
}

/** Like {@link poll}, but throws on timeout. `description` names the awaited condition. */
export async function waitFor<T>(
  description: string | (() => string),
  timeoutMs: number,
  check: ConditionCheck<T>,
): Promise<T> {
  const result = await poll(timeoutMs, defaultIntervalMs, check);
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
