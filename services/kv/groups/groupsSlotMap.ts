/** Builds the slot map for cluster-aware clients from the statuses of the groups. */

import type { Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';
import { coalesceRanges, type Shards } from '../../shardable/shardRanges.js';
import type { RoutingTable } from '../../shards/routingTable.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import { errorReply, type Reply } from '../protocol/reply.js';
import type { PortOutcome } from '../redis/commandPort.js';
import type { SlotGroup, SlotMap, SlotProcess } from '../redis/slotMap.js';
import { slotCodec, slotsOf } from '../store/slots.js';
import type { GroupAccess, HostedGroup } from './hostedGroup.js';

/** Timeout for a status query to a remote group, in ms. */
const statusTimeoutMs = 1_000;
/** How long a remote group's status is cached, in ms. */
const statusCacheMs = 1_000;
const longAgoMs = Number.NEGATIVE_INFINITY;

export interface GroupsSlotMapOptions {
  readonly hosted: readonly HostedGroup[];
  readonly routingTable: RoutingTable;
  readonly access: (group: string) => GroupAccess;
  readonly clock: Clock;
}

/** The cached status of a group that this process does not host. */
interface CachedStatus {
  status: ShardStatus | undefined;
  receivedMs: number;
  /** Callbacks that wait for the status query in flight. */
  readonly waiters: (() => void)[];
}

export class GroupsSlotMap implements SlotMap {
  readonly #options: GroupsSlotMapOptions;
  readonly #remoteStatuses = new Map<string, CachedStatus>();

  constructor(options: GroupsSlotMapOptions) {
    this.#options = options;
  }

  get id(): string {
    const [first] = sortByGroupName(
      this.#options.hosted.map(({ name, serverId }) => [name, serverId]),
    );
    return processId(first![0], first![1]);
  }

  get planNumber(): number {
    return this.#options.routingTable.plan.number;
  }

  groups(done: (groups: readonly SlotGroup[]) => void): void {
    const names = this.#remoteGroupNames();
    let pendingCount = names.length + 1;
    const onFetched = () => {
      if (--pendingCount === 0) done(this.#buildGroups());
    };
    for (const name of names) this.#fetchStatus(name, onFetched);
    onFetched();
  }

  ownSlots(): readonly Shards[] | undefined {
    const { hosted, routingTable } = this.#options;
    if (this.planNumber === 0) return undefined;
    const slots = routingTable.rangesByGroup();
    const ledGroups = hosted.filter((group) => group.leaderId() === group.serverId);
    return coalesceRanges(ledGroups.flatMap(({ name }) => slots.get(name) ?? []));
  }

  redirectFor(command: Uint8Array): Reply | undefined {
    const { hosted, routingTable } = this.#options;
    const slots = slotsOf(command);
    if (slots === 'all' || slots.length === 0) return undefined;
    const [slot = 0] = slots;
    const group = routingTable.groupOf(slot);
    if (slots.some((otherSlot) => routingTable.groupOf(otherSlot) !== group)) return undefined;
    const hostedGroup = hosted.find(({ name }) => name === group);
    // Until the remote leader's address is known, this process forwards the command itself.
    if (hostedGroup === undefined) this.#fetchStatus(group, () => {});
    const status = hostedGroup?.shardStatus() ?? this.#remoteStatuses.get(group)?.status;
    const { fronts = {}, leader } = status ?? {};
    // For a hosted group, redirect only to a leader that has announced itself in the log.
    // Redirecting to any other presumed leader could cause a loop.
    const isLeaderTrusted =
      hostedGroup === undefined ||
      (hostedGroup.leaderId() === leader && leader !== hostedGroup.serverId);
    const address = isLeaderTrusted && leader !== undefined ? fronts[leader] : undefined;
    return address === undefined ? undefined : errorReply(`MOVED ${slot} ${address}`);
  }

  #remoteGroupNames(): readonly string[] {
    const { hosted, routingTable } = this.#options;
    const { groups, leaving = {} } = routingTable.plan;
    const isRemote = (name: string) => !hosted.some((group) => group.name === name);
    return [...Object.keys(groups), ...Object.keys(leaving)].filter(isRemote);
  }

  /** Queries a remote group's status, unless the cached one is fresh. */
  #fetchStatus(name: string, done: () => void): void {
    const { access, clock, routingTable } = this.#options;
    const cached = this.#remoteStatuses.get(name) ?? {
      status: undefined,
      receivedMs: longAgoMs,
      waiters: [],
    };
    this.#remoteStatuses.set(name, cached);
    if (clock.monotonicMs() - cached.receivedMs < statusCacheMs) return done();
    if (cached.waiters.push(done) > 1) return;
    const notifyWaiters = () => {
      for (const waiter of cached.waiters.splice(0)) waiter();
    };
    const cancel = clock.schedule(statusTimeoutMs, notifyWaiters);
    access(name).query(slotCodec.statusQuery, (outcome) => {
      cancel();
      const status = decodeStatus(outcome);
      if (status !== undefined) {
        routingTable.learnStatus(name, status);
        cached.status = status;
        cached.receivedMs = clock.monotonicMs();
      }
      notifyWaiters();
    });
  }

  /**
   * Builds the slot map from the known group statuses. A group with no known address is listed
   * under this process, because this process can forward any command.
   */
  #buildGroups(): readonly SlotGroup[] {
    const { hosted, routingTable } = this.#options;
    const statuses = new Map<string, ShardStatus>();
    for (const [name, { status }] of this.#remoteStatuses) {
      if (status !== undefined) statuses.set(name, status);
    }
    for (const group of hosted) statuses.set(group.name, group.shardStatus());
    const ids = processIdsByAddress(statuses);
    return sortByGroupName([...routingTable.rangesByGroup()]).map(([name, slots]) => {
      const hostedGroup = hosted.find((group) => group.name === name);
      const { fronts = {}, leader } = statuses.get(name) ?? {};
      const isServed =
        hostedGroup === undefined
          ? this.#hasRespondedRecently(name)
          : hostedGroup.leaderId() !== undefined;
      // If no leader is known, direct clients to this process. This process is known to be up, and
      // it holds the clients' commands until a leader is elected.
      const preferredServer =
        hostedGroup === undefined ? leader : (hostedGroup.leaderId() ?? hostedGroup.serverId);
      const processes = processesOf(fronts, preferredServer, ids);
      const thisProcess = { id: this.id, address: undefined };
      return {
        name,
        slots,
        isServed,
        processes: processes.length === 0 ? [thisProcess] : processes,
      };
    });
  }

  #hasRespondedRecently(name: string): boolean {
    const { receivedMs = longAgoMs } = this.#remoteStatuses.get(name) ?? {};
    return this.#options.clock.monotonicMs() - receivedMs < statusCacheMs + statusTimeoutMs;
  }
}

/** Sorts by group name in creation order: `main`, `main/2`, `main/10`. */
function sortByGroupName<T>(byName: readonly (readonly [name: string, T])[]) {
  return byName.toSorted(([a], [b]) => a.length - b.length || (a < b ? -1 : 1));
}

/**
 * Maps each process's Redis address to its id. The id is derived from the first group that the
 * process hosts.
 */
function processIdsByAddress(
  statuses: ReadonlyMap<string, ShardStatus>,
): ReadonlyMap<string, string> {
  const ids = new Map<string, string>();
  for (const [group, { fronts }] of sortByGroupName([...statuses])) {
    for (const [server, address] of Object.entries(fronts)) {
      if (!ids.has(address)) ids.set(address, processId(group, server));
    }
  }
  return ids;
}

/** Returns the processes that host a group's servers, with the leader first. */
function processesOf(
  fronts: ShardStatus['fronts'],
  leader: ServerId | undefined,
  ids: ReadonlyMap<string, string>,
): readonly SlotProcess[] {
  return Object.keys(fronts)
    .toSorted((a, b) => Number(b === leader) - Number(a === leader))
    .map((server) => ({ id: ids.get(fronts[server]!)!, address: fronts[server]! }));
}

function decodeStatus(outcome: PortOutcome): ShardStatus | undefined {
  if (outcome.type !== 'done') return undefined;
  const status = slotCodec.readAnswer(outcome.value);
  return status !== undefined && 'owned' in status ? status : undefined;
}

/** Returns the Redis node id, 40 hexadecimal digits, of the process that hosts a group's server. */
function processId(group: string, server: ServerId): string {
  const words = [0, 1, 2, 3, 4].map((wordIndex) => hashText(`${wordIndex}/${group}/${server}`));
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}

/** Hashes a text with FNV-1a, followed by MurmurHash3's finalizer. */
function hashText(text: string): number {
  let value = 0x811c9dc5;
  for (let index = 0; index < text.length; index++) {
    value = Math.imul(value ^ text.charCodeAt(index), 0x01000193);
  }
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return (value ^ (value >>> 16)) >>> 0;
}
