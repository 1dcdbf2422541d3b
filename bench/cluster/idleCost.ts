/** What servers cost that do nothing. */

import { sleep } from '../../cli/polling.js';
import { processorSeconds, residentBytes } from '../processorTime.js';
import type { Contender } from './contender.js';

const idleMs = 3000;

export interface IdleCost {
  /** CPU use of all servers together, in percent of one core. */
  readonly percent: number;
  /** Resident memory of each server, in MB. */
  readonly megabytes: readonly number[];
}

/** Samples the idle servers for a few seconds. */
export async function idleCost(contender: Contender): Promise<IdleCost> {
  const { pids } = contender.cluster;
  const before = processorSeconds(pids);
  await sleep(idleMs);
  const seconds = processorSeconds(pids) - before;
  return {
    percent: (seconds / (idleMs / 1000)) * 100,
    megabytes: pids.map((pid) => residentBytes(pid) / 1e6),
  };
}
