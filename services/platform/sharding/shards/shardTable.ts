/**
 * The shard table: the shards that a group owns and those that are migrating. It is replicated
 * state, changed only by control commands from the log.
 *
 * A shard has one owner, or is in flight between two groups. The source freezes a migrating shard,
 * and may neither serve nor drop it until the destination has decided. The only exception is a
 * destination that has been declared permanently lost, or that has lost entries of its log.
 */

import { invariant } from '../../../../machines/basics/invariant.js';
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
import type {
  IdentityCommand,
  MoveCommand,
  ShardOrderOf,
  ShardVerdict,
} from './controlCommands.js';
import {
  type GroupIdentity,
  type GroupRecovery,
  isRecovering,
  withId,
  withSite,
} from './identity/groupIdentity.js';
import { shouldAdopt, withAncestor } from './identity/provisionalPlan.js';
import type { Reconciliation } from './identity/reconcileOwners.js';
import { IncomingMoves, type PackedArrivals } from './moves/incomingMoves.js';
import { planErrors } from './planErrors.js';
import {
  incarnationOf,
  isGroupLost,
  isMember,
  lastRecoveryOf,
  pendingRecoveryOf,
  plannedIdOf,
  type RecoveryResult,
  type ShardConfiguration,
  unplanned,
} from './shardConfiguration.js';
import type { OpenMove, ShardStatus } from './shardStatus.js';

/**
 * The shard table as stored in snapshots. `gone` holds the last known owners of other groups'
 * shards. `anew` is the configuration number of the latest applied recovery from a lost group.
 */
export interface PackedShardTable {
  readonly owned: readonly Shards[];
  readonly open: readonly OpenMove[];
  readonly gone: readonly ShardRange[];
  readonly nextMove: number;
  readonly sources: readonly PackedArrivals[];
  readonly plan?: ShardConfiguration;
  readonly anew?: number;
  readonly identity?: GroupIdentity;
  readonly recovery?: GroupRecovery;
  readonly ancestors?: readonly number[];
}

export function initialShardTable(owned: readonly Shards[]): PackedShardTable {
  return { owned, open: [], gone: [], nextMove: 0, sources: [] };
}

export class ShardTable {
  readonly #holder: ShardHolder;
  readonly #group: string;
  /** The owned shards, including migrating ones, as sorted and coalesced ranges. */
  #ownedRanges: readonly Shards[];
  /** The outgoing moves, oldest first. */
  #openMoves: readonly OpenMove[];
  #incomingMoves: IncomingMoves;
  /** The last known owners of the shards that this group does not own. */
  #redirectHints: readonly ShardRange[];
  /** A lower bound for the id of the next move. It is the low watermark while no move is open. */
  #nextMove: number;
  #plan: ShardConfiguration;
  #isExcluded: boolean;
  /** The configuration number of the latest lost-group recovery that was applied here. */
  #recoveryNumber: number;
  #identity: GroupIdentity | undefined;
  #recovery: GroupRecovery | undefined;
  /** The checksums of the plans from which this group has derived its plan, newest first. */
  #ancestors: readonly number[] | undefined;

  constructor(holder: ShardHolder, packed: PackedShardTable, group = '') {
    this.#holder = holder;
    this.#group = group;
    this.#ownedRanges = packed.owned;
    this.#openMoves = packed.open;
    this.#redirectHints = packed.gone;
    this.#nextMove = packed.nextMove;
    this.#incomingMoves = new IncomingMoves(packed.sources);
    this.#plan = packed.plan ?? unplanned;
    this.#isExcluded = isExcludedBy(this.#plan, group);
    this.#recoveryNumber = packed.anew ?? 0;
    this.#identity = packed.identity;
    this.#recovery = packed.recovery;
    this.#ancestors = packed.ancestors;
  }

  pack(): PackedShardTable {
    return {
      owned: this.#ownedRanges,
      open: this.#openMoves,
      gone: this.#redirectHints,
      nextMove: this.#nextMove,
      sources: this.#incomingMoves.pack(),
      ...(this.#plan.number === 0 ? {} : { plan: this.#plan, anew: this.#recoveryNumber }),
      ...(this.#identity && { identity: this.#identity }),
      ...(this.#recovery && { recovery: this.#recovery }),
      ...(this.#ancestors && { ancestors: this.#ancestors }),
    };
  }

  get status(): Omit<ShardStatus, 'fronts'> {
    const status = { owned: this.#ownedRanges, open: this.#openMoves, plan: this.#plan };
    const [identity, recovery, nextMove] = [this.#identity, this.#recovery, this.#nextMove];
    if (identity === undefined) return status;
    return { ...status, identity, recovery, nextMove, ancestors: recovery && this.#ancestors };
  }

  get owned(): readonly Shards[] {
    return this.#ownedRanges;
  }

  /** The unfinished moves. Empty during a recovery, since lost log entries may have ended them. */
  get open(): readonly OpenMove[] {
    return this.#isRecovering ? [] : this.#openMoves;
  }

  /** Low watermark: all of this group's moves with lower ids have ended. */
  get floor(): number {
    return this.#openMoves[0]?.move ?? this.#nextMove;
  }

  /** A lower bound for the id of the next move. */
  get nextMove(): number {
    return this.#nextMove;
  }

  get plan(): ShardConfiguration {
    return this.#plan;
  }

  /** Whether the group serves no shards because it is lost, not in the plan, or recovering. */
  get isExcluded(): boolean {
    return this.#isExcluded || this.#isRecovering;
  }

  get #isRecovering(): boolean {
    const recovery = this.#recovery;
    return recovery !== undefined && isRecovering({ recovery, plan: this.#plan });
  }

  /** Returns a redirect if the shard is migrating or not owned, or undefined if it is served. */
  redirectFor(shard: number): { readonly why: 'busy' | 'moved'; readonly to: string } | undefined {
    if (!this.#isExcluded && this.#isRecovering) return { why: 'busy', to: this.#group };
    if (!this.#isExcluded && rangeContaining(this.#ownedRanges, shard) !== undefined) {
      const move = rangeContaining(this.#openMoves, shard);
      return move === undefined ? undefined : { why: 'busy', to: move.to };
    }
    const ranges = this.isExcluded ? this.#plan.ranges : this.#redirectHints;
    return { why: 'moved', to: ownerOf(ranges, shard) ?? '' };
  }

  /** Applies the move command at log index `index`, written at log time `at`. */
  apply(command: MoveCommand, index: number, at = 0): ShardVerdict {
    if (this.#isRecovering) {
      const verdict = command.order === 'begin' ? 'notBegun' : 'rejected';
      return { verdict, reason: `${this.#group} is reconciling its shards after a recovery` };
    }
    switch (command.order) {
      case 'begin':
        return this.#beginMove(command, index, at);
      case 'stage':
        return isGroupLost(this.#plan, command.from)
          ? { verdict: 'over' }
          : this.#incomingMoves.stage(command, this.#holder);
      case 'decide':
        return this.#decideMove(command, index);
      default:
        return this.#endMove(command);
    }
  }

  /** Applies a command that changes the identity or the recovery state, at log time `at`. */
  applyIdentity(command: IdentityCommand, at: number): ShardVerdict {
    const identity = this.#identity;
    if (command.order === 'identify') {
      this.#identity = withId(identity ?? {}, identity?.id ?? command.id);
    } else if (command.order === 'recovered') {
      this.#beginRecovery(command.id, at);
    } else if (identity === undefined) {
      return { verdict: 'rejected', reason: planErrors.needsUpgrade(this.#group) };
    } else if (command.order === 'site') {
      if (command.epoch === this.#plan.epoch) this.#identity = withSite(identity, command);
    } else if (command.order === 'compared') {
      const comparedWith = [...new Set(this.#recovery?.comparedWith).add(command.group)];
      if (command.id === this.#recovery?.id) this.updateRecovery({ comparedWith });
    } else if (command.order === 'settle') {
      if (command.id === this.#recovery?.id) this.updateRecovery({ isSettled: true });
    } else if (!this.#isRecovering && this.#servesRange(command.disputed)) {
      this.#beginRecovery(command.id, undefined);
    }
    return { verdict: 'recorded' };
  }

  /** Merges `change` into the recovery state, if a recovery is running. No argument ends it. */
  updateRecovery(change?: Partial<GroupRecovery>): void {
    this.#recovery = this.#recovery && change && { ...this.#recovery, ...change };
  }

  #servesRange(shards: Shards | undefined): boolean {
    if (shards === undefined) return true;
    const isOwned = this.#ownedRanges.some((ownedRange) => isWithin(shards, ownedRange));
    return isOwned && !this.#openMoves.some((move) => overlap(move, shards));
  }

  #beginRecovery(id: string, asOfMs: number | undefined): void {
    const taken = this.#incomingMoves
      .pack()
      .map(({ group, decided }) => [
        group,
        decided.filter(([, verdict]) => verdict === 'taken').map(([move]) => move),
      ]);
    // If the group is already recovering, keep the recovery point of that earlier recovery.
    const recoveryPoint = this.#isRecovering
      ? this.#recovery!
      : { asOfMs, plan: this.#plan.number };
    this.#recovery = {
      id,
      asOfMs: recoveryPoint.asOfMs,
      plan: recoveryPoint.plan,
      taken: Object.fromEntries(taken),
    };
    this.#identity ??= {};
  }

  /** Adopts a plan that this group, as the planner, has derived from its current one. */
  adoptOwnPlan(plan: ShardConfiguration): void {
    const ancestors = this.#identity && withAncestor(this.#ancestors ?? [], this.#plan);
    this.adoptPlanIfNewer(plan);
    if (this.#plan === plan) this.#ancestors = ancestors;
  }

  /** Adopts `plan` if it supersedes the current plan, or if it invalidates a provisional plan. */
  adoptPlanIfNewer(plan: ShardConfiguration): void {
    if (!shouldAdopt(this.#group, this.status, plan)) return;
    const previousPlan = this.#plan;
    this.#plan = plan;
    this.#ancestors = undefined;
    // The discarded plan may have had a higher number than the upcoming reconciliation will have.
    if (this.#recovery !== undefined)
      this.#recoveryNumber = Math.min(this.#recoveryNumber, plan.number);
    this.#isExcluded = isExcludedBy(plan, this.#group);
    this.#updateIdentity(previousPlan);
    const lastRecovery = lastRecoveryOf(plan);
    const newRecovery =
      (lastRecovery?.number ?? 0) > this.#recoveryNumber ? lastRecovery : undefined;
    const reconciled = this.#identity && newRecovery?.reconciled;
    if (newRecovery !== undefined) this.#applyRecovery(newRecovery, reconciled);
    for (const group of Object.keys(plan.lost ?? {})) this.#incomingMoves.forget(group);
    if (plan.ranges.length === 0) return;
    const unowned = this.#ownedRanges.reduce<readonly ShardRange[]>(subtractRange, plan.ranges);
    this.#redirectHints = computeRedirectHints(unowned, {
      previousHints: reconciled === undefined ? this.#redirectHints : newRecovery!.ranges,
      previousPlan,
      plan,
      group: this.#group,
    });
  }

  /** Brings the identity and the recovery state into line with a newly adopted plan. */
  #updateIdentity(previousPlan: ShardConfiguration): void {
    const identity = this.#identity;
    if (identity === undefined) return;
    if (this.#plan.epoch !== previousPlan.epoch) this.#identity = { id: identity.id };
    if (this.#recovery === undefined) return;
    // Take the group's id from the plan, because the log entry that set the id may have been lost.
    this.#identity = withId(this.#identity!, plannedIdOf(this.#plan, this.#group) ?? identity.id);
    if (previousPlan.number === 0) this.updateRecovery({ isSettled: false });
  }

  /**
   * Applies the result of a recovery from lost or rolled-back groups. Ends the moves to those
   * groups, and takes ownership of the shards that the recovery assigned to this group.
   */
  #applyRecovery({ number, ranges }: RecoveryResult, reconciled: Reconciliation | undefined): void {
    this.#recoveryNumber = number;
    const wasRecovering = this.#recovery !== undefined;
    // Ignore a recovery result that predates this group's rollback, because it is out of date.
    if (wasRecovering && this.#recovery!.id !== reconciled?.groups[this.#group]?.id) return;
    const recoveredRanges: readonly Shards[] = ranges
      .filter(({ group }) => group === this.#group)
      .map(({ first, last }) => ({ first, last }));
    const isCancelled = ({ to }: OpenMove) =>
      wasRecovering || isGroupLost(this.#plan, to) || Object.hasOwn(reconciled?.groups ?? {}, to);
    const rangesToCheck = wasRecovering ? this.#ownedRanges : this.#openMoves.filter(isCancelled);
    this.#openMoves = this.#openMoves.filter((move) => !isCancelled(move));
    for (const { first, last } of rangesToCheck) {
      const assignedElsewhere = recoveredRanges.reduce<readonly Shards[]>(subtractRange, [
        { first, last },
      ]);
      for (const shards of assignedElsewhere) this.#dropShards(shards);
    }
    this.#ownedRanges = coalesceRanges([
      ...recoveredRanges.reduce(subtractRange, this.#ownedRanges),
      ...recoveredRanges,
    ]);
    this.#recovery = undefined;
    if (reconciled !== undefined) this.#fenceOldMoves(reconciled, wasRecovering);
  }

  /** Fencing: makes the group ignore delayed commands of moves that the recovery has ended. */
  #fenceOldMoves({ groups, floors }: Reconciliation, wasRecovering: boolean): void {
    const sources = new Map(this.#incomingMoves.pack().map((source) => [source.group, source]));
    for (const group of Object.keys(wasRecovering ? { ...groups, ...floors } : groups)) {
      const incarnation = incarnationOf(this.#plan, group);
      if (!wasRecovering && (sources.get(group)?.life ?? 0) >= incarnation) continue;
      sources.set(group, {
        group,
        life: incarnation,
        floor: floors[group] ?? 0,
        decided: [],
        staged: [],
      });
    }
    this.#incomingMoves = new IncomingMoves([...sources.values()]);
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
    const { number, groups } = this.#plan;
    if (number > 0 && !Object.hasOwn(groups, to))
      return reject(`cannot go to ${to}: no such group`);
    if (pendingRecoveryOf(this.#plan) !== undefined)
      return reject('cannot move during recovery from a lost group');
    invariant(rangeContaining(this.#openMoves, first) === undefined, 'OneMovePerShard');
    this.#openMoves = [...this.#openMoves, { move: index, at, to, first, last }];
    this.#nextMove = index + 1;
    return { verdict: 'begun', move: index };
  }

  #decideMove(command: ShardOrderOf<'decide'>, index: number): ShardVerdict {
    const { number, groups } = this.#plan;
    if (isGroupLost(this.#plan, command.from)) return { verdict: 'over' };
    // Reject the shards if this group is leaving, because they would have to move again. Also
    // reject them during a recovery, when owners must not change.
    const mayAccept =
      number === 0 ||
      (Object.hasOwn(groups, this.#group) && pendingRecoveryOf(this.#plan) === undefined);
    return this.#incomingMoves.decide(command, (chunks) => {
      // This group may still own the arriving shards, if it sent them away earlier and that move
      // has not ended yet.
      if (!mayAccept || this.#ownedRanges.some((ownedRange) => overlap(ownedRange, command)))
        return false;
      invariant(!this.#ownedRanges.some((range) => overlap(range, command)), 'OneOwnerPerShard');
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
    const reachableRanges = olderRanges.filter((range) => isOtherMember(range.group));
    hints = hints.flatMap((range) => overlayRanges(range, reachableRanges));
  }
  return coalesceRanges(hints.filter((range) => range.group !== '' && range.group !== group));
}

/** Splits `range` into parts, so that `overrides` takes precedence wherever it overlaps `range`. */
function overlayRanges(range: ShardRange, overrides: readonly ShardRange[]): readonly ShardRange[] {
  const overridden = clipRanges(overrides, range);
  const rest = overridden.reduce<readonly ShardRange[]>(subtractRange, [range]);
  return [...rest, ...overridden];
}
