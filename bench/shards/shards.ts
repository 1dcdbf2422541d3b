/**
 * Benchmarks sharding: the throughput of several groups, the cost of moving slots, and the size of
 * a rebalance.
 */
import { makeBenchFolder } from '../benchProcess.js';
import { withCluster } from '../kill/killableServers.js';
import { RaftchartCluster } from '../kill/killCluster.js';
import { measureJoin } from './measureJoin.js';
import { measureMove } from './measureMove.js';
import { compareThroughput } from './throughput.js';

/** Prints each missed target, and returns whether all were met. */
export async function run(print: (line: string) => void): Promise<boolean> {
  const [oneGroup, threeGroups] = await Promise.all([
    RaftchartCluster.create(makeBenchFolder()),
    RaftchartCluster.create(makeBenchFolder(), [], 3),
  ]);
  const missed = await withCluster(threeGroups, async () => {
    const missedThroughput = await withCluster(oneGroup, () =>
      compareThroughput(oneGroup, threeGroups, print),
    );
    print('');
    const missedMoves = await measureMove(threeGroups, print);
    print('');
    return [...missedThroughput, ...missedMoves, ...(await measureJoin(threeGroups, print))];
  });
  for (const line of missed) print(line);
  return missed.length === 0;
}
