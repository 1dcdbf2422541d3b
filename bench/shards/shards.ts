/**
 * Benchmarks sharding: the throughput of several groups, the cost of moving slots, and the size of
 * a rebalance.
 */
import { makeBenchFolder } from '../benchProcess.js';
import { whileFounded } from '../kill/killableServers.js';
import { KillCluster } from '../kill/killCluster.js';
import { measureJoin } from './measureJoin.js';
import { measureMove } from './measureMove.js';
import { compareThroughput } from './throughput.js';

/** Prints each missed target, and returns whether all were met. */
export async function run(print: (line: string) => void): Promise<boolean> {
  const [one, three] = await Promise.all([
    KillCluster.create(makeBenchFolder()),
    KillCluster.create(makeBenchFolder(), [], 3),
  ]);
  const missed = await whileFounded(three, async () => {
    const slow = await whileFounded(one, () => compareThroughput(one, three, print));
    print('');
    const moving = await measureMove(three, print);
    print('');
    return [...slow, ...moving, ...(await measureJoin(three, print))];
  });
  for (const line of missed) print(line);
  return missed.length === 0;
}
