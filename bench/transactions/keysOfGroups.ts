/** Finds keys of the bench that are in other groups than a given one. */
import type { ShardGroupReport } from '../../services/kv/hosting/shardsReport.js';
import { keySlot } from '../../services/kv/store/keySlot.js';
import { allKeys } from '../cluster/workload.js';

/** Picks benchmark keys that belong to different groups. */
export class KeysOfGroups {
  /** The index of each key's group. */
  readonly #groups: readonly number[];
  readonly #count: number;

  constructor(groups: readonly Pick<ShardGroupReport, 'ranges'>[]) {
    this.#count = groups.length;
    this.#groups = allKeys.map((key) => {
      const slot = keySlot(new TextEncoder().encode(key));
      return groups.findIndex(({ ranges }) =>
        ranges.some(({ first, last }) => first <= slot && slot <= last),
      );
    });
  }

  /** Returns `key` and following keys, one from each of `groups` different groups. */
  spread(key: string, groups: number): readonly string[] {
    if (groups > this.#count) throw new RangeError(`there are ${this.#count} groups`);
    const found = new Map<number, string>();
    for (let at = allKeys.indexOf(key); found.size < groups; at = (at + 1) % allKeys.length) {
      const group = this.#groups[at]!;
      if (!found.has(group)) found.set(group, allKeys[at]!);
    }
    return [...found.values()];
  }
}
