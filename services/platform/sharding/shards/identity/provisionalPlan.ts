/**
 * A recovery commits every entry in the survivor's log, also those that a later leader had
 * replaced. So a recovered planner may hold plans that never took effect, under numbers that other
 * plans have. Its plan is *provisional* until it has been compared with the plan of every group:
 * no group adopts it, and the planner gives it up for a plan that it does not descend from.
 *
 * To recognize such a fork, a planner keeps the checksums of the plans that preceded its own. It
 * does so only once it has an identity, because servers below feature level 4 store no checksums.
 * Without them, a longer fork is recognized only if it lacks a group or a recovery.
 */

import { crc32 } from '../../../../../actors/wire/crc32.js';
import { encoder } from '../../../../../actors/wire/utf8.js';
import {
  incarnationOf,
  incarnationsOf,
  isGroupLost,
  isMember,
  lastRecoveryOf,
  pendingRecoveryOf,
  type ShardConfiguration,
  supersedes,
} from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { memberNames } from './groupIdentity.js';

type PlanStatus = Pick<ShardStatus, 'plan' | 'recovery' | 'ancestors'>;

/** A group's name, with the status fields that describe its plan. */
export type NamedPlanStatus = readonly [group: string, holder: PlanStatus];

/** How many checksums of earlier plans a planner keeps. A longer fork may go unnoticed. */
const ancestorsMax = 32;

/** Prepends the checksum of `plan` to its ancestors, which gives the next plan's ancestors. */
export function withAncestor(
  ancestors: readonly number[],
  plan: ShardConfiguration,
): readonly number[] {
  return [checksumOf(plan), ...ancestors].slice(0, ancestorsMax);
}

function checksumOf(plan: ShardConfiguration): number {
  return crc32(encoder.encode(JSON.stringify(plan)));
}

/** Whether a group's plan may come from a log entry that only its recovery has committed. */
export function hasProvisionalPlan(group: string, { plan, recovery }: PlanStatus): boolean {
  const isAuthor = plan.planner === group || plan.passedOnBy === group;
  return isAuthor && recovery !== undefined && !recovery.isSettled && !recovery.hasTakenOver;
}

export function uncomparedGroups(group: string, holder: PlanStatus): readonly string[] {
  if (!hasProvisionalPlan(group, holder)) return [];
  const { comparedWith = [] } = holder.recovery!;
  return memberNames(holder.plan).filter((name) => name !== group && !comparedWith.includes(name));
}

/** Whether `group` should replace its plan with `candidate`. `holder` is the group's status. */
export function shouldAdopt(
  group: string,
  holder: PlanStatus,
  candidate: ShardConfiguration,
): boolean {
  if (supersedes(candidate, holder.plan)) return true;
  return hasProvisionalPlan(group, holder) && hasForked(holder, candidate, group);
}

/** Whether the first group has to adopt the plan of the second. */
export function mustAdopt(
  [group, ours]: NamedPlanStatus,
  [peer, theirs]: NamedPlanStatus,
): boolean {
  if (ours.recovery?.comparedWith?.includes(peer) && winsTie(ours, theirs.plan)) return false;
  return !hasProvisionalPlan(peer, theirs) && shouldAdopt(group, ours, theirs.plan);
}

/**
 * Whether a plan that was adopted from a peer is as good as `other`, which has the same number. A
 * planner that ran from an old copy can have given two groups such plans. It must keep one of them
 * instead of alternating for ever; its takeover then supersedes both.
 */
function winsTie({ plan: own, ancestors }: PlanStatus, other: ShardConfiguration): boolean {
  const isTie =
    own.number === other.number &&
    own.planner === other.planner &&
    own.takeovers?.length === other.takeovers?.length;
  return isTie && ancestors === undefined && !omitsHistoryOf(own, other);
}

/** Returns the newest plan among `known` and the groups' plans, ignoring outdated ones. */
export function newestValidPlan(
  known: ShardConfiguration,
  groups: readonly NamedPlanStatus[],
): ShardConfiguration {
  const isOutdated = (group: NamedPlanStatus) => groups.some((peer) => mustAdopt(group, peer));
  const outdatedPlans = groups.filter(isOutdated).map(([, { plan }]) => JSON.stringify(plan));
  const [first = known, ...others] = [known, ...groups.map(([, { plan }]) => plan)].filter(
    (plan) => !outdatedPlans.includes(JSON.stringify(plan)),
  );
  return others.reduce((newest, plan) => (supersedes(plan, newest) ? plan : newest), first);
}

/** Whether the plan of group `author` has provably diverged from the history of `other`. */
function hasForked(holder: PlanStatus, other: ShardConfiguration, author: string): boolean {
  const { plan: own, ancestors = [] } = holder;
  if (other.number === 0) return false;
  const [ownTakeovers, otherTakeovers] = [own.takeovers?.length ?? 0, other.takeovers?.length ?? 0];
  const takeoversBeforeAuthor = ownTakeovers - (own.passedOnBy === author ? 1 : 0);
  if (otherTakeovers < takeoversBeforeAuthor) {
    // The former planner may have made more plans after the takeover. The takeover can be
    // uncommitted only if it still awaits the other groups' reports, and `author` did not learn it
    // from a peer.
    const mayBeUncommitted = pendingRecoveryOf(own) !== undefined && ancestors.length > 0;
    return mayBeUncommitted && own.takeovers![otherTakeovers]! < other.number;
  }
  if (otherTakeovers > ownTakeovers || other.number >= own.number)
    return JSON.stringify(other) !== JSON.stringify(own);
  const ancestor = ancestors[own.number - other.number - 1];
  return ancestor === undefined ? omitsHistoryOf(own, other) : ancestor !== checksumOf(other);
}

/** Whether `own` omits a group or a recovery that any plan derived from `other` would record. */
function omitsHistoryOf(own: ShardConfiguration, other: ShardConfiguration): boolean {
  const isForgotten = (group: string) =>
    !isMember(own, group) &&
    !isGroupLost(own, group) &&
    incarnationOf(own, group) <= incarnationOf(other, group);
  const hasLaterIncarnation = (group: string) =>
    incarnationOf(other, group) > incarnationOf(own, group);
  return (
    memberNames(other).some(isForgotten) ||
    Object.keys(incarnationsOf(other) ?? {}).some(hasLaterIncarnation) ||
    (lastRecoveryOf(other)?.number ?? 0) > (lastRecoveryOf(own)?.number ?? 0)
  );
}
