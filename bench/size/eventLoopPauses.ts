/** Measures this process's event-loop pauses and live memory. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { percentile } from '../percentile.js';

/** The longest event-loop pause allowed: half of the minimum election timeout. */
export const pauseMsMax = 100;

/** Records how long each step of some work blocks the event loop, including garbage collection. */
export class LoopPauses {
  readonly #stepsMs: number[] = [];
  #stepStartMs = performance.now();

  /** Ends a step, and yields to the event loop. */
  async endStep(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
    const now = performance.now();
    this.#stepsMs.push(now - this.#stepStartMs);
    this.#stepStartMs = now;
  }

  get totalMs(): number {
    return this.#stepsMs.reduce((sum, ms) => sum + ms, 0);
  }

  get longestMs(): number {
    return this.#stepsMs.reduce((longest, ms) => Math.max(longest, ms), 0);
  }

  /** The 99th percentile of the step durations, in ms. */
  get p99Ms(): number {
    return percentile(Float64Array.from(this.#stepsMs).sort(), 99);
  }
}

/** Reads a snapshot, one slice per event-loop tick. Appends the slices to `slices`, if given. */
export async function readSnapshot(
  machine: { snapshot(): Iterable<Uint8Array> },
  slices?: Uint8Array[],
) {
  const startMs = performance.now();
  const view = machine.snapshot();
  const freezeMs = performance.now() - startMs;
  const pauses = new LoopPauses();
  let bytes = 0;
  for (const slice of view) {
    bytes += slice.length;
    slices?.push(slice);
    await pauses.endStep();
  }
  return { freezeMs, pauses, bytes };
}

/** Returns the bytes on the heap and in array buffers after two full garbage collections. Slow. */
export function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  collectGarbage();
  // A second collection frees the off-heap memory of objects that the first one found dead.
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external; // `external` includes the array buffers.
}
