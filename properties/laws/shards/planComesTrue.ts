/** Convergence: undisturbed groups end up with exactly the shards that the newest plan assigns. */
import type { ShardStatus } from '../../../services/shards/shardStatus.js';
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { ShardView } from './shardView.js';
import { NewestStates } from './shardView.js';

export function planComesTrue(view: ShardView): GroupsLaw {
  return {
    name: 'The Plan Comes True',
    sentence:
      'Once the faults are over, each group has the shards that the newest plan assigns it.',
    watch() {
      const sometimes = { 'a plan came true': 0 };
      const states = new NewestStates(view);
      return {
        sometimes,
        appliedIn: (applied) => void states.record(applied),
        isWaiting: () => difference(states.all) !== undefined,
        allLeftAlone() {
          if (states.all.some(([, { plan }]) => plan.number > 0)) sometimes['a plan came true']++;
          return difference(states.all);
        },
      };
    },
  };
}

/** Describes the first difference from the newest plan. Undefined if there is none, or no plan. */
function difference(statuses: readonly (readonly [string, ShardStatus])[]): string | undefined {
  const plans = statuses.map(([, { plan }]) => plan);
  const plan = plans.reduce((newest, candidate) =>
    candidate.number > newest.number ? candidate : newest,
  );
  if (plan.number === 0) return undefined;
  for (const [name, { owned }] of statuses) {
    const wanted = plan.ranges.filter(({ group }) => group === name).map(rangeText);
    const actual = owned.map(rangeText);
    if (wanted.join() === actual.join()) continue;
    return `${name} has shards ${actual.join() || 'none'} instead of ${wanted.join() || 'none'}`;
  }
  return undefined;
}

const rangeText = ({ first, last }: { readonly first: number; readonly last: number }) =>
  `${first}-${last}`;
