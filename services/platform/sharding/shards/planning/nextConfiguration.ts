/** Computes the next configuration from an event. Pure, so every server computes the same plan. */

import { pushAll } from '../../../../../machines/basics/arrays.js';
import {
  balanceShards,
  clipRanges,
  coalesceRanges,
  isOwnedBy,
  reassignRange,
  type ShardRange,
  type Shards,
  subtractRange,
} from '../../shardable/shardRanges.js';
import { planErrors } from '../planErrors.js';
import {
  addressesOf,
  incarnationOf,
  incarnationsOf,
  isGroupLost,
  isMember,
  lastRecoveryOf,
  pendingRecoveryOf,
  recoveryFields,
  type ShardConfiguration,
  type ShardGroups,
  unplanned,
} from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';

export type ShardsEvent =
  | { readonly type: 'join'; readonly groups: ShardGroups }
  /** Removes groups from the plan and reassigns their shards. A group may join again later. */
  | { readonly type: 'leave'; readonly groups: readonly string[] }
  /** Assigns shards to a group, until the next join or leave rebalances the plan. */
  | (Shards & { readonly type: 'move'; readonly group: string })
  /** Updates the server addresses of the groups. */
  | { readonly type: 'locate'; readonly groups: ShardGroups }
  /**
   * Declares groups permanently lost. Shards with no surviving copy restart empty in other groups.
   * `reinstate` lists leaving groups that become active again because no other group would remain.
   */
  | {
      readonly type: 'lose';
      readonly groups: readonly string[];
      readonly reinstate?: readonly string[];
    }
  /** Evens out the groups' shard counts with the fewest possible moves. */
  | { readonly type: 'rebalance' }
  /**
   * Cancels the remaining moves of configuration `number`: assigns the shards in `owners` to the
   * groups that own them. A leaving group that still owns shards stays.
   */
  | { readonly type: 'cancel'; readonly number: number; readonly owners: readonly ShardRange[] }
  /** Limits the rate at which shards move, for all groups together. 0 removes the limit. */
  | { readonly type: 'limit'; readonly bytesPerSecond: number }
  /**
   * Ends the recovery from lost groups that began at configuration number `seeking`. `has` holds
   * the shards and open moves that each surviving group reported.
   */
  | {
      readonly type: 'found';
      readonly seeking: number;
      readonly has: Readonly<Record<string, Pick<ShardStatus, 'owned' | 'open'>>>;
    }
  /** These leaving groups are drained: they own no shards, and none is migrating to them. */
  | { readonly type: 'emptied'; readonly groups: readonly string[] }
  /** Merges a lost planner's configuration that the new planner never received. */
  | { readonly type: 'learn'; readonly configuration: ShardConfiguration };

export const groupsMax = 100;

type EventOf<T extends ShardsEvent['type']> = Extract<ShardsEvent, { type: T }>;
type ConfigurationChange = Partial<ShardConfiguration>;
type ChangeFunction<E> = (
  latest: ShardConfiguration,
  event: E,
  shardCount: number,
) => ConfigurationChange;

/** Whether the planner accepts the event only once it has an id. */
export function needsIdentity(event: ShardsEvent): boolean {
  if (event.type === 'lose') return event.reinstate !== undefined;
  return ['rebalance', 'cancel', 'limit'].includes(event.type);
}

/** Returns the next configuration. Throws if the event is invalid or would change nothing. */
export function nextConfiguration(
  latest: ShardConfiguration,
  event: ShardsEvent,
  shardCount: number,
): ShardConfiguration {
  const changeFor = changeByEvent[event.type] as ChangeFunction<ShardsEvent>;
  const change = { passedOnBy: undefined, ...changeFor(latest, event, shardCount) };
  const changed = { ...latest, ...change, number: latest.number + 1 };
  // Omit empty optional fields, to keep plans short.
  const fields = Object.entries(changed).filter(
    ([name, value]) => name in unplanned || isNonEmpty(value),
  );
  return Object.fromEntries(fields) as unknown as ShardConfiguration;
}

function isNonEmpty(value: unknown): boolean {
  return value !== undefined && (typeof value !== 'object' || Object.keys(value!).length > 0);
}

/** For each type of event, the function that returns the fields that the event changes. */
const changeByEvent: { readonly [T in ShardsEvent['type']]: ChangeFunction<EventOf<T>> } = {
  join(latest, event, shardCount) {
    const names = Object.keys(event.groups);
    if (names.length === 0) throw new TypeError('join: name a group at least');
    const duplicate = names.find((name) => Object.hasOwn(latest.groups, name));
    if (duplicate !== undefined) throw new Error(planErrors.alreadyJoined(duplicate));
    const lostName = names.find((name) => isGroupLost(latest, name));
    if (lostName !== undefined) {
      throw new Error(`${lostName} was given up as lost: join with another name and no data`);
    }
    const groups = { ...latest.groups, ...event.groups };
    const allNames = Object.keys(groups);
    if (allNames.length > groupsMax)
      throw new RangeError(`there may be at most ${groupsMax} groups`);
    const leaving = withoutGroups(latest.leaving, names);
    return { groups, leaving, ranges: balanceShards(latest.ranges, allNames, shardCount) };
  },

  leave(latest, event, shardCount) {
    assertKnownGroups('leave', event.groups, latest.groups);
    const { planner } = latest;
    const groups = withoutGroups(latest.groups, event.groups);
    const [successor] = Object.keys(groups);
    const isPlannerLeaving = planner !== undefined && event.groups.includes(planner);
    if (isPlannerLeaving && successor === undefined) {
      throw new Error(`${planner} cannot leave: no group would be left`);
    }
    const departingGroups = Object.entries(latest.groups).filter(
      ([name]) => !Object.hasOwn(groups, name),
    );
    // Cap the list of leaving groups if a standalone controller holds the plan. Such a controller
    // never learns that a group has given away all its shards.
    const leavingMax = planner === undefined ? groupsMax : Number.POSITIVE_INFINITY;
    const leaving = Object.fromEntries(
      [...Object.entries(latest.leaving ?? {}), ...departingGroups].slice(-leavingMax),
    );
    const ranges = balanceShards(latest.ranges, Object.keys(groups), shardCount);
    return { groups, leaving, ranges, ...(isPlannerLeaving ? handOver(latest, successor!) : {}) };
  },

  move(latest, event, shardCount) {
    const { first, last, group } = event;
    assertKnownGroups('move', [group], latest.groups);
    const isRange = [first, last].every(Number.isSafeInteger) && 0 <= first && first <= last;
    if (!isRange || last >= shardCount) {
      throw new RangeError(`${first} to ${last}: shards are numbered from 0 to ${shardCount - 1}`);
    }
    if (isOwnedBy(latest.ranges, { first, last, group })) {
      const subject = first === last ? `shard ${first} is` : `shards ${first} to ${last} are`;
      throw new Error(`${subject} already assigned to ${group}`);
    }
    return { ranges: reassignRange(latest.ranges, { first, last, group }) };
  },

  locate(latest, event) {
    const members = { ...latest.leaving, ...latest.groups };
    assertKnownGroups('locate', Object.keys(event.groups), members);
    const isChanged = Object.entries(event.groups).some(
      ([name, servers]) => String(members[name]) !== String(servers),
    );
    if (!isChanged) throw new Error('locate: the addresses are unchanged');
    const withNewAddresses = (groups: ShardGroups = {}) =>
      Object.fromEntries(
        Object.entries(groups).map(([name, servers]) => [name, event.groups[name] ?? servers]),
      );
    return { groups: withNewAddresses(latest.groups), leaving: withNewAddresses(latest.leaving) };
  },

  lose(latest, event, shardCount) {
    assertKnownGroups('lose', event.groups, { ...latest.leaving, ...latest.groups });
    const members = withReinstated(latest, event.reinstate ?? []);
    const groups = withoutGroups(members.groups, event.groups);
    const names = Object.keys(groups);
    if (names.length === 0) throw new Error('lose: no group would be left');
    return {
      groups,
      leaving: withoutGroups(members.leaving, event.groups),
      lost: { ...latest.lost, ...addressesIn(latest, event.groups) },
      ...recoveryFields({ pendingRecovery: latest.number + 1 }),
      ranges: balanceShards(latest.ranges, names, shardCount),
    };
  },

  rebalance(latest, _, shardCount) {
    const ranges = balanceShards(latest.ranges, Object.keys(latest.groups), shardCount);
    if (ranges.every((range) => isOwnedBy(latest.ranges, range)))
      throw new Error('rebalance: the shards are divided evenly already');
    return { ranges };
  },

  cancel(latest, { number, owners }, shardCount) {
    if (number !== latest.number) throw new Error(planErrors.planChanged());
    if (pendingRecoveryOf(latest) !== undefined)
      throw new Error('cancel: the groups are still recovering from a lost group');
    const names = [...new Set(owners.map(({ group }) => group))];
    assertKnownGroups('cancel', names, { ...latest.leaving, ...latest.groups });
    if (owners.some(({ first, last }) => first < 0 || last < first || last >= shardCount))
      throw new RangeError(`cancel: shards are numbered from 0 to ${shardCount - 1}`);
    const ranges = owners.reduce(
      (assigned, { first, last, group }) => reassignRange(assigned, { first, last, group }),
      latest.ranges,
    );
    return { ...withReinstated(latest, names), ranges, cancelled: latest.number + 1 };
  },

  limit(latest, event) {
    if (event.bytesPerSecond === (latest.moveBytesPerSecond ?? 0))
      throw new Error('limit: the limit is unchanged');
    return { moveBytesPerSecond: event.bytesPerSecond || undefined };
  },

  found(latest, event) {
    const { groups, leaving } = latest;
    const pendingRecovery = pendingRecoveryOf(latest);
    if (pendingRecovery === undefined || pendingRecovery !== event.seeking)
      throw new Error('found: no such recovery is in progress');
    const missingGroup = Object.keys({ ...groups, ...leaving }).find(
      (name) => !Object.hasOwn(event.has, name),
    );
    if (missingGroup !== undefined)
      throw new Error(`found: ${missingGroup} has not reported its shards`);
    return recoveryFields({
      pendingRecovery: undefined,
      lastRecovery: { number: latest.number + 1, ranges: recoverOwners(latest, event.has) },
    });
  },

  emptied(latest, event) {
    assertKnownGroups('emptied', event.groups, latest.leaving ?? {});
    const incarnations = event.groups.map((name) => [name, incarnationOf(latest, name) + 1]);
    const lastRecovery = lastRecoveryOf(latest);
    // Remove the drained groups from the last recovery's shard assignments, because a new group of
    // the same name must not inherit those shards.
    const ranges = lastRecovery?.ranges.filter(({ group }) => !event.groups.includes(group));
    return {
      leaving: withoutGroups(latest.leaving, event.groups),
      ...recoveryFields({
        incarnations: { ...incarnationsOf(latest), ...Object.fromEntries(incarnations) },
        lastRecovery: ranges === undefined ? undefined : { ...lastRecovery!, ranges },
      }),
    };
  },

  /**
   * Adds the groups of a missed configuration that are unknown to the new planner. Later queries
   * reveal which shards those groups own.
   */
  learn(latest, event, shardCount) {
    const { configuration: missedPlan } = event;
    const { takeovers = [], groups, leaving, lost } = latest;
    const takeoverIndex = missedPlan.takeovers?.length ?? 0;
    const lastKnownNumber = takeovers[takeoverIndex];
    if (lastKnownNumber === undefined || lastKnownNumber >= missedPlan.number)
      throw new Error('learn: the configuration is already known');
    const isNew = ([name]: readonly [string, unknown]) =>
      !isMember(latest, name) && !isGroupLost(latest, name);
    const filterNew = (candidates: ShardGroups = {}) =>
      Object.fromEntries(Object.entries(candidates).filter(isNew));
    const allGroups = { ...groups, ...filterNew(missedPlan.groups) };
    return {
      groups: allGroups,
      leaving: { ...leaving, ...filterNew(missedPlan.leaving) },
      lost: { ...lost, ...missedPlan.lost },
      ...recoveryFields({
        incarnations: { ...incarnationsOf(latest), ...incarnationsOf(missedPlan) },
      }),
      takeovers: takeovers.with(takeoverIndex, missedPlan.number),
      ranges: balanceShards(latest.ranges, Object.keys(allGroups), shardCount),
    };
  },
};

/** Hands the planner role to a successor. Unlike a takeover, a handover loses no configuration. */
function handOver(
  { planner, takeovers = [], number }: ShardConfiguration,
  successor: string,
): ConfigurationChange {
  return { planner: successor, passedOnBy: planner, takeovers: [...takeovers, number] };
}

function withReinstated({ groups, leaving = {} }: ShardConfiguration, names: readonly string[]) {
  const returningGroups = Object.entries(leaving).filter(([name]) => names.includes(name));
  return {
    groups: { ...groups, ...Object.fromEntries(returningGroups) },
    leaving: withoutGroups(leaving, names),
  };
}

function addressesIn(latest: ShardConfiguration, names: readonly string[]): ShardGroups {
  return Object.fromEntries(names.map((name) => [name, addressesOf(latest, name)]));
}

function withoutGroups(groups: ShardGroups = {}, names: readonly string[]): ShardGroups {
  return Object.fromEntries(Object.entries(groups).filter(([name]) => !names.includes(name)));
}

function assertKnownGroups(eventType: string, names: readonly string[], groups: ShardGroups): void {
  if (names.length === 0) throw new TypeError(`${eventType}: name a group at least`);
  const unknownName = names.find((name) => !Object.hasOwn(groups, name));
  if (unknownName === undefined) return;
  const knownNames = Object.keys(groups).join(', ') || 'none';
  throw new Error(`${unknownName} is no group here; these are: ${knownNames}`);
}

/**
 * Assigns the shards of lost groups, given the survivors' reports. A shard in flight to a lost
 * group returns to its source, unless another survivor owns it. A shard that no survivor has
 * restarts empty in the group that the plan names.
 */
function recoverOwners(
  plan: ShardConfiguration,
  reports: Readonly<Record<string, Pick<ShardStatus, 'owned' | 'open'>>>,
): readonly ShardRange[] {
  let missingRanges = plan.ranges;
  const sentToLost: (ShardRange & { readonly at: number })[] = [];
  for (const [group, { owned, open }] of Object.entries(reports)) {
    const movesToLost = open.filter(({ to }) => isGroupLost(plan, to));
    for (const shards of movesToLost.reduce(subtractRange, owned))
      missingRanges = subtractRange(missingRanges, shards);
    for (const { first, last, at } of movesToLost) sentToLost.push({ first, last, group, at });
  }
  const recovered: ShardRange[] = [];
  // Several groups may have sent the same shard to a lost group. The one that sent it most recently
  // has the newest data.
  for (const { at: _, ...range } of sentToLost.sort((a, b) => b.at - a.at)) {
    pushAll(
      recovered,
      clipRanges(missingRanges, range).map((shards) => ({ ...shards, group: range.group })),
    );
    missingRanges = subtractRange(missingRanges, range);
  }
  return coalesceRanges([...recovered, ...missingRanges]);
}
