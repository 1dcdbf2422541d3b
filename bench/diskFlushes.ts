/** Reads Linux's counters of disk flush requests. */
import { readFileSync } from 'node:fs';

/** Returns each disk's flush requests since boot. Empty if the kernel does not count them. */
export function readFlushCounts(): Map<string, number> {
  try {
    return parseFlushCounts(readFileSync('/proc/diskstats', 'utf8'));
  } catch {
    return new Map();
  }
}

/** Parses the flush counts from /proc/diskstats. Kernels before 5.5 do not report them. */
export function parseFlushCounts(diskstats: string): Map<string, number> {
  const flushes = new Map<string, number>();
  for (const line of diskstats.split('\n')) {
    const fields = line.trim().split(/\s+/);
    if (fields.length >= 20) flushes.set(fields[2]!, Number(fields[18]));
  }
  return flushes;
}

/** Returns the number of flush requests that the busiest disk received between two samples. */
export function flushesBetween(
  before: ReadonlyMap<string, number>,
  after: ReadonlyMap<string, number>,
): number {
  return Math.max(0, ...[...after].map(([disk, count]) => count - (before.get(disk) ?? 0)));
}
