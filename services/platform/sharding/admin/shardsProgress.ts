/** Determines the progress of an accepted plan change from a report of the cluster. */

import { overlap, type Shards, subtractRange } from '../shardable/shardRanges.js';
import type { PlanRequest } from './planRequests.js';
import {
  isPlanned,
  type ShardGroupReport,
  type ShardsReport,
  unsettledSlots,
} from './shardsReport.js';

/** Whether the plan still contains a change that the planner has accepted. */
export function isStillPlanned(report: ShardsReport, request: PlanRequest): boolean {
  if (request.type === 'join') {
    const isActive = (name: string) =>
      report.groups.some((it) => it.name === name && !it.isLeaving);
    return Object.keys(request.groups).every(isActive);
  }
  return request.type === 'leave' || request.type === 'move' ? isPlanned(report, request) : true;
}

/** Whether a request has taken effect. Unresponsive groups are ignored unless they are involved. */
export function hasTakenEffect(
  report: ShardsReport,
  request: PlanRequest,
  defaultSlotCount: number,
): boolean {
  const { groups, left, isRecovering = false, slotCount = defaultSlotCount } = report;
  switch (request.type) {
    case 'join':
      return Object.keys(request.groups).every((name) => hasPlannedSlots(report, name));
    case 'leave':
      return request.groups.every((name) => left.includes(name));
    case 'lose': {
      const ownedSlots = groups.reduce((sum, { slots }) => sum + (slots ?? slotCount), 0);
      return !isRecovering && ownedSlots >= slotCount;
    }
    case 'move':
      return groups.every(({ name, ranges }) =>
        name === request.group
          ? ranges.reduce<readonly Shards[]>(subtractRange, [request]).length === 0
          : !ranges.some((range) => overlap(range, request)),
      );
    case 'limit':
      return true;
    default:
      return unsettledSlots(report) === 0;
  }
}

function hasPlannedSlots({ groups }: ShardsReport, name: string): boolean {
  const { error, ranges, rangesPlanned } = groups.find((group) => group.name === name)!;
  const hasIncomingSlots = groups.some(({ leaving }) => leaving.some(({ to }) => to === name));
  return (
    error === null && !hasIncomingSlots && ranges.reduce(subtractRange, rangesPlanned).length === 0
  );
}

/** Whether slots are due to move between two responding groups, and nothing prevents that. */
export function areSlotsMoving({ groups, isRecovering = false }: ShardsReport): boolean {
  const isResponsive = (name: string) => groups.some((it) => it.name === name && it.error === null);
  const outgoingMoves = groups.flatMap(({ leaving }) => leaving);
  return (
    !isRecovering &&
    outgoingMoves.some(({ to, paused }) => isResponsive(to) && paused === undefined)
  );
}

/** Names what a cluster stores. Only a cluster of replicated actors has 256 slots. */
export function itemsOf({ slotCount }: Pick<ShardsReport, 'slotCount'>): 'keys' | 'instances' {
  return slotCount === 256 ? 'instances' : 'keys';
}

/** A problem that blocks a plan change until an operator intervenes. */
export interface Obstacle {
  readonly type: 'paused' | 'silent';
  /** The cause and its remedies. */
  readonly text: string;
}

export function findObstacle(report: ShardsReport): Obstacle | undefined {
  if (areSlotsMoving(report)) return undefined;
  const paused = report.groups
    .flatMap(({ leaving }) => leaving)
    .find((move) => move.paused)?.paused;
  if (paused !== undefined) {
    const removal = itemsOf(report) === 'keys' ? 'delete keys' : 'forget instances';
    const forMemory = paused.includes('; finish the ') ? '' : `raise --maxmemory, ${removal}, `;
    const remedy = `${forMemory}or run "raftchart shards cancel"`;
    return { type: 'paused', text: `${paused}; ${remedy}` };
  }
  const silent = report.groups.filter(({ error }) => error !== null);
  return silent.length === 0 ? undefined : { type: 'silent', text: silentText(report, silent) };
}

function silentText({ groups }: ShardsReport, silent: readonly ShardGroupReport[]): string {
  const errors = silent.map(({ error }) => error).join('; ');
  if (silent.length === groups.length) return errors;
  const names = silent.map(({ name }) => name).join(' ');
  const command = `raftchart shards remove ${names} --accept-loss`;
  return `${errors}; start them, or if they are lost for good, run "${command}"`;
}
