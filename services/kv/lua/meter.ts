/**
 * Counts the steps, memory and call depth of the running script.
 *
 * All three are computed from the script and its input alone, so every server stops a script at
 * the same point. The limits and all costs are replicated behaviour: changing one needs a new
 * feature level.
 */

/** The bytes that a script may allocate by default. One that pauses gets its garbage refunded. */
export const allocatedBytesMax = 128 * 1024 * 1024;
/**
 * The maximum call depth, in JavaScript stack frames. Even with the most deeply nested expression
 * on top, and in unoptimized code, a script then uses only about half of V8's default stack.
 */
export const depthMax = 3200;

/** Aborts a script that has exceeded a limit. `pcall` does not catch it. */
export class LimitExceeded extends Error {
  constructor(readonly limit: 'steps' | 'memory' | 'depth' | 'loop') {
    super(`the script exceeded its limit of ${limit}`);
  }
}

/** A longer string is never refunded, because a short substring can keep it in memory. */
export const shortStringMax = 256;

/** The running script's budget. Scripts never nest, and one that pauses saves a copy. */
export const meter = {
  stepsLeft: 0,
  bytesLeft: 0,
  bytesMax: allocatedBytesMax,
  /** Whether the script runs by the rules of feature level 6. */
  hasLevel6: false,
  /** How many more turns the loops without an exit may take (`endlessLoops.ts`). */
  endlessTurnsLeft: Infinity,
  /** Counts the uses of state outside Lua's values: commands, random numbers and `gmatch`. */
  hiddenStateUses: 0,
  depth: 0,
  /** The allocated bytes that are never refunded. */
  pinnedBytes: 0,
  /** A library function pauses once `stepsLeft` is below this number. */
  libraryPauseAt: -Infinity,
  /** A block pauses on entry once `stepsLeft` is below this number. */
  blockPauseAt: -Infinity,
};

export function resetMeter(steps: number, bytesMax = allocatedBytesMax): void {
  meter.stepsLeft = steps;
  meter.bytesLeft = meter.bytesMax = bytesMax;
  meter.hasLevel6 = false;
  meter.endlessTurnsLeft = Infinity;
  meter.hiddenStateUses = 0;
  meter.depth = 0;
  meter.pinnedBytes = 0;
  meter.libraryPauseAt = meter.blockPauseAt = -Infinity;
}

/**
 * Deducts steps from the script's budget. A step is about the work of evaluating one syntax node.
 */
export function charge(steps: number): void {
  if ((meter.stepsLeft -= steps) < 0) throw new LimitExceeded('steps');
}

/** Deducts bytes from the script's memory budget. Call it before allocating them. */
export function allocate(bytes: number): void {
  if ((meter.bytesLeft -= bytes) < 0) throw new LimitExceeded('memory');
  charge(bytes >> 4);
}

/** Deducts the size of a new string from the script's memory budget. */
export function allocateString(length: number): void {
  allocate(length + 32);
  if (length > shortStringMax) pin(length);
}

/** Excludes allocated bytes from refunds, because a count of the reachable values misses them. */
export function pin(bytes: number): void {
  meter.pinnedBytes += bytes;
}

/** Increases the call depth. The caller must restore it on return. After an error, `pcall` does. */
export function descend(frames: number): void {
  if ((meter.depth += frames) > depthMax) throw new LimitExceeded('depth');
}

/** Builds a string from parts, and deducts each part from the script's memory budget. */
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
    if (this.length > shortStringMax) pin(this.length);
    return this.#parts.join('');
  }
}
