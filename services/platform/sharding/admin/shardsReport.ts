/** Builds the reply of RAFTCHART SHARDS: slot ownership and the progress of migrations. */

import { isSameAddress } from '../../../../actors/transport/address.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import {
  clipRanges,
  countShards,
  isWithin,
  type Shards,
  subtractRange,
} from '../shardable/shardRanges.js';
import {
  addressesOf,
  incarnationsOf,
  isMember,
  pendingRecoveryOf,
  type ShardConfiguration,
} from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import type { GroupResponse } from './fetchGroupStates.js';
import type { PlanRequest } from './planRequests.js';

export interface ShardsReport {
  /** The shard plan's sequence number; 0 if there is no plan and one group has all slots. */
  readonly plan: number;
  readonly groups: readonly ShardGroupReport[];
  /** The names of the groups that have left the cluster and hold no slots. */
  readonly left: readonly string[];
  /** The groups in `left` that were declared lost. Release 0.2.0 omits the fields from here on. */
  readonly lost?: readonly string[];
  /** Whether the groups are still reporting their slots after a loss. No slot moves meanwhile. */
  readonly isRecovering?: boolean;
  /** The rate limit for moves, or null. */
  readonly bytesPerSecond?: number | null;
  /** The number of the latest plan that cancelled moves, or null. */
  readonly cancelled?: number | null;
  /** The number of slots in the cluster. Releases before 0.4.0 omit it, and have 16,384. */
  readonly slotCount?: number;
}

export interface ShardGroupReport {
  readonly name: string;
  /** The Raft addresses of the group's servers. */
  readonly servers: readonly string[];
  /** The Redis addresses of the group's servers. Absent if they are unknown. */
  readonly fronts?: readonly string[];
  /** The fingerprint of the group's initial members. Absent if it is unknown. */
  readonly founding?: string;
  readonly leaderId: ServerId | null;
  /** Why the group's state is unknown, or null. */
  readonly error: string | null;
  /** Whether the group will be removed once it has no slots. */
  readonly isLeaving: boolean;
  /** Number of slots that the group owns. */
  readonly slots: number | null;
  readonly ranges: readonly Shards[];
  /** Number of slots that the plan assigns to the group. */
  readonly slotsPlanned: number;
  readonly rangesPlanned: readonly Shards[];
  readonly keys: number | null;
  /**
   * The slots that this group has yet to hand over, with one item per destination group. `slots` is
   * the number of such slots, and `now` is how many of them are currently migrating.
   */
  readonly leaving: readonly {
    readonly to: string;
    readonly slots: number;
    readonly now: number;
    /** Why the moves to this destination are paused. Absent if they are not. */
    readonly paused?: string;
  }[];
  /** Transactions that have locked slots for at least a second, blocking other commands. */
  readonly waiting: readonly {
    /** The number of slots that the transaction has locked. `forMs` is the age of the locks. */
    readonly slots: number;
    readonly forMs: number;
    /** The groups that take part in the transaction, as far as this group knows. */
    readonly groups: readonly string[];
  }[];
}

/** Locks held for at least this long are reported, in ms. */
const longLockMs = 1_000;

/** Builds the report from each group's response, keyed by group name. `nowMs` is Unix time. */
export function shardsReport(
  plan: ShardConfiguration,
  responses: ReadonlyMap<string, GroupResponse>,
  nowMs: number,
): ShardsReport {
  const groups = [...responses].map(([name, response]) => groupReport(plan, name, response, nowMs));
  const removed = Object.keys({ ...incarnationsOf(plan), ...plan.lost });
  return {
    plan: plan.number,
    groups,
    left: removed.filter((name) => !isMember(plan, name)),
    lost: Object.keys(plan.lost ?? {}),
    isRecovering: pendingRecoveryOf(plan) !== undefined,
    bytesPerSecond: plan.moveBytesPerSecond ?? null,
    cancelled: plan.cancelled ?? null,
  };
}

/** Returns whether the plan already reflects a request, as when a command is repeated. */
export function isPlanned(report: ShardsReport, request: PlanRequest): boolean {
  const { groups, left } = report;
  const activeGroups = groups.filter(({ isLeaving }) => !isLeaving);
  const groupNamed = (name: string) => groups.find((group) => group.name === name);
  // Without a plan, the report covers only the process's own group, which may not have joined yet.
  if (report.plan === 0 && !groups[0]?.slots) return false;
  switch (request.type) {
    case 'join':
      return Object.entries(request.groups).every(([name, addresses]) => {
        const isListed = (server: string) => addresses.some((own) => isSameAddress(own, server));
        return activeGroups.some((group) => group.name === name && group.servers.some(isListed));
      });
    case 'leave':
      return request.groups.every((name) => left.includes(name) || groupNamed(name)?.isLeaving);
    case 'lose':
      return request.groups.every((name) => left.includes(name));
    case 'move':
      return groupNamed(request.group)?.rangesPlanned.some((it) => isWithin(request, it)) === true;
    case 'rebalance':
      return activeGroups.every((a) =>
        activeGroups.every((b) => a.slotsPlanned - b.slotsPlanned <= 1),
      );
    case 'limit':
      return (report.bytesPerSecond ?? 0) === request.bytesPerSecond;
    default:
      return unsettledSlots(report) === 0;
  }
}

/** Counts the slots that a responding group has yet to send or receive under the plan. */
export function unsettledSlots({ groups }: ShardsReport): number {
  const outgoing = groups.flatMap(({ leaving }) => leaving);
  const movesToSilent = outgoing.filter(({ to }) =>
    groups.some((it) => it.name === to && it.error),
  );
  const missing = groups.flatMap(({ error, ranges, rangesPlanned }) =>
    error === null ? ranges.reduce(subtractRange, rangesPlanned) : [],
  );
  const sumSlots = (moves: typeof outgoing) => moves.reduce((sum, { slots }) => sum + slots, 0);
  return Math.max(sumSlots(outgoing), countShards(missing) + sumSlots(movesToSilent));
}

function groupReport(
  plan: ShardConfiguration,
  name: string,
  response: GroupResponse,
  nowMs: number,
): ShardGroupReport {
  const planned = plan.ranges
    .filter(({ group }) => group === name)
    .map(({ first, last }) => ({ first, last }));
  const isLeaving = plan.number > 0 && !Object.hasOwn(plan.groups, name);
  const plannedFields = { isLeaving, slotsPlanned: countShards(planned), rangesPlanned: planned };
  const commonFields = { name, servers: addressesOf(plan, name), ...plannedFields };
  if ('error' in response) {
    const unknownFields = {
      leaderId: null,
      slots: null,
      ranges: [],
      keys: null,
      leaving: [],
      waiting: [],
    };
    return { ...commonFields, ...unknownFields, error: response.error };
  }
  const { status, keys, members } = response;
  const { owned: ranges } = status;
  const slots = countShards(ranges);
  const voters = members?.members.filter(({ role }) => role === 'voter');
  return {
    ...commonFields,
    ...(voters && { servers: voters.map(({ address }) => address) }),
    fronts: Object.values(status.fronts),
    ...(members && { founding: members.founding }),
    leaderId: members?.leaderId ?? null,
    error: null,
    slots,
    ranges,
    ...(plan.number === 0 && { slotsPlanned: slots, rangesPlanned: ranges }),
    keys,
    leaving: outgoingSlots(status, plan, name),
    waiting: (status.transactions ?? []).flatMap(({ from, shards, at, groups = [from, name] }) => {
      const forMs = nowMs - at;
      return forMs < longLockMs ? [] : { slots: shards.length, forMs, groups };
    }),
  };
}

function outgoingSlots(
  { owned, open, blocked = [] }: ShardStatus,
  { ranges }: ShardConfiguration,
  name: string,
): ShardGroupReport['leaving'] {
  const foreignRanges = ranges.filter(({ group }) => group !== name);
  const names = new Set([...open.map(({ to }) => to), ...foreignRanges.map(({ group }) => group)]);
  return [...names].flatMap((to) => {
    const openMoves = open.filter((move) => move.to === to);
    const plannedRanges = foreignRanges.filter(({ group }) => group === to);
    // Count migrating slots once, whether or not the plan assigns them to this destination.
    const settledRanges = openMoves.reduce<readonly Shards[]>(subtractRange, owned);
    const dueRanges = plannedRanges.flatMap((range) => clipRanges(settledRanges, range));
    const now = countShards(openMoves);
    const slots = now + countShards(dueRanges);
    const reason = blocked.find((moves) => moves.to === to)?.reason;
    return slots === 0 ? [] : { to, slots, now, ...(reason !== undefined && { paused: reason }) };
  });
}
