/** Helpers for arrays. Calls like `push(...items)` overflow the stack at about 100,000 items. */

export function pushAll<T>(target: T[], items: Iterable<T>): void {
  for (const item of items) target.push(item);
}

/** Returns the smallest value, or Infinity if there is none, like `Math.min`. */
export function minOf(values: Iterable<number>): number {
  let min = Number.POSITIVE_INFINITY;
  for (const value of values) min = Math.min(min, value);
  return min;
}

/** Returns the largest value, or -Infinity if there is none, like `Math.max`. */
export function maxOf(values: Iterable<number>): number {
  let max = Number.NEGATIVE_INFINITY;
  for (const value of values) max = Math.max(max, value);
  return max;
}

/** Returns `length` copies of a value. `Array.from({ length })` is many times slower. */
export function filledArray<T>(length: number, value: T): T[] {
  // oxlint-disable-next-line unicorn/no-new-array
  return new Array<T>(length).fill(value);
}

/** Binary search for the end of the prefix of `items` that satisfies `isBefore`. */
export function partitionPoint<T>(items: readonly T[], isBefore: (item: T) => boolean, from = 0) {
  let low = from;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function isSameList<T>(items: readonly T[], others: readonly T[]): boolean {
  return items.length === others.length && items.every((item, index) => item === others[index]);
}

export function listOf(value: unknown): readonly unknown[] {
  return value === undefined || value === null ? [] : [value].flat();
}

/** Whether a value is an object, but not an array. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
