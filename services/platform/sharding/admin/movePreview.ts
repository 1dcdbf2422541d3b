/** Computes what a change of the plan would move, without changing anything (`--dry-run`). */

import {
  clipRanges,
  countShards,
  reassignRange,
  type ShardRange,
  type Shards,
} from '../shardable/shardRanges.js';
import { nextConfiguration, type ShardsEvent } from '../shards/planning/nextConfiguration.js';
import type { ShardConfiguration } from '../shards/shardConfiguration.js';
import {
  type ClusterAccess,
  type ClusterSurvey,
  mapConcurrently,
  openGroup,
  responseTimeoutMs,
  withTimeout,
} from './fetchGroupStates.js';
import { currentOwners, silentGroups } from './planRequests.js';

/** The reply of RAFTCHART PREVIEW. */
export interface MovesPreview {
  /** All moves that are needed to reach the new plan, including those of earlier changes. */
  readonly moves: readonly PreviewedMove[];
  /** The rate limit for moves, or null. */
  readonly bytesPerSecond: number | null;
}

/** The slots that go from one group to another. */
export interface PreviewedMove {
  readonly from: string;
  readonly to: string;
  readonly slots: number;
  readonly ranges: readonly Shards[];
  /**
   * The number of keys to move. This and `bytes` are null if the source group does not respond, or
   * runs a release that cannot measure slots.
   */
  readonly keys: number | null;
  readonly bytes: number | null;
  /** Whether the source group is declared lost, so the slots start empty at the destination. */
  readonly isLost: boolean;
}

/** Calls `done` with the moves that `event` would cause, or with the planner's error. */
export function previewMoves(
  access: ClusterAccess,
  survey: ClusterSurvey,
  event: ShardsEvent | undefined,
  done: (error: string | undefined, preview?: MovesPreview) => void,
): void {
  const plan = planAfter(survey.plan, event, access);
  if (typeof plan === 'string') return done(plan);
  const owners = currentOwners(survey).reduce(reassignRange, survey.plan.ranges);
  const moves = movesBetween(owners, plan);
  mapConcurrently<PreviewedMove, PreviewedMove>(
    moves,
    (move, onMeasured) => measureMove(access, survey, move, onMeasured),
    (measured) =>
      done(undefined, { moves: measured, bytesPerSecond: plan.moveBytesPerSecond ?? null }),
  );
}

function planAfter(
  plan: ShardConfiguration,
  event: ShardsEvent | undefined,
  { ownGroup, codec: { slotCount } }: ClusterAccess,
): ShardConfiguration | string {
  const ranges = [{ first: 0, last: slotCount - 1, group: ownGroup }];
  const implicitPlan = { ...plan, groups: { [ownGroup]: [] }, ranges, planner: ownGroup };
  const currentPlan = plan.number === 0 ? implicitPlan : plan;
  // Treat a repeated join as no change, even if it spells the addresses differently.
  const hasJoined =
    event?.type === 'join' &&
    Object.keys(event.groups).every((name) => Object.hasOwn(plan.groups, name));
  try {
    return event === undefined || hasJoined
      ? currentPlan
      : nextConfiguration(currentPlan, event, slotCount);
  } catch (error) {
    return (error as Error).message;
  }
}

function movesBetween(
  owners: readonly ShardRange[],
  { ranges: planned, lost = {} }: ShardConfiguration,
): readonly PreviewedMove[] {
  const moves = new Map<string, { from: string; to: string; ranges: Shards[] }>();
  for (const { group: from, ...owned } of owners) {
    for (const { group: to, first, last } of clipRanges(planned, owned)) {
      if (to === from) continue;
      const move = moves.get(`${from} ${to}`) ?? { from, to, ranges: [] };
      move.ranges.push({ first, last });
      moves.set(`${from} ${to}`, move);
    }
  }
  return [...moves.values()].map(({ from, to, ranges }) => {
    const isLost = Object.hasOwn(lost, from);
    return { from, to, slots: countShards(ranges), ranges, keys: null, bytes: null, isLost };
  });
}

function measureMove(
  access: ClusterAccess,
  survey: ClusterSurvey,
  move: PreviewedMove,
  done: (move: PreviewedMove) => void,
): void {
  if (silentGroups(survey).includes(move.from)) return done(move);
  const client = openGroup(access, survey.plan, move.from);
  const finish = withTimeout<PreviewedMove>(access.clock, responseTimeoutMs, (measured) => {
    client.close();
    done(measured ?? move);
  });
  client.query(access.codec.sizesQuery(move.ranges), (outcome) => {
    const sizes = outcome.type === 'done' ? access.codec.readSizes(outcome.value) : undefined;
    if (sizes === undefined) return finish(move);
    const keys = sizes.reduce((sum, size) => sum + size.keys, 0);
    finish({ ...move, keys, bytes: sizes.reduce((sum, size) => sum + size.bytes, 0) });
  });
}
