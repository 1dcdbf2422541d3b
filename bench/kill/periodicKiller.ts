/** Periodically kills and restarts a random server while members change or slots move. */
import { sleep } from '../../cli/polling.js';
import { draw } from '../../sim/random.js';
import type { ProcessCluster } from '../harness/processCluster.js';
import type { KillOptions } from './killOptions.js';
import { randomStreams } from './randomStreams.js';

/** The time between kills. It lets a killed server recover first, so that a majority stays up. */
const killIntervalMs = 5_000;
const stopPollMs = 100;

/**
 * Calls `change(0)`, `change(1)` and so on for `changeSeconds`, and kills servers meanwhile.
 * Resolves with the number of kills, once the last killed server has been restarted.
 */
export async function repeatUnderKills(
  cluster: ProcessCluster,
  { seed, changeSeconds }: KillOptions,
  change: (index: number) => Promise<void>,
): Promise<number> {
  let isStopped = false;
  const killRepeatedly = async (): Promise<number> => {
    for (let killCount = 0; ; killCount++) {
      for (let ms = 0; ms < killIntervalMs && !isStopped; ms += stopPollMs) await sleep(stopPollMs);
      if (isStopped) return killCount;
      const { running } = cluster;
      const random = draw(seed, randomStreams.victim, killCount, 0);
      await cluster.restart(running[random % running.length]!);
    }
  };
  const kills = killRepeatedly();
  const endMs = performance.now() + changeSeconds * 1_000;
  try {
    for (let index = 0; performance.now() < endMs; index++) await change(index);
  } finally {
    isStopped = true;
    await kills;
  }
  return kills;
}
