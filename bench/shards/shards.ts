/** What it costs to divide the keys among groups, and to move them. */
import { makeBenchFolder } from '../benchProcess.js';
import { whileFounded } from '../kill/killableServers.js';
import { KillCluster } from '../kill/killCluster.js';
import { measureJoin } from './measureJoin.js';
import { measureMove } from './measureMove.js';
import { compareThroughput } from './throughput.js';

/** Answers whether every target was met, after a line for each that was not. */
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
