/**
 * Assigns every shard to one group after some groups have lost committed entries. Pure, so every
 * server of the planner computes the same result. `groupIdentity.ts` describes the protocol.
 */
import { pushAll } from '../../../../../machines/basics/arrays.js';
import {
  clipRanges,
  coalesceRanges,
  type ShardRange,
  type Shards,
  subtractRange,
} from '../../shardable/shardRanges.js';
import type { OpenMove } from '../openMove.js';
import type { GroupRecovery } from './identityRecords.js';

/** A group's report of its shards and open moves, made while all moves are paused. */
export interface OwnershipReport {
  readonly owned: readonly Shards[];
  readonly open: readonly OpenMove[];
  readonly recovery?: GroupRecovery | undefined;
  readonly nextMove?: number | undefined;
}

/** The record of a reconciliation in the plan. It also tells the operator what was lost. */
export interface Reconciliation {
  /** The recovered groups, each with the id of its recovery and the time of its last entry. */
  readonly groups: Readonly<
    Record<string, { readonly id: string; readonly asOfMs?: number | undefined }>
  >;
  /** For each group that lost no entries, a low watermark: all moves with lower ids have ended. */
  readonly floors: Readonly<Record<string, number>>;
  /** The shards that no group had a copy of. Each restarts empty in the group that is given. */
  readonly emptied: readonly ShardRange[];
  /** The outdated copies that recovered groups have dropped in favour of newer ones. */
  readonly discarded: readonly ShardRange[];
}

/** Ranks the groups' copies of a shard. A copy with a higher rank always has newer data. */
const rank = {
  /** The source's copy of shards that have since moved to a group that was then recovered. */
  superseded: 0,
  recovered: 1,
  /** The frozen copy at a source that lost no entries, for a move that the destination forgot. */
  frozen: 2,
  served: 3,
} as const;

interface Claim extends ShardRange {
  /** Sort keys, most significant first: the rank, the plan's number, the log time. */
  readonly age: readonly [rank: number, plan: number, atMs: number];
}

/**
 * Gives each shard to the group with its newest copy, or to its planned owner if no copy is left.
 * The reports must contain no open move between two groups that both lost no entries.
 */
export function reconcileOwners(
  planned: readonly ShardRange[],
  reports: Readonly<Record<string, OwnershipReport>>,
): { readonly ranges: readonly ShardRange[]; readonly reconciled: Reconciliation } {
  // The sort is stable, so the planned owner's claim wins among claims of the same age.
  const allClaims = Object.keys(reports).flatMap((group) => claimsOf(group, reports));
  const clippedClaims = (isPlanned: boolean) =>
    allClaims.flatMap((claim) =>
      clipRanges(planned, claim)
        .filter(({ group }) => (group === claim.group) === isPlanned)
        .map(({ first, last }) => ({ ...claim, first, last })),
    );
  const claims = [...clippedClaims(true), ...clippedClaims(false)];
  const owners: ShardRange[] = [];
  const discarded: ShardRange[] = [];
  let unclaimed = planned;
  for (const { age: _, ...claim } of claims.sort(newestFirst)) {
    const wonRanges = clipRanges(unclaimed, claim).map((shards) => ({
      ...shards,
      group: claim.group,
    }));
    pushAll(owners, wonRanges);
    unclaimed = subtractRange(unclaimed, claim);
    if (reports[claim.group]!.recovery !== undefined)
      pushAll(discarded, wonRanges.reduce<readonly ShardRange[]>(subtractRange, [claim]));
  }
  const groups: Record<string, Reconciliation['groups'][string]> = {};
  const floors: Record<string, number> = {};
  for (const [group, { recovery, nextMove = 0 }] of Object.entries(reports)) {
    if (recovery === undefined) floors[group] = nextMove;
    else groups[group] = { id: recovery.id, asOfMs: recovery.asOfMs };
  }
  return {
    ranges: coalesceRanges([...owners, ...unclaimed]),
    reconciled: { groups, floors, emptied: unclaimed, discarded: coalesceRanges(discarded) },
  };
}

/**
 * Returns why running groups must not begin a repair yet, if there is a reason. The age of their
 * data is unknown, so a recovered group's older copy would win unless they have a newer plan.
 */
export function repairObstacle(
  groups: readonly string[],
  statuses: ReadonlyMap<
    string,
    (OwnershipReport & { readonly plan: { readonly number: number } }) | undefined
  >,
): string | undefined {
  for (const group of groups) {
    const { owned, plan, recovery } = statuses.get(group)!;
    if (recovery !== undefined) continue;
    for (const [name, other] of statuses) {
      if (other?.recovery?.asOfMs === undefined || other.recovery.plan < plan.number) continue;
      if (owned.some((shards) => clipRanges(other.owned, shards).length > 0))
        return `${name} was recovered with a copy of data of ${group}; wait until it serves again`;
    }
  }
  return undefined;
}

function claimsOf(group: string, reports: Readonly<Record<string, OwnershipReport>>): Claim[] {
  const { owned, open, recovery } = reports[group]!;
  const plan = recovery?.plan ?? 0;
  const claim = ({ first, last }: Shards, age: Claim['age']) => ({ first, last, group, age });
  const ownedRank = recovery === undefined ? rank.served : rank.recovered;
  const ownedClaims = open
    .reduce<readonly Shards[]>(subtractRange, owned)
    .map((shards) => claim(shards, [ownedRank, plan, recovery?.asOfMs ?? 0]));
  const movingClaims = open.map((move) => {
    const isTaken = reports[move.to]?.recovery?.taken[group]?.includes(move.move) === true;
    const movingRank = recovery === undefined ? rank.frozen : rank.recovered;
    return claim(move, isTaken ? [rank.superseded, 0, move.at] : [movingRank, plan, move.at]);
  });
  return [...ownedClaims, ...movingClaims];
}

function newestFirst({ age: a }: Claim, { age: b }: Claim): number {
  return b[0] - a[0] || b[1] - a[1] || b[2] - a[2];
}
