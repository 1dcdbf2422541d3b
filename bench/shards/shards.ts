/** Benchmarks sharding: throughput of several groups, cost of a move, and size of a rebalance. */

import { slotCount } from '../../services/kv/store/keySlot.js';
import { subtractRange } from '../../services/shardable/shardRanges.js';
import { withCluster } from '../harness/processCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import type { Print } from '../table.js';
import { measureMove } from './measureMove.js';
import { applyPlanChange, settledGroups } from './shardedCluster.js';
import { compareThroughput } from './throughput.js';

/** Prints each missed target, and returns whether all were met. */
export async function run(print: Print): Promise<boolean> {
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

const movedSlotsMax = Math.ceil(slotCount / 3);

/** Removes the third group and adds it again. Returns a line if too many slots move. */
async function measureJoin(cluster: RaftchartCluster, print: Print): Promise<string[]> {
  const { name, servers } = (await settledGroups(cluster)).at(-1)!;
  const before = await applyPlanChange(cluster, { type: 'leave', groups: [name] });
  const after = await applyPlanChange(cluster, { type: 'join', groups: { [name]: servers } });
  const moved = after
    .flatMap((group) => {
      const previousRanges = before.find((previous) => previous.name === group.name)?.ranges ?? [];
      return previousRanges.reduce(subtractRange, group.ranges);
    })
    .reduce((sum, { first, last }) => sum + last - first + 1, 0);
  print(`A third group joins two: ${moved} slots move (≤ ${movedSlotsMax})`);
  return moved <= movedSlotsMax ? [] : [`missed: a join moves ${moved} slots`];
}
