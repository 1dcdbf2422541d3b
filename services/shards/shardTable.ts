/**
 * The shard table: the shards that a group owns and those that are migrating. It is replicated
 * state, changed only by control commands from the log.
 *
 * A shard has one owner, or is in flight between two groups. The source freezes a migrating shard,
 * and may neither serve nor drop it until the destination has decided. The only exception is a
 * destination that has been declared permanently lost.
 */

import type { ShardHolder } from '../shardable/shardable.js';
import {
  clipRanges,
  coalesceRanges,
  isWithin,
  overlap,
  ownerOf,
  rangeContaining,
  reassignRange,
  type ShardRange,
  type Shards,
  subtractRange,
} from '../shardable/shardRanges.js';
import type { MoveCommand, ShardOrderOf, ShardVerdict } from './controlCommands.js';
import { type PackedArrivals, ShardArrivals } from './incomingMoves.js';
import {
  isGroupLost,
  isMember,
  type ShardConfiguration,
  supersedes,
  unplanned,
} from './shardConfiguration.js';
import type { OpenMove } from './shardStatus.js';

/**
 * The shard table as stored in snapshots. `gone` holds the last known owners of other groups'
 * shards, and `anew` holds the configuration number of the last lost-group recovery that was
 * applied.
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

export function initialShardTable(owned: readonly Shards[]): PackedShardTable {
  return { owned, open: [], gone: [], nextMove: 0, sources: [] };
}

export class ShardTable {
  readonly #holder: ShardHolder;
  /** The name of this group. */
  readonly #group: string;
  /** The owned shards, including migrating ones, as sorted and coalesced ranges. */
  #ownedRanges: readonly Shards[];
  /** The outgoing moves, oldest first. */
  #openMoves: readonly OpenMove[];
  readonly #arrivals: ShardArrivals;
  /** The last known owners of the shards that this group does not own. */
  #redirectHints: readonly ShardRange[];
  /** A lower bound for the id of the next move. `floor` returns it while no move is open. */
  #nextMove: number;
  #plan: ShardConfiguration;
  #isExcluded: boolean;
  /** The configuration number of the last lost-group recovery that was applied here. */
  #recoveryNumber: number;

  constructor(holder: ShardHolder, packed: PackedShardTable, group = '') {
    this.#holder = holder;
    this.#group = group;
    this.#ownedRanges = packed.owned;
    this.#openMoves = packed.open;
    this.#redirectHints = packed.gone;
    this.#nextMove = packed.nextMove;
    this.#arrivals = new ShardArrivals(packed.sources);
    this.#plan = packed.plan ?? unplanned;
    this.#isExcluded = isExcludedBy(this.#plan, group);
    this.#recoveryNumber = packed.anew ?? 0;
  }

  pack(): PackedShardTable {
    const [owned, gone, nextMove, plan] = [
      this.#ownedRanges,
      this.#redirectHints,
      this.#nextMove,
      this.#plan,
    ];
    const sources = this.#arrivals.pack();
    const planFields = plan.number === 0 ? {} : { plan, anew: this.#recoveryNumber };
    return { owned, open: this.#openMoves, gone, nextMove, sources, ...planFields };
  }

  get owned(): readonly Shards[] {
    return this.#ownedRanges;
  }

  get open(): readonly OpenMove[] {
    return this.#openMoves;
  }

  /** Low watermark: all of this group's moves with lower ids have ended. */
  get floor(): number {
    return this.#openMoves[0]?.move ?? this.#nextMove;
  }

  get plan(): ShardConfiguration {
    return this.#plan;
  }

  /**
   * Whether the plan declares this group lost or does not list it. Such a group serves no shards.
   */
  get isExcluded(): boolean {
    return this.#isExcluded;
  }

  /** Returns a redirect if the shard is migrating or not owned, or undefined if it is served. */
  redirectFor(shard: number): { readonly why: 'busy' | 'moved'; readonly to: string } | undefined {
    if (!this.isExcluded && rangeContaining(this.#ownedRanges, shard) !== undefined) {
      const move = rangeContaining(this.#openMoves, shard);
      return move === undefined ? undefined : { why: 'busy', to: move.to };
    }
    const ranges = this.isExcluded ? this.#plan.ranges : this.#redirectHints;
    return { why: 'moved', to: ownerOf(ranges, shard) ?? '' };
  }

  /** Applies the move command at log index `index`, written at log time `at`. */
  apply(command: MoveCommand, index: number, at = 0): ShardVerdict {
    switch (command.order) {
      case 'begin':
        return this.#beginMove(command, index, at);
      case 'stage':
        return isGroupLost(this.#plan, command.from)
          ? { verdict: 'over' }
          : this.#arrivals.stage(command);
      case 'decide':
        return this.#decideMove(command, index);
      default:
        return this.#endMove(command);
    }
  }

  /** Adopts a plan if it supersedes the current one. */
  adoptPlanIfNewer(plan: ShardConfiguration): void {
    if (!supersedes(plan, this.#plan)) return;
    const previousPlan = this.#plan;
    this.#plan = plan;
    this.#isExcluded = isExcludedBy(plan, this.#group);
    if (plan.anew !== undefined && plan.anew.number > this.#recoveryNumber)
      this.#applyRecovery(plan.anew);
    for (const group of Object.keys(plan.lost ?? {})) this.#arrivals.forget(group);
    if (plan.ranges.length === 0) return;
    const unowned = this.#ownedRanges.reduce<readonly ShardRange[]>(subtractRange, plan.ranges);
    this.#redirectHints = computeRedirectHints(unowned, {
      previousHints: this.#redirectHints,
      previousPlan,
      plan,
      group: this.#group,
    });
  }

  /**
   * Applies the result of a recovery from lost groups. Ends the moves to those groups, and takes
   * ownership of the shards that the recovery assigned to this group.
   */
  #applyRecovery({ number, ranges }: NonNullable<ShardConfiguration['anew']>): void {
    this.#recoveryNumber = number;
    const recovered: readonly Shards[] = ranges
      .filter(({ group }) => group === this.#group)
      .map(({ first, last }) => ({ first, last }));
    for (const move of this.#openMoves.filter(({ to }) => isGroupLost(this.#plan, to))) {
      this.#openMoves = this.#openMoves.filter((other) => other !== move);
      const { first, last } = move;
      const assignedElsewhere = recovered.reduce<readonly Shards[]>(subtractRange, [
        { first, last },
      ]);
      for (const shards of assignedElsewhere) this.#dropShards(shards);
    }
    this.#ownedRanges = coalesceRanges([
      ...recovered.reduce(subtractRange, this.#ownedRanges),
      ...recovered,
    ]);
  }

  #dropShards(shards: Shards): void {
    this.#holder.drop(shards);
    this.#ownedRanges = subtractRange(this.#ownedRanges, shards);
  }

  #beginMove({ first, last, to }: ShardOrderOf<'begin'>, index: number, at: number): ShardVerdict {
    const shards = { first, last };
    const reject = (problem: string): ShardVerdict => ({
      verdict: 'notBegun',
      reason: `shards ${first} to ${last} ${problem}`,
    });
    const conflictingMove = this.#openMoves.find((move) => overlap(move, shards));
    if (conflictingMove !== undefined) return reject(`are already moving to ${conflictingMove.to}`);
    const isOwned = this.#ownedRanges.some((ownedRange) => isWithin(shards, ownedRange));
    if (!isOwned || this.isExcluded || first > last)
      return reject('are not all owned by this group');
    const { number, groups, seeking } = this.#plan;
    if (number > 0 && !Object.hasOwn(groups, to))
      return reject(`cannot go to ${to}: no such group`);
    if (seeking !== undefined) return reject('cannot move during recovery from a lost group');
    this.#openMoves = [...this.#openMoves, { move: index, at, to, first, last }];
    this.#nextMove = index + 1;
    return { verdict: 'begun', move: index };
  }

  #decideMove(command: ShardOrderOf<'decide'>, index: number): ShardVerdict {
    const { number, groups, seeking } = this.#plan;
    if (isGroupLost(this.#plan, command.from)) return { verdict: 'over' };
    // Reject the shards if this group is leaving, because they would have to move again. Also
    // reject them during a recovery, when owners must not change.
    const mayAccept = number === 0 || (Object.hasOwn(groups, this.#group) && seeking === undefined);
    return this.#arrivals.decide(command, (chunks) => {
      // This group may still own the arriving shards, if it sent them away earlier and that move
      // has not ended yet.
      if (!mayAccept || this.#ownedRanges.some((ownedRange) => overlap(ownedRange, command)))
        return false;
      for (const chunk of chunks) this.#holder.take(chunk, index);
      const { first, last } = command;
      this.#ownedRanges = coalesceRanges([...this.#ownedRanges, { first, last }]);
      this.#redirectHints = subtractRange(this.#redirectHints, command);
      return true;
    });
  }

  #endMove({ move, isTaken }: ShardOrderOf<'end'>): ShardVerdict {
    const open = this.#openMoves.find((other) => other.move === move);
    // A move to a lost group stays open until recovery has determined the shards' owner.
    if (open === undefined || isGroupLost(this.#plan, open.to)) return { verdict: 'ended' };
    this.#openMoves = this.#openMoves.filter((other) => other !== open);
    if (!isTaken) return { verdict: 'ended' };
    const { first, last, to } = open;
    this.#dropShards({ first, last });
    this.#redirectHints = reassignRange(this.#redirectHints, { first, last, group: to });
    return { verdict: 'ended' };
  }
}

function isExcludedBy(plan: ShardConfiguration, group: string): boolean {
  return isGroupLost(plan, group) || (plan.planner !== undefined && !isMember(plan, group));
}

export interface RedirectContext {
  readonly previousHints: readonly ShardRange[];
  /** The plan that was in force before `plan`. */
  readonly previousPlan: ShardConfiguration;
  readonly plan: ShardConfiguration;
  readonly group: string;
}

/**
 * Computes where to redirect requests for shards that a group does not own. In order of preference:
 * the previous hint, the owner in the previous plan, the owner in the new plan. The chosen group
 * may redirect again. Requests for incoming shards of unknown origin go to the planner, which has
 * seen every plan.
 */
function computeRedirectHints(
  shards: readonly ShardRange[],
  { previousHints, previousPlan, plan, group }: RedirectContext,
): readonly ShardRange[] {
  const isOtherMember = (other: string) => other !== group && isMember(plan, other);
  let hints: ShardRange[] = shards.map((range) =>
    isOtherMember(range.group) ? range : { ...range, group: plan.planner ?? '' },
  );
  for (const olderRanges of [previousPlan.ranges, previousHints]) {
    const reachable = olderRanges.filter((range) => isOtherMember(range.group));
    hints = hints.flatMap((range) => overlayRanges(range, reachable));
  }
  return coalesceRanges(hints.filter((range) => range.group !== '' && range.group !== group));
}

/** Splits `range`, replacing its parts with the overlapping parts of `overrides`. */
function overlayRanges(range: ShardRange, overrides: readonly ShardRange[]): readonly ShardRange[] {
  const overridden = clipRanges(overrides, range);
  const rest = overridden.reduce<readonly ShardRange[]>(
    (remaining, override) => subtractRange(remaining, override),
    [range],
  );
  return [...rest, ...overridden];
}
