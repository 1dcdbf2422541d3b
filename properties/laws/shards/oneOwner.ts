/** Safety of shard moves: in the groups' newest states, no shard is served twice or lost. */
import type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../../../sim/groups/groupsLaw.js';
import type { ShardView } from './shardView.js';
import { NewestStates } from './shardView.js';

export function oneOwner(view: ShardView): GroupsLaw {
  return {
    name: 'One Owner',
    sentence: 'A shard is served by at most one group, and is always owned by one or migrating.',
    watch: () => new OneOwner(view),
  };
}

class OneOwner implements GroupsWatch {
  readonly sometimes = {
    'a shard was on its way': 0,
    'a shard came to another group': 0,
    'a shard came back to where it had been': 0,
    'two moves were under way at once': 0,
  };
  readonly #view: ShardView;
  readonly #states: NewestStates;
  /** The shards that each group serves. */
  readonly #serving = new Map<string, readonly number[]>();
  /** The groups that have served each shard. */
  readonly #pastOwners = new Map<number, Set<string>>();

  constructor(view: ShardView) {
    this.#view = view;
    this.#states = new NewestStates(view);
  }

  appliedIn(applied: AppliedInGroup): string | undefined {
    if (!this.#states.record(applied)) return undefined;
    const { group, machine } = applied;
    const shards = Array.from({ length: this.#view.shardCount }, (_, shard) => shard);
    const serving = shards.filter((shard) => this.#view.serves(machine, shard));
    const before = this.#serving.get(group) ?? [];
    this.#serving.set(group, serving);
    this.#countMoves();
    for (const shard of serving) if (!before.includes(shard)) this.#countOwner(shard, group);
    return this.#checkOwners(group, shards);
  }

  #checkOwners(name: string, shards: readonly number[]): string | undefined {
    for (const shard of shards) {
      const serving = [...this.#serving].filter(([, served]) => served.includes(shard));
      if (serving.length > 1) {
        return `${serving.map(([group]) => group).join(' and ')} both serve shard ${shard}`;
      }
      const isOwned = this.#states.all.some(([, { owned }]) =>
        owned.some(({ first, last }) => first <= shard && shard <= last),
      );
      if (this.#pastOwners.has(shard) && !isOwned) {
        return `no group has shard ${shard} since ${name} released it`;
      }
    }
    return undefined;
  }

  #countMoves(): void {
    const moves = this.#states.all.reduce((sum, [, { open }]) => sum + open.length, 0);
    if (moves > 0) this.sometimes['a shard was on its way']++;
    if (moves > 1) this.sometimes['two moves were under way at once']++;
  }

  #countOwner(shard: number, group: string): void {
    const pastOwners = this.#pastOwners.get(shard) ?? new Set();
    this.#pastOwners.set(shard, pastOwners);
    if (pastOwners.has(group) && pastOwners.size > 1) {
      this.sometimes['a shard came back to where it had been']++;
    } else if (!pastOwners.has(group) && pastOwners.size > 0)
      this.sometimes['a shard came to another group']++;
    pastOwners.add(group);
  }
}
