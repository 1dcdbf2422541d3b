/** Determines the default and the maximum number of worker processes. */
import { availableParallelism } from 'node:os';
import {
  type CgroupFileReader,
  lowestCgroupLimit,
} from '../../platform/operations/memory/nodeCgroupLimits.js';

/** The most workers that one command or call may start. Each process needs its own memory. */
export const workersMax = 256;

/** The default for a local job: one worker per processor, limited by the CPU quota. */
export function defaultWorkerCount(): number {
  const count = Math.ceil(processorQuota() ?? Number.POSITIVE_INFINITY);
  return Math.max(1, Math.min(workersMax, availableParallelism(), count));
}

/** The CPU quota of this process's cgroups, in processors. `root` is the file system's root. */
export function processorQuota(root?: string): number | undefined {
  return lowestCgroupLimit('cpu', readCpuQuota, root);
}

/** Returns the CPU quota of one cgroup (v1 or v2) in processors: allowed time per period. */
function readCpuQuota(file: CgroupFileReader): number | undefined {
  const v1Files = ['cpu.cfs_quota_us', 'cpu.cfs_period_us'];
  const text = file('cpu.max') || v1Files.map(file).join(' ');
  // An unlimited quota is "max" in cgroup v2 and -1 in v1. Neither matches this pattern.
  const [, quota, period] = /^(\d+)\s+(\d+)/u.exec(text) ?? [];
  return quota === undefined || Number(period) === 0 ? undefined : Number(quota) / Number(period);
}
