/**
 * Counts the work and the allocation of the store's commands.
 *
 * The shared primitives (keys, sequences, hashing, patterns, arguments, replies) report here, so a
 * command that is built from them is metered without code of its own. The counters only grow, and
 * counting never throws: `../../../kv/store/commands/budget.ts` takes differences and enforces
 * limits.
 *
 * Invariant: a charge depends only on the command and on the replicated state. It never depends on
 * the shape of a tree, the capacity of a buffer or a copy-on-write generation, which differ between
 * servers. Charges decide results, so changing one needs a new feature level.
 */

import type { Steps } from '../../../../actors/applying/slicing.js';

export const workMeter = {
  /** A step is the work of one node of a Lua script: about 20 ns. */
  steps: 0,
  /** The part of `steps` that this server could avoid. It must never decide a result. */
  savedSteps: 0,
  /** The bytes that were allocated for data and replies, including those that were freed again. */
  bytes: 0,
  /** A long loop should yield once `steps` reaches this number. */
  pauseAt: Infinity,
};

/** A long loop yields after about this many metered steps. */
export const stepsPerPause = 16_384;

/** Runs work that has no budget, such as that of the front end, and makes its pauses fall due. */
export function* withPauses(steps: Steps<void>): Steps<void> {
  for (; ; yield) {
    workMeter.pauseAt = workMeter.steps + stepsPerPause;
    try {
      if (steps.next().done === true) return;
    } finally {
      workMeter.pauseAt = Infinity;
    }
  }
}

export function charge(steps: number): void {
  workMeter.steps += steps;
}

/** Charges for bytes that a loop in JavaScript hashes, compares or decodes. */
export function chargeScan(bytes: number): void {
  workMeter.steps += bytes >>> 3;
}

/** Charges for bytes that are copied in bulk to memory that is soon free again. */
export function chargeCopy(bytes: number): void {
  workMeter.steps += bytes >>> 5;
}

/** Charges for bytes that are copied to memory that the command or the data keeps. */
export function chargeAllocation(bytes: number): void {
  workMeter.steps += bytes >>> 5;
  workMeter.bytes += bytes;
}

/** Notes that a copy which was charged has turned out to be unnecessary on this server. */
export function noteSavedCopy(bytes: number): void {
  workMeter.savedSteps += bytes >>> 5;
}

/** Whether a long loop should yield. Never true in an entry without limits. */
export const isPauseDue = (): boolean => workMeter.steps >= workMeter.pauseAt;
