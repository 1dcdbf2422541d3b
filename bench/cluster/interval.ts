/** Stretches of time, and which of them lie within which: what syncs say about writes. */

/** A time interval, in fractional ms since the Unix epoch. */
export interface Interval {
  readonly startMs: number;
  readonly endMs: number;
}

/** Counts the writes during which at least `serversMin` servers began and completed a sync. */
export function countSyncedWrites(
  writes: readonly Interval[],
  syncs: readonly (readonly Interval[])[],
  serversMin: number,
): number {
  return writes.filter((write) => {
    const servers = syncs.filter((serverSyncs) =>
      serverSyncs.some((sync) => isWithin(sync, write)),
    );
    return servers.length >= serversMin;
  }).length;
}

/** Tolerance for clock differences between processes and for rounding to microseconds. */
const clockToleranceMs = 0.05;

function isWithin(inner: Interval, outer: Interval): boolean {
  return (
    inner.startMs >= outer.startMs - clockToleranceMs &&
    inner.endMs <= outer.endMs + clockToleranceMs
  );
}

/** Several samples are taken, because a preempted process sees a clock tick late. */
const clockSampleCount = 10;

/**
 * Returns the offset from `performance.now()` to Unix time, with sub-millisecond precision, by
 * watching `Date.now()` tick. A tick that is seen late gives too small an offset, so the maximum is
 * used.
 */
export function wallClockOffsetMs(): number {
  return Math.max(...Array.from({ length: clockSampleCount }, offsetAtNextTick));
}

function offsetAtNextTick(): number {
  const before = Date.now();
  let now = before;
  while (now === before) now = Date.now();
  return now - performance.now();
}
