/**
 * The shard table: the shards that a group owns and those that are migrating. It is replicated
 * state, changed only by control commands from the log.
 *
 * A shard has one owner, or is in flight between two groups. The source freezes a migrating shard,
 * and may neither serve nor drop it until the destination has decided. The only exception is a
 * destination that has been declared permanently lost.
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

/** The operations on shard data that a state machine provides for moves. */
export interface ShardHolder {
  /** Installs a chunk from another group's `give`, as part of the entry at `index`. */
  take(piece: Uint8Array, index: number): void;
  /** Deletes all data of the shards. */
  drop(shards: Shards): void;
}

/**
 * The shard table in snapshots. `gone` holds the redirect hints; `anew` is the number of the last
 * recovery that was applied.
 */
export interface PackedShardTable {
  readonly owned: readonly Shards[];
  readonly open: readonly OpenMove[];
  readonly gone: readonly ShardRange[];
  readonly nextMove: number;
  readonly sources: readonly PackedArrivals[];
  readonly plan?: ShardConfiguration;
  readonly anew?: number;
}

/** The table of a new group that owns these shards. */
export function firstShards(owned: readonly Shards[]): PackedShardTable {
  return { owned, open: [], gone: [], nextMove: 0, sources: [] };
}

export class ShardTable {
  readonly #holder: ShardHolder;
  /** The name of this group. */
  readonly #group: string;
  /** The owned shards, including migrating ones, as sorted and coalesced ranges. */
  #owned: readonly Shards[];
  /** The outgoing moves, oldest first. */
  #open: readonly OpenMove[];
  readonly #arrivals: ShardArrivals;
  /** The last known owners of the shards that this group does not own. */
  #gone: readonly ShardRange[];
  /** The low watermark while no move is open. */
  #nextMove: number;
  #plan: ShardConfiguration;
  #isOut: boolean;
  /** The configuration number of the last lost-group recovery that was applied here. */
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

  /** Returns the state for a snapshot. */
  pack(): PackedShardTable {
    const [owned, gone, nextMove, plan] = [this.#owned, this.#gone, this.#nextMove, this.#plan];
    const sources = this.#arrivals.pack();
    const planned = plan.number === 0 ? {} : { plan, anew: this.#anew };
    return { owned, open: this.#open, gone, nextMove, sources, ...planned };
  }

  get owned(): readonly Shards[] {
    return this.#owned;
  }

  /** The outgoing moves in flight, oldest first. */
  get open(): readonly OpenMove[] {
    return this.#open;
  }

  /** Low watermark: all of this group's moves with lower ids have ended. */
  get floor(): number {
    return this.#open[0]?.move ?? this.#nextMove;
  }

  /** The newest plan that this group knows. */
  get plan(): ShardConfiguration {
    return this.#plan;
  }

  /** Whether the plan excludes this group, as lost or unknown. It then serves no shards. */
  get isOut(): boolean {
    return this.#isOut;
  }

  /** Returns a redirect if the shard is migrating or not owned, or undefined if it is served. */
  objectionTo(shard: number): { readonly why: 'busy' | 'moved'; readonly to: string } | undefined {
    if (!this.isOut && rangeWith(this.#owned, shard) !== undefined) {
      const move = rangeWith(this.#open, shard);
      return move === undefined ? undefined : { why: 'busy', to: move.to };
    }
    const ranges = this.isOut ? this.#plan.ranges : this.#gone;
    return { why: 'moved', to: ownerOf(ranges, shard) ?? '' };
  }

  /** Applies the move command at log index `index`, written at log time `at`. */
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

  /** Adopts a plan if it supersedes the current one. */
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

  /** Applies a lost-group recovery: ends the moves to lost groups and takes the shards assigned. */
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
    if (busy !== undefined) return not(`are already moving to ${busy.to}`);
    const isOwned = this.#owned.some((own) => isWithin(shards, own));
    if (!isOwned || this.isOut || first > last) return not('are not all owned by this group');
    const { number, groups, seeking } = this.#plan;
    if (number > 0 && !Object.hasOwn(groups, to)) return not(`cannot go to ${to}: no such group`);
    if (seeking !== undefined) return not('cannot move during recovery from a lost group');
    this.#open = [...this.#open, { move: index, at, to, first, last }];
    this.#nextMove = index + 1;
    return { verdict: 'begun', move: index };
  }

  #decide(order: OrderOf<'decide'>, index: number): ShardVerdict {
    const { number, groups, seeking } = this.#plan;
    if (isLost(this.#plan, order.from)) return { verdict: 'over' };
    // A leaving group would have to pass the shards on, and recovery needs ownership to be stable.
    const mayTake = number === 0 || (Object.hasOwn(groups, this.#group) && seeking === undefined);
    return this.#arrivals.decide(order, (pieces) => {
      // This group may still own the shards, if its own move of them has not ended yet.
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
    // A move to a lost group stays open until recovery has determined the shards' owner.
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
