/**
 * A cache of which group owns each slot. It is filled from three sources, in order of priority: the
 * groups hosted here, the responses of remote groups, and the plan. An entry may be stale. A
 * request then reaches the wrong group, and that group redirects the request.
 */

import {
  ownerOf,
  rangeContaining,
  type Shards,
  subtractRange,
} from '../../shardable/shardRanges.js';
import {
  isMember,
  type ShardConfiguration,
  supersedes,
  unplanned,
} from '../../shards/shardConfiguration.js';
import type { OpenMove, ShardStatus } from '../../shards/shardStatus.js';
import { slotCount } from '../store/keySlot.js';
import type { HostedGroup } from './hostedGroup.js';

export class RoutingTable {
  readonly #hosted: readonly HostedGroup[];
  /** The statuses of the hosted groups at the last refresh. */
  #statuses: ShardStatus[] = [];
  #plan = unplanned;
  /**
   * The cached owner of each slot. An entry is valid only if it was written in the current
   * generation of the cache.
   */
  readonly #owners = Array.from<string>({ length: slotCount }).fill('');
  readonly #generations = new Uint32Array(slotCount);
  #generation = 0;
  /** Owners learned from remote groups, by slot. */
  readonly #learnedOwners = new Map<number, string>();

  constructor(hosted: readonly HostedGroup[]) {
    this.#hosted = hosted;
  }

  /** The newest plan (assignment of slots to groups) known to this process. */
  get plan(): ShardConfiguration {
    this.#refresh();
    return this.#plan;
  }

  groupOf(slot: number): string {
    this.#refresh();
    return this.#groupOf(slot);
  }

  #groupOf(slot: number): string {
    if (this.#generations[slot] !== this.#generation) this.cacheOwner(slot, this.findOwner(slot));
    return this.#owners[slot]!;
  }

  /** Whether a slot is known to be migrating away from a hosted group. */
  isMoving(slot: number): boolean {
    return this.moveOf(slot) !== undefined;
  }

  /** Returns the migration that is moving a slot away from a hosted group, if there is one. */
  moveOf(slot: number): OpenMove | undefined {
    this.#refresh();
    for (const { open } of this.#statuses) {
      const move = rangeContaining(open, slot);
      if (move !== undefined) return move;
    }
    return undefined;
  }

  /** Records a redirect: `group` owns `slot`. */
  learnOwner(slot: number, group: string): void {
    this.#learnedOwners.set(slot, group);
    this.cacheOwner(slot, group);
  }

  /** Records the slots that a remote group reports as its own. */
  learnStatus(group: string, { owned, open }: ShardStatus): void {
    const retainedRanges = open.reduce((remaining, move) => subtractRange(remaining, move), owned);
    for (const { first, last } of retainedRanges) {
      for (let slot = first; slot <= last; slot++) this.#learnedOwners.set(slot, group);
    }
    this.#generation++;
  }

  /** Returns the slot ranges of every group. */
  rangesByGroup(): ReadonlyMap<string, readonly Shards[]> {
    this.#refresh();
    const byGroup = new Map<string, Shards[]>();
    for (let slot = 0; slot < slotCount; slot++) {
      const group = this.#groupOf(slot);
      const ranges = byGroup.get(group) ?? [];
      byGroup.set(group, ranges);
      const isAdjacent = ranges.at(-1)?.last === slot - 1;
      ranges.push({ first: isAdjacent ? ranges.pop()!.first : slot, last: slot });
    }
    return byGroup;
  }

  /** Invalidates the cache if a hosted group's status has changed. The check is cheap. */
  #refresh(): void {
    const hosted = this.#hosted;
    let isUnchanged = this.#statuses.length === hosted.length;
    for (let index = 0; isUnchanged && index < hosted.length; index++) {
      isUnchanged = hosted[index]!.shardStatus() === this.#statuses[index];
    }
    if (isUnchanged) return;
    this.#statuses = hosted.map((group) => group.shardStatus());
    const plans = this.#statuses.map(({ plan }) => plan);
    this.#plan = plans.reduce((best, plan) => (supersedes(plan, best) ? plan : best));
    this.#generation++;
  }

  findOwner(slot: number): string {
    const owner = this.#hostedOwner(slot);
    if (owner !== undefined) return owner;
    const plan = this.#plan;
    const learnedOwner = this.#learnedOwners.get(slot);
    const isUsable =
      learnedOwner !== undefined && (plan.number === 0 || isMember(plan, learnedOwner));
    return (isUsable ? learnedOwner : ownerOf(plan.ranges, slot)) ?? this.#hosted[0]!.name;
  }

  /**
   * Returns the hosted group that owns a slot, if any. During a migration, two hosted groups may
   * both claim the slot. A group that is migrating the slot away is then chosen last. Among the
   * others, a group led by this process is preferred.
   */
  #hostedOwner(slot: number): string | undefined {
    let stableOwner: string | undefined;
    let migratingOwner: string | undefined;
    for (let index = 0; index < this.#hosted.length; index++) {
      const { owned, open } = this.#statuses[index]!;
      if (rangeContaining(owned, slot) === undefined) continue;
      const group = this.#hosted[index]!;
      if (rangeContaining(open, slot) !== undefined) migratingOwner ??= group.name;
      else if (group.leaderId() === group.serverId) return group.name;
      else stableOwner ??= group.name;
    }
    return stableOwner ?? migratingOwner;
  }

  cacheOwner(slot: number, group: string): void {
    this.#owners[slot] = group;
    this.#generations[slot] = this.#generation;
  }
}
