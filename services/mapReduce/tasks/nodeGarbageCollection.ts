/**
 * Triggers garbage collection at points where most of the heap is garbage. This works only in
 * processes started with `--expose-gc`. By default V8 lets garbage grow to several times the live
 * data, which would exceed the worker's memory budget.
 */

/** Garbage is collected each time this many bytes have been read. */
const readBytesMax = 8 * 1024 * 1024;

let readBytes = 0;

export function collectGarbage(): void {
  readBytes = 0;
  globalThis.gc?.();
}

/**
 * Counts the bytes read from sorted runs, and collects garbage periodically. In a merge of many
 * runs, the data lives long enough to be promoted to the old generation, which V8 rarely collects.
 */
export function collectAfterReading(bytes: number): void {
  readBytes += bytes;
  if (readBytes > readBytesMax) collectGarbage();
}

const retainedInstances = new Map<unknown, object>();

/**
 * Retains the latest instance of each class. V8 discards a class's optimized code when its last
 * instance is collected, which would happen after every task. The instance must be small once its
 * task has ended.
 */
export function retainForJit<T extends object>(instance: T): T {
  retainedInstances.set(instance.constructor, instance);
  return instance;
}
