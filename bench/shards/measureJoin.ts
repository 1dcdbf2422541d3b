/** How many slots change their group when a third one joins two. */
import { slotCount } from '../../services/kv/store/keySlot.js';
import { without } from '../../services/shards/shardRanges.js';
import type { RaftchartCluster } from '../kill/killCluster.js';
import { applyPlanChange, settledGroups } from './groupsView.js';

const movedSlotsMax = Math.ceil(slotCount / 3);

/**
 * Removes the third group and adds it again, and counts the slots that move. Returns a line if too
 * many do.
 */
export async function measureJoin(
  cluster: RaftchartCluster,
  print: (line: string) => void,
): Promise<readonly string[]> {
  const { name, servers } = (await settledGroups(cluster)).at(-1)!;
  const before = await applyPlanChange(cluster, { type: 'leave', groups: [name] });
  const after = await applyPlanChange(cluster, { type: 'join', groups: { [name]: servers } });
  const moved = after
    .flatMap((group) => {
      const previousRanges = before.find((previous) => previous.name === group.name)?.ranges ?? [];
      return previousRanges.reduce(without, group.ranges);
    })
    .reduce((sum, { first, last }) => sum + last - first + 1, 0);
  print(`A third group joins two: ${moved} slots move (≤ ${movedSlotsMax})`);
  return moved <= movedSlotsMax ? [] : [`missed: a join moves ${moved} slots`];
}
