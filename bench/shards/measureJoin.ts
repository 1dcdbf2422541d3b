/** How many slots change their group when a third one joins two. */
import { slotCount } from '../../services/kv/store/keySlot.js';
import { without } from '../../services/shards/shardRanges.js';
import type { KillCluster } from '../kill/killCluster.js';
import { changePlan, settledGroups } from './groupsView.js';

const movedMax = Math.ceil(slotCount / 3);

/**
 * Removes the third group and adds it again, and counts the slots that move. Returns a line if too
 * many do.
 */
export async function measureJoin(
  cluster: KillCluster,
  print: (line: string) => void,
): Promise<readonly string[]> {
  const { name, servers } = (await settledGroups(cluster)).at(-1)!;
  const before = await changePlan(cluster, { type: 'leave', groups: [name] });
  const after = await changePlan(cluster, { type: 'join', groups: { [name]: servers } });
  const moved = after
    .flatMap((group) => {
      const had = before.find((one) => one.name === group.name)?.ranges ?? [];
      return had.reduce(without, group.ranges);
    })
    .reduce((sum, { first, last }) => sum + last - first + 1, 0);
  print(`A third group joins two: ${moved} slots move (≤ ${movedMax})`);
  return moved <= movedMax ? [] : [`missed: a join moves ${moved} slots`];
}
