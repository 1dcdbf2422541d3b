/**
 * A cache of which group owns each slot. Its sources, by priority: the groups hosted here,
 * responses of remote groups, and the plan. An entry may be stale, in which case the group that
 * receives a request redirects it.
 */
import {
  isMember,
  replaces,
  type ShardConfiguration,
  unplanned,
} from '../../shards/shardConfiguration.js';
import { ownerOf, rangeWith, type Shards, without } from '../../shards/shardRanges.js';
import type { OpenMove, ShardStatus } from '../../shards/shardStatus.js';
import { slotCount } from '../store/keySlot.js';
import type { HostedGroup } from './hostedGroup.js';

export class SlotWhereabouts {
  readonly #hosted: readonly HostedGroup[];
  /** The statuses of the hosted groups at the last refresh. */
  #statuses: ShardStatus[] = [];
  #plan = unplanned;
  /** Cached owner by slot. An entry is valid only if its generation is the current one. */
  readonly #groups = Array.from<string>({ length: slotCount }).fill('');
  readonly #generations = new Uint32Array(slotCount);
  #generation = 0;
  /** Owners learned from remote groups, by slot. */
  readonly #told = new Map<number, string>();

  constructor(hosted: readonly HostedGroup[]) {
    this.#hosted = hosted;
  }

  /** The newest plan known to this process. */
  get plan(): ShardConfiguration {
    this.#look();
    return this.#plan;
  }

  groupOf(slot: number): string {
    this.#look();
    return this.#groupOf(slot);
  }

  #groupOf(slot: number): string {
    if (this.#generations[slot] !== this.#generation) this.#keep(slot, this.#find(slot));
    return this.#groups[slot]!;
  }

  /** Whether a slot is known to be migrating away from a hosted group. */
  isMoving(slot: number): boolean {
    return this.moveOf(slot) !== undefined;
  }

  /** Returns that migration, if any. */
  moveOf(slot: number): OpenMove | undefined {
    this.#look();
    for (const { open } of this.#statuses) {
      const move = rangeWith(open, slot);
      if (move !== undefined) return move;
    }
    return undefined;
  }

  /** Records a redirect: `group` owns `slot`. */
  learn(slot: number, group: string): void {
    this.#told.set(slot, group);
    this.#keep(slot, group);
  }

  /** Records the slots that a remote group reports as its own. */
  hear(group: string, { owned, open }: ShardStatus): void {
    const staying = open.reduce((left, move) => without(left, move), owned);
    for (const { first, last } of staying) {
      for (let slot = first; slot <= last; slot++) this.#told.set(slot, group);
    }
    this.#generation++;
  }

  /** Returns the slot ranges of every group. */
  all(): ReadonlyMap<string, readonly Shards[]> {
    this.#look();
    const byGroup = new Map<string, Shards[]>();
    for (let slot = 0; slot < slotCount; slot++) {
      const group = this.#groupOf(slot);
      const ranges = byGroup.get(group) ?? [];
      byGroup.set(group, ranges);
      const isNext = ranges.at(-1)?.last === slot - 1;
      ranges.push({ first: isNext ? ranges.pop()!.first : slot, last: slot });
    }
    return byGroup;
  }

  /** Invalidates the cache if a hosted group's status has changed. Cheap if none has. */
  #look(): void {
    const hosted = this.#hosted;
    let isSame = this.#statuses.length === hosted.length;
    for (let index = 0; isSame && index < hosted.length; index++) {
      isSame = hosted[index]!.shardStatus() === this.#statuses[index];
    }
    if (isSame) return;
    this.#statuses = hosted.map((group) => group.shardStatus());
    const plans = this.#statuses.map(({ plan }) => plan);
    this.#plan = plans.reduce((best, plan) => (replaces(plan, best) ? plan : best));
    this.#generation++;
  }

  #find(slot: number): string {
    const owner = this.#ownerHere(slot);
    if (owner !== undefined) return owner;
    const plan = this.#plan;
    const told = this.#told.get(slot);
    const isThere = told !== undefined && (plan.number === 0 || isMember(plan, told));
    return (isThere ? told : ownerOf(plan.ranges, slot)) ?? this.#hosted[0]!.name;
  }

  /**
   * During a migration, two hosted groups may both claim a slot. A group led by this process wins,
   * and a group that is migrating the slot away ranks last.
   */
  #ownerHere(slot: number): string | undefined {
    let keeper: string | undefined;
    let giver: string | undefined;
    for (let index = 0; index < this.#hosted.length; index++) {
      const { owned, open } = this.#statuses[index]!;
      if (rangeWith(owned, slot) === undefined) continue;
      const group = this.#hosted[index]!;
      if (rangeWith(open, slot) !== undefined) giver ??= group.name;
      else if (group.leaderId() === group.serverId) return group.name;
      else keeper ??= group.name;
    }
    return keeper ?? giver;
  }

  #keep(slot: number, group: string): void {
    this.#groups[slot] = group;
    this.#generations[slot] = this.#generation;
  }
}
