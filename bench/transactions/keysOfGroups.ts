/** Finds keys of the bench that are in other groups than a given one. */
import type { ShardGroupReport } from '../../services/kv/hosting/shardsReport.js';
import { keySlot } from '../../services/kv/store/keySlot.js';
import { benchKeys } from '../cluster/workload.js';

/** Picks benchmark keys that belong to different groups. */
export class CrossGroupKeys {
  /** The index of each key's group. */
  readonly #groupIndexes: readonly number[];
  readonly #groupCount: number;

  constructor(groups: readonly Pick<ShardGroupReport, 'ranges'>[]) {
    this.#groupCount = groups.length;
    this.#groupIndexes = benchKeys.map((key) => {
      const slot = keySlot(new TextEncoder().encode(key));
      return groups.findIndex(({ ranges }) =>
        ranges.some(({ first, last }) => first <= slot && slot <= last),
      );
    });
  }

  /** Returns `key` and following keys, one from each of `groups` different groups. */
  acrossGroups(key: string, groups: number): readonly string[] {
    if (groups > this.#groupCount) throw new RangeError(`there are ${this.#groupCount} groups`);
    const keyByGroup = new Map<number, string>();
    for (
      let index = benchKeys.indexOf(key);
      keyByGroup.size < groups;
      index = (index + 1) % benchKeys.length
    ) {
      const group = this.#groupIndexes[index]!;
      if (!keyByGroup.has(group)) keyByGroup.set(group, benchKeys[index]!);
    }
    return [...keyByGroup.values()];
  }
}
