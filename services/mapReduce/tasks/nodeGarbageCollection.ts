/**
 * Triggers garbage collection at points where most of the heap is garbage. This works only in
 * processes started with `--expose-gc`. By default V8 lets garbage grow to several times the live
 * data, which would exceed the worker's memory budget.
 */

/** Garbage is collected each time this many bytes have been read. */
const readBytesMax = 8 * 1024 * 1024;

let bytesSinceCollection = 0;

export function collectGarbage(): void {
  bytesSinceCollection = 0;
  globalThis.gc?.();
}

/**
 * Also frees the task's input. V8 keeps the text of the last successful match for `RegExp.input`,
 * and that text can be a whole split. During a task, the app may still need that match.
 */
export function collectAfterTask(): void {
  /^/u.exec('');
  collectGarbage();
}

/**
 * Counts the bytes read from sorted runs, and collects garbage periodically. When many runs are
 * merged, their data lives long enough to reach V8's old generation. V8 rarely collects that
 * generation by itself.
 */
export function collectAfterReading(bytes: number): void {
  bytesSinceCollection += bytes;
  if (bytesSinceCollection > readBytesMax) collectGarbage();
}

const retainedInstances = new Map<unknown, object>();

/**
 * Keeps the latest instance of each class alive. V8 discards a class's optimized code when the last
 * instance is collected. Without this function, that would happen after every task. The instance
 * must hold little memory once its task has ended.
 */
export function retainForJit<T extends object>(instance: T): T {
  retainedInstances.set(instance.constructor, instance);
  return instance;
}
