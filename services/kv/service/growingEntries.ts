/**
 * Keeps the long entries of several groups from filling a process's memory at the same time.
 *
 * Each may use all memory that was free when its leader appended it (`dataCeiling.ts`). While the
 * process is over its limit, the entries that add much data therefore run one at a time: each lends
 * its time slices to the oldest. So a runaway script is rolled back before the next one grows. The
 * order of this work changes no result.
 */
import type { Steps } from '../../../actors/applying/slicing.js';

/** An entry that has added less data than this never waits. */
const growthBytesMin = 1024 * 1024;

export class GrowingEntries {
  readonly #running = new Set<Steps<void>>();

  /** Runs the steps of an entry. `contentBytes` returns the size of its group's data. */
  *run(steps: Steps<void>, contentBytes: () => number, isOverLimit: () => boolean): Steps<void> {
    const startBytes = contentBytes();
    for (; this.#advance(steps); yield) {
      if (contentBytes() - startBytes < growthBytesMin) continue;
      this.#running.add(steps);
      for (const oldest of this.#running) {
        if (oldest === steps) break;
        while (this.#running.has(steps) && isOverLimit() && this.#advance(oldest)) yield;
      }
    }
  }

  /** Runs one step, and returns whether more remain. */
  #advance(steps: Steps<void>): boolean {
    try {
      if (steps.next().done !== true) return true;
    } catch {
      // Applying the entry throws the error again, in the group that it belongs to.
    }
    this.#running.delete(steps);
    return false;
  }
}
