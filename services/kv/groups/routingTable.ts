/**
 * Which group has a slot, as far as this process knows: from the groups that it hosts, from what
 * others have answered, and from the plan. It may be wrong: the group that is asked says so, and
 * names another.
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
  /** What the hosted groups said when this was last looked at. */
  #statuses: ShardStatus[] = [];
  #plan = unplanned;
  /** By slot, the group; it counts if it was found out in this generation. */
  readonly #groups = Array.from<string>({ length: slotCount }).fill('');
  readonly #generations = new Uint32Array(slotCount);
  #generation = 0;
  /** What groups elsewhere have said, by slot. */
  readonly #told = new Map<number, string>();

  constructor(hosted: readonly HostedGroup[]) {
    this.#hosted = hosted;
  }

  /** The newest plan that is known here. */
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

  /** Whether a slot is known to be on its way from a group that this process hosts. */
  isMoving(slot: number): boolean {
    return this.moveOf(slot) !== undefined;
  }

  /** The move that takes it along then. */
  moveOf(slot: number): OpenMove | undefined {
    this.#look();
    for (const { open } of this.#statuses) {
      const move = rangeWith(open, slot);
      if (move !== undefined) return move;
    }
    return undefined;
  }

  /** A group has said that another has this slot. */
  learn(slot: number, group: string): void {
    this.#told.set(slot, group);
    this.#keep(slot, group);
  }

  /** A group elsewhere has said what it has. */
  hear(group: string, { owned, open }: ShardStatus): void {
    const staying = open.reduce((left, move) => without(left, move), owned);
    for (const { first, last } of staying) {
      for (let slot = first; slot <= last; slot++) this.#told.set(slot, group);
    }
    this.#generation++;
  }

  /** Every slot, by the group that has it. */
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

  /** Looks whether anything has changed: a few comparisons where nothing has. */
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
   * Two have a slot where one has taken what the other has not heard of yet. A leader knows best;
   * and a group that gives it away has it only if no other does.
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
