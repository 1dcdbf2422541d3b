/** What servers cost that do nothing. */

import { sleep } from '../../cli/polling.js';
import { processCpuSeconds, residentBytes } from '../processorTime.js';
import type { Contender } from './contender.js';

const idleMs = 3000;

export interface IdleCost {
  /** CPU use of all servers together, in percent of one core. */
  readonly cpuPercent: number;
  /** Resident memory of each server, in MB. */
  readonly megabytes: readonly number[];
}

/** Samples the idle servers for a few seconds. */
export async function measureIdleCost(contender: Contender): Promise<IdleCost> {
  const { pids } = contender.cluster;
  const cpuSecondsBefore = processCpuSeconds(pids);
  await sleep(idleMs);
  const seconds = processCpuSeconds(pids) - cpuSecondsBefore;
  return {
    cpuPercent: (seconds / (idleMs / 1000)) * 100,
    megabytes: pids.map((pid) => residentBytes(pid) / 1e6),
  };
}
