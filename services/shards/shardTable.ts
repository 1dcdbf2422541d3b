/**
 * Which shards a group has, and which are on their way: state that is replicated beside that of the
 * state machine, and changed by the orders in the log alone.
 *
 * A shard has one owner, or is on its way from one to another. Whoever gives holds it, so that
 * nobody reads or writes it, and may neither serve it again nor forget it before the taker has
 * decided. Only a taker that is lost for good, and that nobody hears any more, is not waited for.
 */

import { whereabouts } from './planning/whereabouts.js';
import { type PackedArrivals, ShardArrivals } from './shardArrivals.js';
import {
  isLost,
  isMember,
  replaces,
  type ShardConfiguration,
  unplanned,
} from './shardConfiguration.js';
import type { OrderOf, ShardVerdict, TableOrder } from './shardOrder.js';
import {
  isWithin,
  joined,
  overlap,
  ownerOf,
  rangeWith,
  reassigned,
  type ShardRange,
  type Shards,
  without,
} from './shardRanges.js';
import type { OpenMove } from './shardStatus.js';

/** What the table has done with what shards hold; the state machine does it. */
export interface ShardHolder {
  /** Puts a piece in place that another group gave, by the entry at `index`. */
  take(piece: Uint8Array, index: number): void;
  /** Forgets all that these shards hold. */
  drop(shards: Shards): void;
}

/** All that a table knows, for snapshots: lists of plain values, and what is staged as it is. */
export interface PackedShardTable {
  readonly owned: readonly Shards[];
  readonly open: readonly OpenMove[];
  readonly gone: readonly ShardRange[];
  readonly nextMove: number;
  readonly sources: readonly PackedArrivals[];
  readonly plan?: ShardConfiguration;
  readonly anew?: number;
}

/** A group that has these shards, and has never moved any. */
export function firstShards(owned: readonly Shards[]): PackedShardTable {
  return { owned, open: [], gone: [], nextMove: 0, sources: [] };
}

export class ShardTable {
  readonly #holder: ShardHolder;
  /** The name of this group. */
  readonly #group: string;
  /** What belongs to this group, held or not: in order, and never next to one another. */
  #owned: readonly Shards[];
  /** Oldest first. */
  #open: readonly OpenMove[];
  readonly #arrivals: ShardArrivals;
  /** Where shards are that it does not have, as far as it knows, for whoever asks for them. */
  #gone: readonly ShardRange[];
  /** Moves before this one are ended. */
  #nextMove: number;
  #plan: ShardConfiguration;
  #isOut: boolean;
  /** What lost groups had has begun here, as far as this configuration says. */
  #anew: number;

  constructor(holder: ShardHolder, packed: PackedShardTable, group = '') {
    this.#holder = holder;
    this.#group = group;
    this.#owned = packed.owned;
    this.#open = packed.open;
    this.#gone = packed.gone;
    this.#nextMove = packed.nextMove;
    this.#arrivals = new ShardArrivals(packed.sources);
    this.#plan = packed.plan ?? unplanned;
    this.#isOut = isOutOf(this.#plan, group);
    this.#anew = packed.anew ?? 0;
  }

  /** All that is known, for a table that goes on from here. */
  pack(): PackedShardTable {
    const [owned, gone, nextMove, plan] = [this.#owned, this.#gone, this.#nextMove, this.#plan];
    const sources = this.#arrivals.pack();
    const planned = plan.number === 0 ? {} : { plan, anew: this.#anew };
    return { owned, open: this.#open, gone, nextMove, sources, ...planned };
  }

  get owned(): readonly Shards[] {
    return this.#owned;
  }

  /** The moves of this group that are under way, oldest first. */
  get open(): readonly OpenMove[] {
    return this.#open;
  }

  /** Every move of this group before this one is over. */
  get floor(): number {
    return this.#open[0]?.move ?? this.#nextMove;
  }

  /** The newest plan that this group was told. */
  get plan(): ShardConfiguration {
    return this.#plan;
  }

  /** Whether others have its shards by now: it was lost, or the planner has never heard of it. */
  get isOut(): boolean {
    return this.#isOut;
  }

  /** Why a shard cannot be served now: it is on its way, or elsewhere; undefined if it can. */
  objectionTo(shard: number): { readonly why: 'busy' | 'moved'; readonly to: string } | undefined {
    if (!this.isOut && rangeWith(this.#owned, shard) !== undefined) {
      const move = rangeWith(this.#open, shard);
      return move === undefined ? undefined : { why: 'busy', to: move.to };
    }
    const ranges = this.isOut ? this.#plan.ranges : this.#gone;
    return { why: 'moved', to: ownerOf(ranges, shard) ?? '' };
  }

  /** Carries out an order, which stands at `index` in the log, `at` log time. */
  carryOut(order: TableOrder, index: number, at = 0): ShardVerdict {
    switch (order.order) {
      case 'begin':
        return this.#begin(order, index, at);
      case 'stage':
        return isLost(this.#plan, order.from) ? { verdict: 'over' } : this.#arrivals.stage(order);
      case 'decide':
        return this.#decide(order, index);
      default:
        return this.#end(order);
    }
  }

  /** Keeps the newest plan. */
  follow(plan: ShardConfiguration): void {
    if (!replaces(plan, this.#plan)) return;
    const before = this.#plan;
    this.#plan = plan;
    this.#isOut = isOutOf(plan, this.#group);
    if (plan.anew !== undefined && plan.anew.number > this.#anew) this.#beginAnew(plan.anew);
    for (const group of Object.keys(plan.lost ?? {})) this.#arrivals.forget(group);
    if (plan.ranges.length === 0) return;
    const rest = this.#owned.reduce<readonly ShardRange[]>(without, plan.ranges);
    this.#gone = whereabouts(rest, { gone: this.#gone, before, plan, group: this.#group });
  }

  /**
   * It is known who has what lost groups had: what was on its way to them is here, or elsewhere.
   */
  #beginAnew({ number, ranges }: NonNullable<ShardConfiguration['anew']>): void {
    this.#anew = number;
    const own: readonly Shards[] = ranges
      .filter(({ group }) => group === this.#group)
      .map(({ first, last }) => ({ first, last }));
    for (const move of this.#open.filter(({ to }) => isLost(this.#plan, to))) {
      this.#open = this.#open.filter((one) => one !== move);
      const { first, last } = move;
      const elsewhere = own.reduce<readonly Shards[]>(without, [{ first, last }]);
      for (const shards of elsewhere) this.#forget(shards);
    }
    this.#owned = joined([...own.reduce(without, this.#owned), ...own]);
  }

  #forget(shards: Shards): void {
    this.#holder.drop(shards);
    this.#owned = without(this.#owned, shards);
  }

  #begin({ first, last, to }: OrderOf<'begin'>, index: number, at: number): ShardVerdict {
    const shards = { first, last };
    const not = (why: string): ShardVerdict => ({
      verdict: 'notBegun',
      reason: `shards ${first} to ${last} ${why}`,
    });
    const busy = this.#open.find((move) => overlap(move, shards));
    if (busy !== undefined) return not(`are on their way to ${busy.to}`);
    const isOwned = this.#owned.some((own) => isWithin(shards, own));
    if (!isOwned || this.isOut || first > last) return not('are not all of this group');
    const { number, groups, seeking } = this.#plan;
    if (number > 0 && !Object.hasOwn(groups, to)) return not(`cannot go to ${to}: no such group`);
    if (seeking !== undefined) return not('stay until it is known what lost groups had');
    this.#open = [...this.#open, { move: index, at, to, first, last }];
    this.#nextMove = index + 1;
    return { verdict: 'begun', move: index };
  }

  #decide(order: OrderOf<'decide'>, index: number): ShardVerdict {
    const { number, groups, seeking } = this.#plan;
    if (isLost(this.#plan, order.from)) return { verdict: 'over' };
    // Who leaves would have to give it away again; and what has been counted stays where it is.
    const mayTake = number === 0 || (Object.hasOwn(groups, this.#group) && seeking === undefined);
    return this.#arrivals.decide(order, (pieces) => {
      // It may be giving them away itself, and then has them until that is ended.
      if (!mayTake || this.#owned.some((own) => overlap(own, order))) return false;
      for (const piece of pieces) this.#holder.take(piece, index);
      const { first, last } = order;
      this.#owned = joined([...this.#owned, { first, last }]);
      this.#gone = without(this.#gone, order);
      return true;
    });
  }

  #end({ move, isTaken }: OrderOf<'end'>): ShardVerdict {
    const open = this.#open.find((one) => one.move === move);
    // What was on its way to a lost group waits until it is known who has it.
    if (open === undefined || isLost(this.#plan, open.to)) return { verdict: 'ended' };
    this.#open = this.#open.filter((one) => one !== open);
    if (!isTaken) return { verdict: 'ended' };
    const { first, last, to } = open;
    this.#forget({ first, last });
    this.#gone = reassigned(this.#gone, { first, last, group: to });
    return { verdict: 'ended' };
  }
}

function isOutOf(plan: ShardConfiguration, group: string): boolean {
  return isLost(plan, group) || (plan.planner !== undefined && !isMember(plan, group));
}
