/** Finds shard ownership conflicts, stuck moves and stuck locks that will not heal on their own. */

import {
  clipRanges,
  coalesceRanges,
  countShards,
  type ShardRange,
  type Shards,
  subtractRange,
} from '../../shardable/shardRanges.js';
import type { ShardConfiguration } from '../shardConfiguration.js';
import { pendingRecoveryOf } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { isRecovering } from './groupIdentity.js';
import { holdsLocksOf } from './orphanedTransactions.js';
import { servedShards } from './peerMonitor.js';

/** The status of every group of the plan; undefined for a group that did not answer. */
export type GroupStatuses = ReadonlyMap<string, ShardStatus | undefined>;

export interface OwnershipProblem {
  readonly type: 'noOwner' | 'twoOwners' | 'stuckMove' | 'stuckTransaction';
  readonly shards: readonly Shards[];
  /**
   * The groups involved, by problem type:
   * - `noOwner`: the planned owner.
   * - `twoOwners`: both owners, the planned one first.
   * - `stuckMove`: the source and the destination.
   * - `stuckTransaction`: the first participant and the group with the locks.
   */
  readonly groups: readonly string[];
  /** The group whose log seems to be rolled back. */
  readonly suspect: string;
  /** The unresponsive or recovering group, if any, that alone causes the problem. */
  readonly waitsFor?: string | undefined;
}

/** After this many ms, a move or transaction counts as stuck if its groups are responding. */
const stuckAfterMs = 10_000;

/**
 * Returns the problems that appear in two successive surveys of the groups' statuses. One survey is
 * not enough, because groups answer at different times: a shard in transit may be seen twice, or
 * not at all. `nowMs` is Unix time.
 */
export function ownershipProblems(
  plan: ShardConfiguration,
  [earlier, later]: readonly [GroupStatuses, GroupStatuses],
  nowMs: number,
): readonly OwnershipProblem[] {
  const unowned = intersect(unownedShards(plan, earlier), unownedShards(plan, later));
  const noOwnerProblems = [...new Set(unowned.map(({ group }) => group))].map(
    (group): OwnershipProblem => ({
      type: 'noOwner',
      shards: boundsOnly(unowned.filter((range) => range.group === group)),
      groups: [group],
      suspect: group,
    }),
  );
  return [
    ...ownerConflicts(plan, earlier, later),
    ...noOwnerProblems,
    ...stuckMoves(earlier, later, nowMs),
    ...stuckTransactions(earlier, later, nowMs),
  ];
}

/** Whether the groups' statuses show a possible problem, which a second poll must confirm. */
export function isSuspicious(plan: ShardConfiguration, survey: GroupStatuses): boolean {
  return ownershipProblems(plan, [survey, survey], Number.POSITIVE_INFINITY).length > 0;
}

function isUnavailable(status: ShardStatus | undefined): boolean {
  return status === undefined || isRecovering(status);
}

function unownedShards(plan: ShardConfiguration, survey: GroupStatuses): readonly ShardRange[] {
  const statuses = [...survey.values()];
  if (statuses.some(isUnavailable) || pendingRecoveryOf(plan) !== undefined) return [];
  return statuses.flatMap((status) => status!.owned).reduce(subtractRange, plan.ranges);
}

function ownerConflicts(plan: ShardConfiguration, earlier: GroupStatuses, later: GroupStatuses) {
  const shardsServedBy = (status: ShardStatus | undefined) =>
    isUnavailable(status) ? [] : servedShards(status!);
  const servedByGroup = [...later].map(
    ([name, status]) =>
      [name, intersect(shardsServedBy(earlier.get(name)), shardsServedBy(status))] as const,
  );
  const planNumber = (name: string) => later.get(name)!.plan.number;
  return servedByGroup.flatMap(([a, shardsOfA], index) =>
    servedByGroup.slice(index + 1).flatMap(([b, shardsOfB]): OwnershipProblem | [] => {
      const shards = intersect(shardsOfA, shardsOfB);
      if (shards.length === 0) return [];
      const planned = intersect(plan.ranges, shards);
      const plannedCount = (name: string) =>
        countShards(planned.filter(({ group }) => group === name));
      const comparison = plannedCount(a) - plannedCount(b) || planNumber(a) - planNumber(b);
      const groups = comparison < 0 ? [b, a] : [a, b];
      return { type: 'twoOwners', shards: boundsOnly(shards), groups, suspect: groups[1]! };
    }),
  );
}

function stuckMoves(
  earlier: GroupStatuses,
  later: GroupStatuses,
  nowMs: number,
): OwnershipProblem[] {
  return [...later].flatMap(([source, status]) =>
    (isUnavailable(status) ? [] : status!.open).flatMap((open): OwnershipProblem | [] => {
      if (!earlier.get(source)?.open.some(({ move }) => move === open.move)) return [];
      const waitsFor = isUnavailable(later.get(open.to)) ? open.to : undefined;
      if (waitsFor === undefined && nowMs - open.at < stuckAfterMs) return [];
      const groups = [source, open.to];
      return { type: 'stuckMove', shards: boundsOnly([open]), groups, suspect: source, waitsFor };
    }),
  );
}

function stuckTransactions(
  earlier: GroupStatuses,
  later: GroupStatuses,
  nowMs: number,
): OwnershipProblem[] {
  return [...later].flatMap(([holder, status]) =>
    (status?.transactions ?? []).flatMap((lock): OwnershipProblem | [] => {
      if (!holdsLocksOf(earlier.get(holder), lock)) return [];
      const { from, groups: participants = [from], at } = lock;
      const waitsFor = participants.find((name) => isUnavailable(later.get(name)));
      const isOrphan = !holdsLocksOf(later.get(from), lock);
      if (waitsFor === undefined && !isOrphan && nowMs - at < stuckAfterMs) return [];
      const shards = coalesceRanges(lock.shards.map((shard) => ({ first: shard, last: shard })));
      const suspect = later.has(from) ? from : holder;
      return { type: 'stuckTransaction', shards, groups: [from, holder], suspect, waitsFor };
    }),
  );
}

function intersect<T extends Shards>(left: readonly T[], right: readonly Shards[]): readonly T[] {
  return right.flatMap((shards) => clipRanges(left, shards));
}

function boundsOnly(ranges: readonly Shards[]): readonly Shards[] {
  return coalesceRanges(ranges.map(({ first, last }) => ({ first, last })));
}
