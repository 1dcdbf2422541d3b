/**
 * The released names that duplicate another one. Each only forwards to its replacement, and the
 * library itself uses none of them.
 */
import type { LeaderCleanup, LeaderContext } from '../actors/applying/leaderContext.js';
import { bootstrapServer } from '../actors/bootstrap.js';
import type { Leadership } from '../services/replicated/recipes/leaderElection.js';
import { now as stepTimeMs } from '../services/replicated/sandbox/stepContext.js';

/** @deprecated Use {@link bootstrapServer}. */
export const foundServer: typeof bootstrapServer = bootstrapServer;

/** @deprecated Use `Date.now()`, which also returns the time of the log entry during a step. */
export function now(): number {
  return stepTimeMs();
}

/** @deprecated Use {@link LeaderContext}. */
export interface Office<C> extends LeaderContext<C> {}

/** @deprecated Use {@link LeaderCleanup}. */
export type LeaveOffice = LeaderCleanup;

/** @deprecated Use {@link Leadership}. */
export interface ElectionOffice extends Leadership {}
