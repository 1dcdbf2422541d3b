/** Formats the cluster's topology as the replies of CLUSTER SLOTS, SHARDS, NODES and INFO. */
import { joined, type Shards } from '../../../shards/shardRanges.js';
import { array, bulkText, integer, mapReply, type Reply, verbatim } from '../../protocol/reply.js';
import { slotCount } from '../../store/keySlot.js';
import type { SlotGroup, SlotProcess } from '../slotMap.js';

/** The cluster as one connection sees it. */
export interface ClusterView {
  readonly groups: readonly SlotGroup[];
  /** Number of the current shard plan. */
  readonly planNumber: number;
  /** This process's id, and the address that the client connected to. */
  readonly ownId: string;
  readonly ownAddress: string;
}

/** CLUSTER SLOTS: for each slot range, its bounds and its nodes. */
export function slotsReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  const ranges = view.groups.flatMap((group) =>
    group.slots.map((range) => ({ ...range, servers: serversOf(group, nodes) })),
  );
  const sorted = ranges.toSorted((a, b) => a.first - b.first);
  return array(
    sorted.map(({ first, last, servers }) => {
      const nodeReplies = servers.map(({ server }) => {
        const { host, port } = endpointOf(server, view);
        return array([bulkText(host), integer(port), bulkText(server.id), mapReply([])]);
      });
      return array([integer(first), integer(last), ...nodeReplies]);
    }),
  );
}

/** CLUSTER SHARDS: for each group, its slots and its nodes. */
export function shardsReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  return array(
    view.groups.map((group) => {
      const bounds = group.slots.flatMap(({ first, last }) => [integer(first), integer(last)]);
      const nodeReplies = serversOf(group, nodes).map(({ server, master }) => {
        const { host, port } = endpointOf(server, view);
        return mapReply([
          ['id', bulkText(server.id)],
          ['port', integer(port)],
          ['ip', bulkText(host)],
          ['endpoint', bulkText(host)],
          ['role', bulkText(master === undefined ? 'master' : 'replica')],
          ['replication-offset', integer(0)],
          ['health', bulkText('online')],
        ]);
      });
      return mapReply([
        ['slots', array(bounds)],
        ['nodes', array(nodeReplies)],
      ]);
    }),
  );
}

/** CLUSTER NODES: one line per process, with the slots of the groups that it leads. */
export function nodesReply(view: ClusterView): Reply {
  const lines = nodesOf(view).map((node) => formatNode(node, view));
  return verbatim(lines.map((line) => `${line}\n`).join(''));
}

/** CLUSTER REPLICAS: the followers of a process. Returns undefined for an unknown id. */
export function replicasReply(view: ClusterView, id: string): Reply | undefined {
  const nodes = nodesOf(view);
  if (!nodes.some(({ server }) => server.id === id)) return undefined;
  const replicas = nodes.filter(({ master }) => master === id);
  return array(replicas.map((node) => bulkText(formatNode(node, view))));
}

export function infoReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  const served = view.groups.filter(({ isServed }) => isServed);
  const assigned = countSlots(view.groups.flatMap(({ slots }) => slots));
  const reachable = countSlots(served.flatMap(({ slots }) => slots));
  const lines: [string, string | number][] = [
    ['state', reachable === slotCount ? 'ok' : 'fail'],
    ['slots_assigned', assigned],
    ['slots_ok', reachable],
    ['slots_pfail', 0],
    ['slots_fail', assigned - reachable],
    ['known_nodes', nodes.length],
    ['size', nodes.filter(({ slots }) => slots.length > 0).length],
    ['current_epoch', view.planNumber],
    ['my_epoch', view.planNumber],
    ['stats_messages_sent', 0],
    ['stats_messages_received', 0],
  ];
  return verbatim(lines.map(([name, value]) => `cluster_${name}:${value}\r\n`).join(''));
}

interface RedisNode {
  readonly server: SlotProcess;
  /** The slots of the groups that it leads. */
  readonly slots: readonly Shards[];
  /** If it leads no group, the id of the leader that it follows. */
  readonly master: string | undefined;
}

/** The group's leader, followed by that process's replicas. */
function serversOf({ processes }: SlotGroup, nodes: readonly RedisNode[]): readonly RedisNode[] {
  const leader = processes[0]?.id;
  return nodes
    .filter(({ server, master }) => server.id === leader || master === leader)
    .toSorted((a, b) => Number(b.server.id === leader) - Number(a.server.id === leader));
}

/**
 * Lists each process once, even if it serves several groups. A Redis node is either a master or a
 * replica, and clients would count a process with both roles twice.
 */
function nodesOf({ groups }: ClusterView): readonly RedisNode[] {
  const processes = new Map(
    groups.flatMap((group) => group.processes.map((member) => [member.id, member])),
  );
  return [...processes.values()].map((server) => {
    const ledGroups = groups.filter((group) => group.processes[0]?.id === server.id);
    const followedGroup = groups.find((group) =>
      group.processes.some(({ id }) => id === server.id),
    );
    const slots = joined(ledGroups.flatMap((group) => group.slots));
    return {
      server,
      slots,
      master: ledGroups.length > 0 ? undefined : followedGroup!.processes[0]!.id,
    };
  });
}

/** `id host:port@bus flags master ping pong epoch link slots`. The bus port is always 0. */
function formatNode({ server, slots, master }: RedisNode, view: ClusterView): string {
  const { host, port } = endpointOf(server, view);
  const role = master === undefined ? 'master' : 'slave';
  const flags = server.id === view.ownId ? `myself,${role}` : role;
  const ranges = slots.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`));
  const prefix = `${server.id} ${host}:${port}@0 ${flags} ${master ?? '-'} 0 0 ${view.planNumber}`;
  return [prefix, 'connected', ...ranges].join(' ');
}

function endpointOf({ address }: SlotProcess, { ownAddress }: ClusterView) {
  const endpoint = address ?? ownAddress;
  const colon = endpoint.lastIndexOf(':');
  const host = endpoint.slice(0, colon).replace(/^\[(.*)\]$/u, '$1');
  // Strip the prefix of an IPv4-mapped IPv6 address.
  return { host: host.replace(/^::ffff:/u, ''), port: Number(endpoint.slice(colon + 1)) };
}

const countSlots = (ranges: readonly Shards[]) =>
  ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
