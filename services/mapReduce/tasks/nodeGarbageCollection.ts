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
 * Lets the next collection free the input of `map`. V8 keeps the text of the last successful match
 * (`RegExp.input`), so an empty match replaces it. Do not call this function during `emit`, after
 * which the app may still read `RegExp.$1`.
 */
export function forgetLastMatch(): void {
  /^/u.exec('');
}

/**
 * Counts the bytes read from sorted runs or from a decoded file, and collects garbage periodically.
 * Such data lives long enough to reach V8's old generation, which V8 rarely collects by itself.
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
