/** What the manual promises of each `raftchart shards` command, in terms of each slot's owner. */
import type { MovesPreview } from '../../../../../services/platform/sharding/admin/movePreview.js';
import type { PlanRequest } from '../../../../../services/platform/sharding/admin/planRequests.js';
import type { ShardConfiguration } from '../../../../../services/platform/sharding/shards/shardConfiguration.js';

/** The true state of a cluster. */
export interface Placement {
  readonly plan: ShardConfiguration;
  /** The group that serves each slot, or '' while it moves. */
  readonly owners: readonly string[];
  /** Whether every group has the plan and its slots, and none is leaving or recovering. */
  readonly isSettled: boolean;
}

const countOf = ({ owners }: Placement, group: string) =>
  owners.filter((owner) => owner === group).length;

/** Whether a settled cluster without faults must accept a request. `running` lists its groups. */
export function isValid(
  request: PlanRequest,
  { plan, owners }: Placement,
  running: readonly string[],
): boolean {
  const active = Object.keys(plan.groups);
  switch (request.type) {
    case 'move':
      return active.includes(request.group) && request.last < owners.length;
    case 'join':
      return Object.keys(request.groups).every((name) => running.includes(name));
    case 'leave':
      return (
        request.groups.every((name) => running.includes(name)) &&
        active.some((name) => !request.groups.includes(name))
      );
    case 'lose':
      return request.groups.every((name) => running.includes(name) && !active.includes(name));
    case 'limit':
      return request.bytesPerSecond >= 0;
    default:
      return request.type === 'rebalance' || request.type === 'cancel';
  }
}

/** Whether a request has taken effect. */
export function isFulfilled(request: PlanRequest, now: Placement): boolean {
  const { plan, owners } = now;
  const hasPlannedSlots = (name: string) =>
    plan.ranges.every(
      ({ first, last, group }) =>
        group !== name || owners.slice(first, last + 1).every((owner) => owner === name),
    );
  switch (request.type) {
    case 'move':
      return owners
        .slice(request.first, request.last + 1)
        .every((owner) => owner === request.group);
    case 'join':
      return Object.keys(request.groups).every(
        (name) => name in plan.groups && hasPlannedSlots(name),
      );
    case 'leave':
    case 'lose':
      return request.groups.every((name) => !(name in plan.groups) && countOf(now, name) === 0);
    case 'limit':
      return (plan.moveBytesPerSecond ?? 0) === request.bytesPerSecond;
    default:
      return true;
  }
}

/** Compares the slots that a request has moved with what it may move, and with its preview. */
export function describeWrongMoves(
  request: PlanRequest,
  before: Placement,
  after: Placement,
  preview: MovesPreview | undefined,
): string | undefined {
  const moved = [...before.owners.keys()].filter(
    (slot) => before.owners[slot] !== after.owners[slot],
  );
  const groups = Object.keys(after.plan.groups);
  if (request.type === 'rebalance' || groups.length !== Object.keys(before.plan.groups).length) {
    const share = Math.floor(after.owners.length / groups.length);
    if (groups.some((name) => ![share, share + 1].includes(countOf(after, name))))
      return 'left the slots uneven';
    const counts = groups.map((name) => countOf(before, name));
    const keptMax =
      counts.reduce((sum, count) => sum + Math.min(count, share), 0) +
      Math.min(after.owners.length % groups.length, counts.filter((count) => count > share).length);
    if (moved.length > after.owners.length - keptMax) return 'moved more slots than necessary';
  } else if (
    moved.some((slot) => request.type !== 'move' || slot < request.first || slot > request.last)
  )
    return 'moved other slots';
  if (preview === undefined) return undefined;
  const isPreviewed = (slot: number) =>
    preview.moves.some(
      ({ from, to, ranges }) =>
        from === before.owners[slot] &&
        to === after.owners[slot] &&
        ranges.some(({ first, last }) => first <= slot && slot <= last),
    );
  const previewedCount = preview.moves.reduce((sum, { slots }) => sum + slots, 0);
  return previewedCount === moved.length && moved.every(isPreviewed)
    ? undefined
    : `differs from its preview ${JSON.stringify(preview)}`;
}
