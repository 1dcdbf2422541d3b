/** Medians and percentiles. */

/** Returns the median. Throws a RangeError if `values` is empty. */
export function median(values: readonly number[]): number {
  if (values.length === 0) throw new RangeError('cannot take the median of no values');
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  if (sorted.length % 2 === 1) return sorted[middle]!;
  return (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/** Returns the nearest-rank percentile of ascending values, or NaN if there are none. */
export function percentile(sorted: ArrayLike<number>, percent: number): number {
  const rank = Math.ceil((sorted.length * percent) / 100);
  return sorted[Math.max(rank, 1) - 1] ?? Number.NaN;
}
