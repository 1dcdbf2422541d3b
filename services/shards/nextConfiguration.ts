/**
 * The plan's transition function: computes the next configuration from an event. It is pure, so
 * every server computes the same plan.
 */

import { ownersAnew } from './planning/ownersAnew.js';
import {
  addressesOf,
  isLost,
  isMember,
  type ShardConfiguration,
  type ShardGroups,
  unplanned,
} from './shardConfiguration.js';
import { divided, isOwnedBy, reassigned, type Shards } from './shardRanges.js';
import type { ShardStatus } from './shardStatus.js';

export type ShardsEvent =
  | { readonly type: 'join'; readonly groups: ShardGroups }
  /** The groups' shards are reassigned to the others. A group may join again later. */
  | { readonly type: 'leave'; readonly groups: readonly string[] }
  /** Assigns shards to a group, until the next join or leave rebalances the plan. */
  | (Shards & { readonly type: 'move'; readonly group: string })
  /** Updates the server addresses of the groups. */
  | { readonly type: 'locate'; readonly groups: ShardGroups }
  /** Declares groups permanently lost. Shards that only they had restart empty elsewhere. */
  | { readonly type: 'lose'; readonly groups: readonly string[] }
  /** Ends the recovery that began at configuration `seeking`, with each survivor's shards. */
  | {
      readonly type: 'found';
      readonly seeking: number;
      readonly has: Readonly<Record<string, Pick<ShardStatus, 'owned' | 'open'>>>;
    }
  /** These leaving groups are drained: they own no shards, and none is in flight to them. */
  | { readonly type: 'emptied'; readonly groups: readonly string[] }
  /** Merges a configuration that a lost planner broadcast and its successor missed. */
  | { readonly type: 'learn'; readonly configuration: ShardConfiguration };

/** The maximum number of groups. */
export const groupsMax = 100;

type EventOf<T extends ShardsEvent['type']> = Extract<ShardsEvent, { type: T }>;
type Change = Partial<ShardConfiguration>;

/** Returns the next configuration. Throws if the event is invalid or would change nothing. */
export function nextConfiguration(
  latest: ShardConfiguration,
  event: ShardsEvent,
  count: number,
): ShardConfiguration {
  const change = { passedOnBy: undefined, ...changeBy(latest, event, count) };
  const changed = { ...latest, ...change, number: latest.number + 1 };
  // Omit empty optional fields, to keep plans short.
  const said = Object.entries(changed).filter(
    ([name, value]) => name in unplanned || isSaid(value),
  );
  return Object.fromEntries(said) as unknown as ShardConfiguration;
}

function isSaid(value: unknown): boolean {
  return value !== undefined && (typeof value !== 'object' || Object.keys(value!).length > 0);
}

function changeBy(latest: ShardConfiguration, event: ShardsEvent, count: number): Change {
  switch (event.type) {
    case 'join':
      return joined(latest, event, count);
    case 'leave':
      return left(latest, event, count);
    case 'move':
      return moved(latest, event, count);
    case 'locate':
      return located(latest, event);
    case 'lose':
      return lost(latest, event, count);
    case 'found':
      return found(latest, event);
    case 'emptied':
      return emptied(latest, event);
    default:
      return learned(latest, event, count);
  }
}

function joined(latest: ShardConfiguration, event: EventOf<'join'>, count: number): Change {
  const names = Object.keys(event.groups);
  if (names.length === 0) throw new TypeError('join: name a group at least');
  const twice = names.find((name) => Object.hasOwn(latest.groups, name));
  if (twice !== undefined) throw new Error(`${twice} has joined already`);
  const gone = names.find((name) => isLost(latest, name));
  if (gone !== undefined) {
    throw new Error(`${gone} was given up as lost: join with another name and no data`);
  }
  const groups = { ...latest.groups, ...event.groups };
  const all = Object.keys(groups);
  if (all.length > groupsMax) throw new RangeError(`there may be at most ${groupsMax} groups`);
  const leaving = except(latest.leaving, names);
  return { groups, leaving, ranges: divided(latest.ranges, all, count) };
}

function left(latest: ShardConfiguration, event: EventOf<'leave'>, count: number): Change {
  assertNamed('leave', event.groups, latest.groups);
  const { planner } = latest;
  const groups = except(latest.groups, event.groups);
  const [heir] = Object.keys(groups);
  const isPassedOn = planner !== undefined && event.groups.includes(planner);
  if (isPassedOn && heir === undefined) {
    throw new Error(`${planner} cannot leave: no group would be left`);
  }
  const gone = Object.entries(latest.groups).filter(([name]) => !Object.hasOwn(groups, name));
  // A standalone controller never learns that a group is drained, so cap the list.
  const most = planner === undefined ? groupsMax : Number.POSITIVE_INFINITY;
  const leaving = Object.fromEntries(
    [...Object.entries(latest.leaving ?? {}), ...gone].slice(-most),
  );
  const ranges = divided(latest.ranges, Object.keys(groups), count);
  return { groups, leaving, ranges, ...(isPassedOn ? passedOn(latest, heir!) : {}) };
}

/** Hands the planner role to a successor, which knows every configuration so far. */
function passedOn({ planner, takeovers = [], number }: ShardConfiguration, heir: string): Change {
  return { planner: heir, passedOnBy: planner, takeovers: [...takeovers, number] };
}

function moved(latest: ShardConfiguration, event: EventOf<'move'>, count: number): Change {
  const { first, last, group } = event;
  assertNamed('move', [group], latest.groups);
  const isRange = [first, last].every(Number.isSafeInteger) && 0 <= first && first <= last;
  if (!isRange || last >= count) {
    throw new RangeError(`${first} to ${last}: shards are numbered from 0 to ${count - 1}`);
  }
  if (isOwnedBy(latest.ranges, { first, last, group })) {
    const what = first === last ? `shard ${first} is` : `shards ${first} to ${last} are`;
    throw new Error(`${what} already assigned to ${group}`);
  }
  return { ranges: reassigned(latest.ranges, { first, last, group }) };
}

function located(latest: ShardConfiguration, event: EventOf<'locate'>): Change {
  const known = { ...latest.leaving, ...latest.groups };
  assertNamed('locate', Object.keys(event.groups), known);
  const isNews = Object.entries(event.groups).some(
    ([name, servers]) => String(known[name]) !== String(servers),
  );
  if (!isNews) throw new Error('locate: the addresses are unchanged');
  const over = (groups: ShardGroups = {}) =>
    Object.fromEntries(
      Object.entries(groups).map(([name, servers]) => [name, event.groups[name] ?? servers]),
    );
  return { groups: over(latest.groups), leaving: over(latest.leaving) };
}

function lost(latest: ShardConfiguration, event: EventOf<'lose'>, count: number): Change {
  assertNamed('lose', event.groups, { ...latest.leaving, ...latest.groups });
  const groups = except(latest.groups, event.groups);
  const names = Object.keys(groups);
  if (names.length === 0) throw new Error('lose: no group would be left');
  return {
    groups,
    leaving: except(latest.leaving, event.groups),
    lost: { ...latest.lost, ...addressesIn(latest, event.groups) },
    seeking: latest.number + 1,
    ranges: divided(latest.ranges, names, count),
  };
}

function found(latest: ShardConfiguration, event: EventOf<'found'>): Change {
  const { seeking, groups, leaving } = latest;
  if (seeking === undefined || seeking !== event.seeking)
    throw new Error('found: no such recovery is in progress');
  const silent = Object.keys({ ...groups, ...leaving }).find(
    (name) => !Object.hasOwn(event.has, name),
  );
  if (silent !== undefined) throw new Error(`found: ${silent} has not reported its shards`);
  return {
    seeking: undefined,
    anew: { number: latest.number + 1, ranges: ownersAnew(latest, event.has) },
  };
}

function emptied(latest: ShardConfiguration, event: EventOf<'emptied'>): Change {
  assertNamed('emptied', event.groups, latest.leaving ?? {});
  const times = event.groups.map((name) => [name, (latest.emptied?.[name] ?? 0) + 1]);
  const { anew } = latest;
  // A new group that joins under the same name must not inherit these shards.
  const ranges = anew?.ranges.filter(({ group }) => !event.groups.includes(group));
  return {
    leaving: except(latest.leaving, event.groups),
    emptied: { ...latest.emptied, ...Object.fromEntries(times) },
    anew: ranges === undefined ? undefined : { ...anew!, ranges },
  };
}

/** Adds the groups that the successor did not know. Later queries reveal which shards they own. */
function learned(latest: ShardConfiguration, event: EventOf<'learn'>, count: number): Change {
  const { configuration: before } = event;
  const { takeovers = [], groups, leaving, lost } = latest;
  const place = before.takeovers?.length ?? 0;
  const known = takeovers[place];
  if (known === undefined || known >= before.number)
    throw new Error('learn: the configuration is already known');
  const isNew = ([name]: readonly [string, unknown]) =>
    !isMember(latest, name) && !isLost(latest, name);
  const only = (more: ShardGroups = {}) => Object.fromEntries(Object.entries(more).filter(isNew));
  const all = { ...groups, ...only(before.groups) };
  return {
    groups: all,
    leaving: { ...leaving, ...only(before.leaving) },
    lost: { ...lost, ...before.lost },
    emptied: { ...latest.emptied, ...before.emptied },
    takeovers: takeovers.with(place, before.number),
    ranges: divided(latest.ranges, Object.keys(all), count),
  };
}

function addressesIn(latest: ShardConfiguration, names: readonly string[]): ShardGroups {
  return Object.fromEntries(names.map((name) => [name, addressesOf(latest, name)]));
}

function except(groups: ShardGroups = {}, names: readonly string[]): ShardGroups {
  return Object.fromEntries(Object.entries(groups).filter(([name]) => !names.includes(name)));
}

function assertNamed(what: string, names: readonly string[], groups: ShardGroups): void {
  if (names.length === 0) throw new TypeError(`${what}: name a group at least`);
  const unknown = names.find((name) => !Object.hasOwn(groups, name));
  if (unknown === undefined) return;
  const known = Object.keys(groups).join(', ') || 'none';
  throw new Error(`${unknown} is no group here; these are: ${known}`);
}
