/**
 * The time limit of the machines' code outside log entries: `migrate` in reads and in the check of
 * an upgrade. Such a call changes no replicated state, so each server may time it out by itself.
 */
import { saveSandboxState } from '../runInSandbox.js';
import type { Interrupter } from './interrupter.js';

/** Code that blocks without using the processor times out after this multiple of the limit. */
export const blockedFactor = 40;

/** Thrown by {@link withinTimeLimit}. */
export class MigrationTimeout extends Error {
  constructor(limitMs: number) {
    const remedy = 'look for an endless loop, or raise stepTimeoutMs';
    super(`the migration timed out after ${limitMs} ms; ${remedy}`);
  }
}

/** Calls a pure function. Throws if it uses more than `limitMs` of processor time. */
export function withinTimeLimit<T>(
  interrupter: Interrupter | undefined,
  limitMs: number,
  compute: () => T,
): T {
  if (interrupter === undefined || limitMs === Number.POSITIVE_INFINITY) return compute();
  // An attempt that was starved by other processes is repeated with more time.
  for (let timeoutMs = 1.2 * limitMs; timeoutMs < blockedFactor * limitMs; timeoutMs *= 2) {
    const restoreSandbox = saveSandboxState();
    const startUsedMs = interrupter.usedMs();
    let result: T;
    if (interrupter.run(() => void (result = compute()), timeoutMs)) return result!;
    restoreSandbox();
    if (interrupter.usedMs() - startUsedMs >= limitMs) break;
  }
  throw new MigrationTimeout(limitMs);
}
