/** Waiting in real time, for tests of real processes, sockets and files. */
import { inject, vi } from 'vitest';

/**
 * Timeout that only ends a hung test, in ms. It is far longer than even a busy machine needs, and
 * shorter than the test's own timeout, so that the failure says what the test was waiting for.
 */
export const hangTimeoutMs = inject('mode') === 'compiled' ? 45_000 : 240_000;

/** Retries `attempt` until it does not throw. On timeout, rejects with its last error. */
export function eventually<T>(attempt: () => T | Promise<T>): Promise<T> {
  return vi.waitFor(attempt, { timeout: hangTimeoutMs, interval: 20 });
}

/** Sleeps briefly between two attempts. Tests must not depend on the duration. */
export function shortSleep(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 10));
}
