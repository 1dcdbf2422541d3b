/**
 * Finds the hosted groups that were removed from the cluster, so that the process can stop their
 * servers. The planner does not notify a removed group. Instead, each process polls the other
 * groups while a hosted group is drained or has no leader. A server thus learns of the removal even
 * if the other servers of its group have already stopped.
 */

import type { Status } from '../../../../actors/observing/status.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import {
  isGroupDrained,
  isGroupLost,
  isNewerPlan,
  type ShardConfiguration,
} from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { type ClusterAccess, type ClusterSurvey, surveyCluster } from './fetchGroupStates.js';

export interface RemovableGroup {
  readonly name: string;
  shardStatus(): ShardStatus;
  leaderId(): ServerId | undefined;
  status(): Pick<Status, 'lastIndex' | 'lastApplied'>;
}

export interface GroupRemovalOptions<G> extends ClusterAccess {
  /** Returns the groups whose servers run in this process. */
  readonly groups: () => readonly G[];
  /** Called with the groups whose servers must stop. */
  readonly onRemoved: (groups: readonly G[]) => void;
}

const checkIntervalMs = 500;
const surveyTimeoutMs = 1_000;

/**
 * How long a removed group keeps running, in ms. This gives `shards remove` time to finish, and
 * `shards add` time to undo the removal.
 */
export const removalGraceMs = 2_000;

export class GroupRemoval<G extends RemovableGroup> {
  readonly #options: GroupRemovalOptions<G>;
  /** When each group was first found to be removed, in monotonic ms. */
  #removedSinceMs = new Map<G, number>();
  #cancelNextCheck: Cancel | undefined;
  #isStopped = false;

  constructor(options: GroupRemovalOptions<G>) {
    this.#options = options;
  }

  /** Checks the groups at regular intervals until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    this.#cancelNextCheck = this.#options.clock.schedule(checkIntervalMs, () => this.#check());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelNextCheck?.();
  }

  #check(): void {
    const plan = this.#options.plan();
    const mayBeRemoved = (group: G): boolean => {
      const isDrained = group.shardStatus().owned.length === 0;
      const isActive = Object.hasOwn(plan.groups, group.name);
      return group.leaderId() === undefined || (!isActive && (isDrained || isRemoved(plan, group)));
    };
    if (plan.number === 0 || this.#stoppableGroups(mayBeRemoved).length === 0) {
      this.#removedSinceMs.clear();
      return this.start();
    }
    const onSurvey = (survey: ClusterSurvey): void => {
      if (this.#isStopped) return;
      this.#evaluate(survey);
      this.start();
    };
    surveyCluster(this.#options, onSurvey, surveyTimeoutMs);
  }

  #evaluate({ plan, responses }: ClusterSurvey): void {
    // Wait for the planner to respond. Only it knows for sure that a group has not rejoined.
    if (!('status' in (responses.get(plan.planner ?? '') ?? {}))) return;
    const nowMs = this.#options.clock.monotonicMs();
    // A group may have rejoined while the survey waited for an unresponsive one.
    const current = this.#options.plan();
    const plans = isNewerPlan(current, plan) ? [plan, current] : [plan];
    const removed = this.#stoppableGroups((group) => plans.every((it) => isRemoved(it, group)));
    const sinceMs = (group: G) => this.#removedSinceMs.get(group) ?? nowMs;
    this.#removedSinceMs = new Map(removed.map((group) => [group, sinceMs(group)]));
    const isDue = (group: G) => removed.includes(group) && nowMs - sinceMs(group) >= removalGraceMs;
    const dueGroups = this.#stoppableGroups(isDue);
    if (dueGroups.length > 0) this.#options.onRemoved(dueGroups);
  }

  /**
   * Returns the groups that satisfy `matches` and may be stopped. The process's first group must
   * stop last, because new servers use its address to join the other groups.
   */
  #stoppableGroups(matches: (group: G) => boolean): readonly G[] {
    const groups = this.#options.groups();
    if (groups.every(matches)) return groups;
    return groups.filter((group) => group.name !== this.#options.ownGroup && matches(group));
  }
}

function isRemoved(plan: ShardConfiguration, group: RemovableGroup): boolean {
  const { name } = group;
  return isGroupLost(plan, name) || (isGroupDrained(plan, name) && !isNew(group));
}

/**
 * Whether a group has never been in a plan. Such a group may merely reuse a removed group's name. A
 * restarted server may also lack a plan, because it cannot apply its log without a leader. Unlike a
 * new server, it has more than the bootstrap entry in its log.
 */
function isNew(group: RemovableGroup): boolean {
  if (group.shardStatus().plan.number > 0) return false;
  const { lastIndex, lastApplied } = group.status();
  return lastIndex === 1 || lastApplied > 1 || group.leaderId() !== undefined;
}
