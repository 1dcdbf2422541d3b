/**
 * Counts the steps, memory and call depth of the running script.
 *
 * All three are computed from the script and its input alone, so every server stops a script at
 * the same point. The limits and all costs are replicated behaviour: changing one needs a new
 * feature level.
 */

/** Bytes that a run may allocate in total. Garbage is not subtracted. */
export const allocatedBytesMax = 128 * 1024 * 1024;
/**
 * The limit of the call depth, in frames of the host's stack. Together with the deepest expression
 * they fill about half of V8's default stack, even in unoptimized code.
 */
export const depthMax = 3200;

/** Ends the run. `pcall` does not catch it. */
export class LimitExceeded extends Error {
  constructor(readonly limit: 'steps' | 'memory' | 'depth') {
    super(`the script exceeded its limit of ${limit}`);
  }
}

/** Runs are synchronous and never nest, so one meter serves all of them. */
export const meter = { stepsLeft: 0, bytesLeft: 0, depth: 0 };

export function resetMeter(steps: number): void {
  meter.stepsLeft = steps;
  meter.bytesLeft = allocatedBytesMax;
  meter.depth = 0;
}

/** Charges steps. One step is about the work of evaluating one node of the syntax tree. */
export function charge(steps: number): void {
  if ((meter.stepsLeft -= steps) < 0) throw new LimitExceeded('steps');
}

/** Charges for memory. Call it before the allocation. */
export function allocate(bytes: number): void {
  if ((meter.bytesLeft -= bytes) < 0) throw new LimitExceeded('memory');
  charge(bytes >> 4);
}

/** Charges for a new string. */
export function allocateString(length: number): void {
  allocate(length + 32);
}

/** Adds to the call depth. The caller undoes that on return, and `pcall` does after an error. */
export function descend(frames: number): void {
  if ((meter.depth += frames) > depthMax) throw new LimitExceeded('depth');
}

/** Builds a string from parts, and charges for each of them. */
export class StringBuilder {
  length = 0;
  readonly #parts: string[] = [];

  add(part: string): void {
    allocate(part.length + 16);
    charge(4);
    this.length += part.length;
    this.#parts.push(part);
  }

  build(): string {
    return this.#parts.join('');
  }
}
