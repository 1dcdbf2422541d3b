/**
 * The time limit of the machines' code outside log entries: `migrate` in reads and in the check of
 * an upgrade. Such a call changes no replicated state, so each server may time it out by itself.
 */

import { inCleanScope } from '../../../actors/time/nodeAsyncScope.js';
import type { Interrupter } from '../sandbox/interrupter.js';
import { prepareRecovery } from './interruptions.js';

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
  if (interrupter === undefined || limitMs === Number.POSITIVE_INFINITY)
    return inCleanScope(compute);
  const recover = prepareRecovery(interrupter);
  let result: T;
  const step = (): void => {
    interrupter.beginStep(limitMs);
    try {
      result = compute();
    } finally {
      interrupter.endStep();
    }
  };
  if (interrupter.run(step, limitMs)) return result!;
  recover();
  throw new MigrationTimeout(limitMs);
}
