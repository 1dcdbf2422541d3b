/** Formats the cluster's topology as the replies of CLUSTER SLOTS, SHARDS, NODES and INFO. */
import { joined, type Shards } from '../../../shards/shardRanges.js';
import { slotCount } from '../../store/keySlot.js';
import { array, bulkText, integer, map, type Reply, verbatim } from '../reply.js';
import type { SlotGroup, SlotProcess } from '../slotMap.js';

/** The cluster as one connection sees it. */
export interface ClusterView {
  readonly groups: readonly SlotGroup[];
  /** Number of the current shard plan. */
  readonly number: number;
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
      const described = servers.map(({ server }) => {
        const { host, port } = endpointOf(server, view);
        return array([bulkText(host), integer(port), bulkText(server.id), map([])]);
      });
      return array([integer(first), integer(last), ...described]);
    }),
  );
}

/** CLUSTER SHARDS: for each group, its slots and its nodes. */
export function shardsReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  return array(
    view.groups.map((group) => {
      const bounds = group.slots.flatMap(({ first, last }) => [integer(first), integer(last)]);
      const described = serversOf(group, nodes).map(({ server, master }) => {
        const { host, port } = endpointOf(server, view);
        return map([
          ['id', bulkText(server.id)],
          ['port', integer(port)],
          ['ip', bulkText(host)],
          ['endpoint', bulkText(host)],
          ['role', bulkText(master === undefined ? 'master' : 'replica')],
          ['replication-offset', integer(0)],
          ['health', bulkText('online')],
        ]);
      });
      return map([
        ['slots', array(bounds)],
        ['nodes', array(described)],
      ]);
    }),
  );
}

/** CLUSTER NODES: one line per process, with the slots of the groups that it leads. */
export function nodesReply(view: ClusterView): Reply {
  const lines = nodesOf(view).map((node) => lineOf(node, view));
  return verbatim(lines.map((line) => `${line}\n`).join(''));
}

/** CLUSTER REPLICAS: the followers of a process. Returns undefined for an unknown id. */
export function replicasReply(view: ClusterView, id: string): Reply | undefined {
  const nodes = nodesOf(view);
  if (!nodes.some(({ server }) => server.id === id)) return undefined;
  const replicas = nodes.filter(({ master }) => master === id);
  return array(replicas.map((node) => bulkText(lineOf(node, view))));
}

export function infoReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  const served = view.groups.filter(({ isServed }) => isServed);
  const assigned = count(view.groups.flatMap(({ slots }) => slots));
  const reachable = count(served.flatMap(({ slots }) => slots));
  const lines: [string, string | number][] = [
    ['state', reachable === slotCount ? 'ok' : 'fail'],
    ['slots_assigned', assigned],
    ['slots_ok', reachable],
    ['slots_pfail', 0],
    ['slots_fail', assigned - reachable],
    ['known_nodes', nodes.length],
    ['size', nodes.filter(({ slots }) => slots.length > 0).length],
    ['current_epoch', view.number],
    ['my_epoch', view.number],
    ['stats_messages_sent', 0],
    ['stats_messages_received', 0],
  ];
  return verbatim(lines.map(([name, value]) => `cluster_${name}:${value}\r\n`).join(''));
}

interface Node {
  readonly server: SlotProcess;
  /** The slots of the groups that it leads. */
  readonly slots: readonly Shards[];
  /** If it leads no group, the id of the leader that it follows. */
  readonly master: string | undefined;
}

/** The group's leader, followed by that process's replicas. */
function serversOf({ processes }: SlotGroup, nodes: readonly Node[]): readonly Node[] {
  const leader = processes[0]?.id;
  return nodes
    .filter(({ server, master }) => server.id === leader || master === leader)
    .toSorted((a, b) => Number(b.server.id === leader) - Number(a.server.id === leader));
}

/**
 * Lists each process once, even if it serves several groups. A Redis node is either a master or a
 * replica, and clients would count a process with both roles twice.
 */
function nodesOf({ groups }: ClusterView): readonly Node[] {
  const processes = new Map(groups.flatMap((group) => group.processes.map((one) => [one.id, one])));
  return [...processes.values()].map((server) => {
    const led = groups.filter((group) => group.processes[0]?.id === server.id);
    const followed = groups.find((group) => group.processes.some(({ id }) => id === server.id));
    const slots = joined(led.flatMap((group) => group.slots));
    return { server, slots, master: led.length > 0 ? undefined : followed!.processes[0]!.id };
  });
}

/** `id host:port@bus flags master ping pong epoch link slots`. The bus port is always 0. */
function lineOf({ server, slots, master }: Node, view: ClusterView): string {
  const { host, port } = endpointOf(server, view);
  const role = master === undefined ? 'master' : 'slave';
  const flags = server.id === view.ownId ? `myself,${role}` : role;
  const ranges = slots.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`));
  const head = `${server.id} ${host}:${port}@0 ${flags} ${master ?? '-'} 0 0 ${view.number}`;
  return [head, 'connected', ...ranges].join(' ');
}

function endpointOf({ address }: SlotProcess, { ownAddress }: ClusterView) {
  const whole = address ?? ownAddress;
  const colon = whole.lastIndexOf(':');
  const host = whole.slice(0, colon).replace(/^\[(.*)\]$/u, '$1');
  // Strip the prefix of an IPv4-mapped IPv6 address.
  return { host: host.replace(/^::ffff:/u, ''), port: Number(whole.slice(colon + 1)) };
}

const count = (ranges: readonly Shards[]) =>
  ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
