/** Liveness of shard moves: once the faults are over, every move completes or is aborted. */
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { ShardView } from './shardView.js';
import { NewestStates } from './shardView.js';

export function movesFinish(view: ShardView): GroupsLaw {
  return {
    name: 'Nobody Holds for Ever',
    sentence: 'Once the faults are over, no shard stays in migration.',
    watch() {
      const sometimes = { 'all moves had ended when groups were left alone': 0 };
      const states = new NewestStates(view);
      const openMoves = () =>
        states.all.flatMap(([group, { open }]) => open.map((move) => ({ ...move, group })));
      return {
        sometimes,
        appliedIn: (applied) => void states.record(applied),
        isWaiting: () => openMoves().length > 0,
        allLeftAlone() {
          const [move] = openMoves();
          if (move === undefined) {
            sometimes['all moves had ended when groups were left alone']++;
            return undefined;
          }
          const { first, last, group, to } = move;
          return `shards ${first} to ${last} are still migrating from ${group} to ${to}`;
        },
      };
    },
  };
}
