/**
 * A recovery commits every entry in the survivor's log, also those that a later leader had
 * replaced. So a recovered planner may hold plans that never took effect, under numbers that other
 * plans have. Its plan is *provisional* until it has been compared with the plan of every group:
 * no group adopts it, and the planner gives it up for a plan that it cannot descend from.
 */
import {
  isGroupLost,
  isMember,
  type ShardConfiguration,
  supersedes,
} from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import { incarnationOf, memberNames } from './groupIdentity.js';

type PlanHolder = Pick<ShardStatus, 'plan' | 'recovery'>;

/** Whether a group's plan may stem from an entry that was uncommitted before its recovery. */
export function hasProvisionalPlan(group: string, { plan, recovery }: PlanHolder): boolean {
  const isAuthor = plan.planner === group || plan.passedOnBy === group;
  return isAuthor && recovery !== undefined && !recovery.isSettled && !recovery.hasTakenOver;
}

/** Whether `group`, whose state is `holder`, adopts `candidate` in place of its own plan. */
export function adopts(group: string, holder: PlanHolder, candidate: ShardConfiguration): boolean {
  if (supersedes(candidate, holder.plan)) return true;
  return hasProvisionalPlan(group, holder) && hasForked(holder.plan, candidate, group);
}

/** Whether `own`, which `author` has made, is evidently neither `other` nor a successor of it. */
function hasForked(own: ShardConfiguration, other: ShardConfiguration, author: string): boolean {
  const [ownTakeovers, otherTakeovers] = [own.takeovers?.length ?? 0, other.takeovers?.length ?? 0];
  const takeoversBeforeAuthor = ownTakeovers - (own.passedOnBy === author ? 1 : 0);
  if (other.number === 0 || otherTakeovers < takeoversBeforeAuthor) return false;
  if (otherTakeovers > ownTakeovers || other.number >= own.number)
    return JSON.stringify(other) !== JSON.stringify(own);
  const isForgotten = (group: string) =>
    !isMember(own, group) &&
    !isGroupLost(own, group) &&
    incarnationOf(own, group) <= incarnationOf(other, group);
  const hasLaterIncarnation = (group: string) =>
    incarnationOf(other, group) > incarnationOf(own, group);
  return (
    memberNames(other).some(isForgotten) ||
    Object.keys(other.emptied ?? {}).some(hasLaterIncarnation) ||
    (other.anew?.number ?? 0) > (own.anew?.number ?? 0)
  );
}
