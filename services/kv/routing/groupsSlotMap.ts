/**
 * Builds the slot map for cluster-aware clients from the statuses of the groups.
 *
 * A client is given only addresses that it can use. If a group's leader has no such address, or has
 * failed, the group is listed under this process, which forwards the commands.
 */

import { isLoopback } from '../../../actors/transport/address.js';
import { fnvOfText } from '../../../actors/wire/fnv.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { HostedGroup } from '../../platform/host/connections/hostedGroup.js';
import {
  decodeHealth,
  encodeHealthQuery,
  type GroupHealth,
} from '../../platform/redis/protocol/groupHealth.js';
import { errorReply, type Reply } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import {
  type ClientLocation,
  endpointOf,
  type SlotGroup,
  type SlotMap,
  type SlotProcess,
} from '../../platform/redis/slotMap.js';
import { coalesceRanges, type Shards } from '../../platform/sharding/shardable/shardRanges.js';
import { memberNames } from '../../platform/sharding/shards/identity/groupIdentity.js';
import type { RoutingTable } from '../../platform/sharding/shards/routing/routingTable.js';
import type { ShardConfiguration } from '../../platform/sharding/shards/shardConfiguration.js';
import type { ShardStatus } from '../../platform/sharding/shards/shardStatus.js';
import { slotsOf } from '../store/slots.js';
import { GroupQueryCache } from './groupQueryCache.js';
import type { RoutingEnvironment } from './routingSupervisor.js';

export interface GroupsSlotMapOptions extends RoutingEnvironment {
  readonly hosted: readonly HostedGroup[];
  readonly routingTable: RoutingTable;
}

export class GroupsSlotMap implements SlotMap {
  readonly #options: GroupsSlotMapOptions;
  readonly #remoteStatuses: GroupQueryCache<ShardStatus>;
  readonly #health: GroupQueryCache<GroupHealth>;
  /** The most recently examined plan, and whether all its servers are on one machine. */
  #placement: { readonly plan: ShardConfiguration; readonly isOneMachine: boolean } | undefined;

  constructor(options: GroupsSlotMapOptions) {
    this.#options = options;
    this.#remoteStatuses = new GroupQueryCache(options, slotCodec.statusQuery, (reply, group) => {
      const status = slotCodec.readAnswer(reply);
      if (status === undefined || !('owned' in status)) return undefined;
      options.routingTable.learnStatus(group, status);
      return status;
    });
    this.#health = new GroupQueryCache(options, encodeHealthQuery(), decodeHealth);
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

  groups(done: (groups: readonly SlotGroup[]) => void, client: ClientLocation = 'local'): void {
    let pendingCount = 1;
    const onFetched = () => {
      if (--pendingCount === 0) done(this.#buildGroups(client));
    };
    for (const name of memberNames(this.#options.routingTable.plan)) {
      const caches = this.#hostedGroup(name)
        ? [this.#health]
        : [this.#health, this.#remoteStatuses];
      pendingCount += caches.length;
      for (const cache of caches) cache.refresh(name, onFetched);
    }
    onFetched();
  }

  ownSlots(client: ClientLocation = 'local'): readonly Shards[] | undefined {
    if (this.planNumber === 0) return undefined;
    const isListedHere = (name: string) => {
      const hostedGroup = this.#hostedGroup(name);
      const { fronts = {}, leader: announcedLeader } = this.#statusOf(name) ?? {};
      const leader = hostedGroup === undefined ? announcedLeader : hostedGroup.leaderId();
      if (hostedGroup !== undefined && leader === hostedGroup.serverId) return true;
      // The remote leader is unknown. Assume that clients can reach it if they can reach us.
      if (hostedGroup === undefined && leader === undefined)
        return !this.#isUsable(this.#ownAddress, client);
      const address = leader === undefined ? undefined : fronts[leader];
      return address !== undefined && !this.#isOtherProcess(address, client);
    };
    const slots = [...this.#options.routingTable.rangesByGroup()];
    return coalesceRanges(slots.flatMap(([name, ranges]) => (isListedHere(name) ? ranges : [])));
  }

  redirectFor(command: Uint8Array, client: ClientLocation = 'local'): Reply | undefined {
    const { routingTable } = this.#options;
    const slots = slotsOf(command);
    if (slots === 'all' || slots.length === 0) return undefined;
    const [slot = 0] = slots;
    const group = routingTable.groupOf(slot);
    if (slots.some((otherSlot) => routingTable.groupOf(otherSlot) !== group)) return undefined;
    const address = this.#leaderAddress(group);
    if (address === undefined || !this.#isOtherProcess(address, client)) return undefined;
    const { host, port } = endpointOf(address);
    return errorReply(`MOVED ${slot} ${host}:${port}`);
  }

  /** Returns the address of a group's leader, if that is known to be another server. */
  #leaderAddress(group: string): string | undefined {
    const hostedGroup = this.#hostedGroup(group);
    if (hostedGroup === undefined) {
      this.#remoteStatuses.refresh(group);
      const status = this.#remoteStatuses.recent(group);
      return status?.leader === undefined ? undefined : status.fronts[status.leader];
    }
    // Redirect only to a leader that has announced itself in the log. Redirecting to any other
    // presumed leader could cause a loop.
    const { fronts, leader } = hostedGroup.shardStatus();
    const isTrusted = hostedGroup.leaderId() === leader && leader !== hostedGroup.serverId;
    return isTrusted && leader !== undefined ? fronts[leader] : undefined;
  }

  #hostedGroup(name: string): HostedGroup | undefined {
    return this.#options.hosted.find((group) => group.name === name);
  }

  #statusOf(name: string): ShardStatus | undefined {
    return this.#hostedGroup(name)?.shardStatus() ?? this.#remoteStatuses.latest(name);
  }

  /** This process's Redis address, as recorded in its groups' logs. Undefined until recorded. */
  get #ownAddress(): string | undefined {
    for (const group of this.#options.hosted) {
      const address = group.shardStatus().fronts[group.serverId];
      if (address !== undefined) return address;
    }
    return undefined;
  }

  /** Whether the client can use this address, and it belongs to another process. */
  #isOtherProcess(address: string, client: ClientLocation): boolean {
    return address !== this.#ownAddress && this.#isUsable(address, client);
  }

  /** Whether the client can connect to an address. A loopback address works only on its machine. */
  #isUsable(address: string | undefined, client: ClientLocation): boolean {
    if (address === undefined) return true;
    const endpoint = endpointOf(address);
    if (endpoint.port === 0) return false;
    if (client === 'mapped' || !isLoopback(endpoint)) return true;
    const { plan } = this.#options.routingTable;
    if (this.#placement?.plan !== plan)
      this.#placement = { plan, isOneMachine: isOneMachine(plan) };
    return client === 'local' && this.#placement.isOneMachine;
  }

  #buildGroups(client: ClientLocation): readonly SlotGroup[] {
    const { hosted, routingTable } = this.#options;
    const statuses = new Map<string, ShardStatus>();
    for (const name of [...memberNames(routingTable.plan), ...hosted.map((g) => g.name)]) {
      const status = this.#statusOf(name);
      if (status !== undefined) statuses.set(name, status);
    }
    const ids = processIdsByAddress(statuses);
    const liveAddresses = this.#liveAddresses(statuses);
    const ownAddress = this.#isUsable(this.#ownAddress, client) ? this.#ownAddress : undefined;
    const thisProcess: SlotProcess = { id: this.id, address: ownAddress };
    const processAt = (address: string | undefined): SlotProcess | undefined => {
      if (address === undefined || address === this.#ownAddress) return thisProcess;
      if (!this.#isUsable(address, client)) return undefined;
      const other = { id: ids.get(address)!, address };
      return liveAddresses.has(address) ? other : { ...other, isFailed: true };
    };
    return sortByGroupName([...routingTable.rangesByGroup()]).map(([name, slots]) => {
      const hostedGroup = this.#hostedGroup(name);
      const { fronts = {}, leader: announcedLeader } = statuses.get(name) ?? {};
      const leader = hostedGroup === undefined ? announcedLeader : hostedGroup.leaderId();
      const hasLeader = this.#hasKnownLeader(name);
      // If there is no live leader, list this process. It queues commands until one is elected.
      const leaderProcess = processAt(leader === undefined ? undefined : fronts[leader]);
      const first =
        leaderProcess === undefined || leaderProcess.isFailed === true
          ? thisProcess
          : leaderProcess;
      const candidates = [
        first,
        ...Object.values(fronts).flatMap((address) => processAt(address) ?? []),
      ];
      const processes = [...new Map(candidates.map((member) => [member.id, member])).values()];
      return { name, slots, isServed: hasLeader, processes };
    });
  }

  /** Whether a group is known to have a leader. */
  #hasKnownLeader(name: string): boolean {
    const hostedGroup = this.#hostedGroup(name);
    if (hostedGroup === undefined) return this.#remoteStatuses.recent(name) !== undefined;
    return hostedGroup.leaderId() !== undefined;
  }

  /** Returns the addresses of the processes that have recently responded to a group's leader. */
  #liveAddresses(statuses: ReadonlyMap<string, ShardStatus>): ReadonlySet<string> {
    const addresses = new Set<string>();
    for (const [name, { fronts }] of statuses) {
      const health = this.#health.recent(name);
      // Release 0.2.0 never reports health. Such a group counts as healthy if it has a leader.
      const isUnreported = this.#health.latest(name) === undefined && this.#hasKnownLeader(name);
      if (health === undefined && !isUnreported) continue;
      for (const [server, address] of Object.entries(fronts)) {
        if (health?.silentServers?.includes(server) !== true) addresses.add(address);
      }
    }
    return addresses;
  }
}

/** Whether the Raft addresses of all servers are loopback addresses or have the same host. */
function isOneMachine({ groups, leaving }: ShardConfiguration): boolean {
  const endpoints = Object.values({ ...groups, ...leaving })
    .flat()
    .map(endpointOf);
  const hosts = endpoints.filter((endpoint) => !isLoopback(endpoint)).map(({ host }) => host);
  return new Set(hosts).size <= 1;
}

/** Sorts by group name in creation order: `main`, `main/2`, `main/10`. */
function sortByGroupName<T>(byName: readonly (readonly [name: string, T])[]) {
  return byName.toSorted(([a], [b]) => a.length - b.length || (a < b ? -1 : 1));
}

/** Maps each process's Redis address to its id, derived from the first group that it hosts. */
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

/** Returns the Redis node id, 40 hexadecimal digits, of the process that hosts a group's server. */
function processId(group: string, server: ServerId): string {
  const words = [0, 1, 2, 3, 4].map((wordIndex) => hashText(`${wordIndex}/${group}/${server}`));
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}

/** Hashes a text with FNV-1a, followed by MurmurHash3's finalizer. */
function hashText(text: string): number {
  let value = fnvOfText(text);
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return (value ^ (value >>> 16)) >>> 0;
}
