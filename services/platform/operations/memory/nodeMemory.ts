/** Finds how much memory the process may use. */
import { totalmem } from 'node:os';
import { type CgroupFileReader, lowestCgroupLimit } from './nodeCgroupLimits.js';

/**
 * Returns the total memory of the container or machine, in bytes. `root` is the root of the file
 * system.
 */
export function memoryBytes(root?: string): number {
  return Math.min(
    totalmem(),
    lowestCgroupLimit('memory', readMemoryLimit, root) ?? Number.POSITIVE_INFINITY,
  );
}

/**
 * Reads a cgroup's memory limit. If there is no limit, cgroup v2 reports "max", and v1 reports
 * about 2^63.
 */
function readMemoryLimit(readFile: CgroupFileReader): number | undefined {
  const text = readFile('memory.max') || readFile('memory.limit_in_bytes');
  return /^\d+\s*$/u.test(text) ? Number(text) : undefined;
}
