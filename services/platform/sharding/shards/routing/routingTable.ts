/**
 * A cache of which group owns each shard. It is filled from three sources, in order of priority:
 * the groups hosted here, the responses of remote groups, and the plan. An entry may be stale. A
 * request then reaches the wrong group, and that group redirects the request.
 *
 * A redirect is only a hint. A group guesses the owner if the group to which it gave a shard was
 * removed or lost, so redirects can form a cycle. The table then returns to its three sources.
 */

import { filledArray } from '../../../../../machines/basics/arrays.js';
import type { ServerId } from '../../../../../machines/state/entry.js';
import type { ShardObjection } from '../../shardable/shardable.js';
import {
  ownerOf,
  rangeContaining,
  type Shards,
  subtractRange,
} from '../../shardable/shardRanges.js';
import {
  isGroupLost,
  isMember,
  isNewerPlan,
  type ShardConfiguration,
  unplanned,
} from '../shardConfiguration.js';
import type { OpenMove, ShardStatus } from '../shardStatus.js';

/** A group that has a server in this process. */
export interface LocalGroup {
  readonly name: string;
  readonly serverId: ServerId;
  /** Returns the locally applied shard status: the same object until the status changes. */
  shardStatus(): ShardStatus;
  /** The group's leader, as far as this server knows. */
  leaderId(): ServerId | undefined;
}

export interface RoutingTableOptions {
  /** The groups that this process hosts. The list may change while the table is in use. */
  readonly hosted?: readonly LocalGroup[];
  /** The number of shards, if it is known. Only shards with lower numbers are cached. */
  readonly shardCount?: number;
  /** Returns the group to try for a shard whose owner is unknown. */
  readonly defaultGroup: () => string;
  /** Called when a redirect shows that the table is stale. `to` is the new owner, or empty. */
  readonly onMoved?: (shard: number, to: string, isCycle: boolean) => void;
}

export class RoutingTable {
  /** The number of shards, or 0 if it is unknown. */
  readonly shardCount: number;
  readonly #options: RoutingTableOptions;
  readonly #hostedGroups: readonly LocalGroup[];
  #statuses: ShardStatus[] = [];
  /** The shards of each hosted group. A lost group has none, whatever its status says. */
  #hostedShards: Pick<ShardStatus, 'owned' | 'open'>[] = [];
  #plan = unplanned;
  #hasMoves = false;
  /** Each shard's cached owner. It is valid while `#generations[shard]` equals `#generation`. */
  readonly #owners: string[];
  readonly #generations: Uint32Array;
  #generation = 1;
  /** For each shard, the `version` in which its cached owner last changed. */
  readonly #changeVersions: Float64Array;
  #version = 0;
  readonly #learnedOwners = new Map<number, string>();
  /** For each shard, the distinct groups to which its redirects have led, in order. */
  readonly #redirectPaths = new Map<number, readonly string[]>();
  /** The shards that each remote group has last reported. The newest report comes last. */
  readonly #reportedShards = new Map<string, readonly Shards[]>();

  constructor(options: RoutingTableOptions) {
    const { hosted = [], shardCount = 0 } = options;
    this.shardCount = shardCount;
    this.#options = options;
    this.#hostedGroups = hosted;
    this.#owners = filledArray(shardCount, '');
    this.#generations = new Uint32Array(shardCount);
    this.#changeVersions = new Float64Array(shardCount);
  }

  /** The newest plan (assignment of shards to groups) known to this process. */
  get plan(): ShardConfiguration {
    this.#refresh();
    return this.#plan;
  }

  groupOf(shard: number): string {
    this.#refresh();
    return this.cachedGroupOf(shard);
  }

  /** Like `groupOf`, but skips the check for status changes in the hosted groups. */
  cachedGroupOf(shard: number): string {
    if (this.#generations[shard] === this.#generation) return this.#owners[shard]!;
    const owner = this.#findOwner(shard);
    this.#cacheOwner(shard, owner);
    return owner;
  }

  /** The table's version, which increases whenever a lookup or a redirect changes an owner. */
  get version(): number {
    return this.#version;
  }

  hasChangedSince(version: number, shards: readonly number[]): boolean {
    if (version === this.#version) return false;
    for (const shard of shards) if (this.#changeVersions[shard]! > version) return true;
    return false;
  }

  /** Whether a shard is migrating away from a hosted group, as of the latest lookup. */
  isMoving(shard: number): boolean {
    return this.#hasMoves && this.moveOf(shard) !== undefined;
  }

  /** Returns the migration that is moving a shard away from a hosted group, if there is one. */
  moveOf(shard: number): OpenMove | undefined {
    this.#refresh();
    for (const { open } of this.#hostedShards) {
      const move = rangeContaining(open, shard);
      if (move !== undefined) return move;
    }
    return undefined;
  }

  learnRedirect({ why, shard, to }: ShardObjection): void {
    if (why !== 'moved') return;
    const path = this.#redirectPaths.get(shard) ?? [];
    // Concurrent requests get the same redirect, so a repetition of the latest one is no cycle.
    const isRepeated = path.at(-1) === to;
    const isCycle = !isRepeated && path.includes(to);
    if (isCycle) this.learnOwner(shard, this.#ownerWithoutRedirects(shard) ?? to);
    else if (to !== '') {
      this.learnOwner(shard, to);
      this.#redirectPaths.set(shard, isRepeated ? path : [...path, to]);
    }
    this.#options.onMoved?.(shard, to, isCycle);
  }

  learnOwner(shard: number, group: string): void {
    this.#redirectPaths.delete(shard);
    this.#learnedOwners.set(shard, group);
    this.#cacheOwner(shard, group);
  }

  learnStatus(group: string, { owned, open }: ShardStatus): void {
    this.#reportedShards.delete(group);
    this.#reportedShards.set(group, owned);
    const retainedRanges = open.reduce((remaining, move) => subtractRange(remaining, move), owned);
    for (const { first, last } of retainedRanges) {
      for (let shard = first; shard <= last; shard++) this.#learnedOwners.set(shard, group);
    }
    // A migrating shard counts as the source's, unless the destination has already reported it.
    for (const { first, last, to } of open) {
      for (let shard = first; shard <= last; shard++) {
        if (this.#learnedOwners.get(shard) !== to) this.#learnedOwners.set(shard, group);
      }
    }
    this.#generation++;
  }

  rangesByGroup(): ReadonlyMap<string, readonly Shards[]> {
    this.#refresh();
    const byGroup = new Map<string, Shards[]>();
    for (let shard = 0; shard < this.shardCount; shard++) {
      const group = this.cachedGroupOf(shard);
      const ranges = byGroup.get(group) ?? [];
      byGroup.set(group, ranges);
      const isAdjacent = ranges.at(-1)?.last === shard - 1;
      ranges.push({ first: isAdjacent ? ranges.pop()!.first : shard, last: shard });
    }
    return byGroup;
  }

  /** Invalidates the cache if a hosted group's status has changed. The check is cheap. */
  #refresh(): void {
    const hosted = this.#hostedGroups;
    let isUnchanged = this.#statuses.length === hosted.length;
    for (let index = 0; isUnchanged && index < hosted.length; index++) {
      isUnchanged = hosted[index]!.shardStatus() === this.#statuses[index];
    }
    if (isUnchanged) return;
    this.#statuses = hosted.map((group) => group.shardStatus());
    const plans = this.#statuses.map(({ plan }) => plan);
    this.#plan = plans.reduce(
      (best, plan) => (isNewerPlan(plan, best) ? plan : best),
      plans[0] ?? this.#plan,
    );
    this.#hostedShards = this.#statuses.map((status, index) =>
      isGroupLost(this.#plan, hosted[index]!.name) ? { owned: [], open: [] } : status,
    );
    this.#hasMoves = this.#hostedShards.some(({ open }) => open.length > 0);
    this.#generation++;
  }

  #findOwner(shard: number): string {
    const owner = this.#hostedOwner(shard);
    if (owner !== undefined) return owner;
    const plan = this.#plan;
    const learnedOwner = this.#learnedOwners.get(shard);
    const isUsable =
      learnedOwner !== undefined && (plan.number === 0 || isMember(plan, learnedOwner));
    return (isUsable ? learnedOwner : ownerOf(plan.ranges, shard)) ?? this.#options.defaultGroup();
  }

  #ownerWithoutRedirects(shard: number): string | undefined {
    const { plan } = this;
    const [reportedOwner] =
      [...this.#reportedShards].findLast(
        ([group, owned]) =>
          !isGroupLost(plan, group) && rangeContaining(owned, shard) !== undefined,
      ) ?? [];
    return this.#hostedOwner(shard) ?? reportedOwner ?? ownerOf(plan.ranges, shard);
  }

  /**
   * Returns the hosted group that owns a shard, if any. During a migration, two hosted groups may
   * both claim the shard. The migration's source then has the lowest priority, and a group whose
   * leader is in this process has the highest.
   */
  #hostedOwner(shard: number): string | undefined {
    let stableOwner: string | undefined;
    let migratingOwner: string | undefined;
    for (let index = 0; index < this.#hostedGroups.length; index++) {
      const { owned, open } = this.#hostedShards[index]!;
      if (rangeContaining(owned, shard) === undefined) continue;
      const group = this.#hostedGroups[index]!;
      if (rangeContaining(open, shard) !== undefined) migratingOwner ??= group.name;
      else if (group.leaderId() === group.serverId) return group.name;
      else stableOwner ??= group.name;
    }
    return stableOwner ?? migratingOwner;
  }

  #cacheOwner(shard: number, group: string): void {
    if (!(shard < this.shardCount)) return;
    const previous = this.#owners[shard];
    if (previous !== group && previous !== '') this.#changeVersions[shard] = ++this.#version;
    this.#owners[shard] = group;
    this.#generations[shard] = this.#generation;
  }
}
