/**
 * CLUSTER and related commands. They let cluster-aware clients send each command straight to the
 * leader of the group that owns the command's keys. Clients need not use them, because any process
 * can forward any command.
 */

import { coalesceRanges, type Shards } from '../../sharding/shardable/shardRanges.js';
import { keySlot, slotCount } from '../protocol/keySlot.js';
import {
  array,
  bulkText,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  ok,
  type Reply,
  verbatim,
} from '../protocol/reply.js';
import { argument, argumentText } from '../protocol/request.js';
import type { CommandHandler, RedisCommand, RedisSession } from '../session.js';
import { endpointOf, type SlotGroup, type SlotProcess, standaloneSlotMap } from '../slotMap.js';
import { command, commandFactory, container, noKeys } from './command.js';

/** The cluster as one connection sees it. */
export interface ClusterView {
  readonly groups: readonly SlotGroup[];
  /** The version number of the current shard plan. */
  readonly planNumber: number;
  /**
   * This process's node id. `ownAddress` is its announced address, or else the one the client used.
   */
  readonly ownId: string;
  readonly ownAddress: string;
  readonly usesTls?: boolean;
}

function slotsReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  const ranges = view.groups.flatMap((group) =>
    group.slots.map((range) => ({ ...range, servers: serversOf(group, nodes) })),
  );
  const sorted = ranges.toSorted((a, b) => a.first - b.first);
  return array(
    sorted.map(({ first, last, servers }) => {
      const liveServers = servers.filter(({ server }) => server.isFailed !== true);
      const nodeReplies = liveServers.map(({ server }) => {
        const { host, port } = endpointOf(server.address ?? view.ownAddress);
        return array([bulkText(host), integer(port), bulkText(server.id), mapReply([])]);
      });
      return array([integer(first), integer(last), ...nodeReplies]);
    }),
  );
}

function shardsReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  return array(
    view.groups.map((group) => {
      const bounds = group.slots.flatMap(({ first, last }) => [integer(first), integer(last)]);
      const nodeReplies = serversOf(group, nodes).map(({ server, master }) => {
        const { host, port } = endpointOf(server.address ?? view.ownAddress);
        return mapReply([
          ['id', bulkText(server.id)],
          ['port', integer(port)],
          ...(view.usesTls ? [['tls-port', integer(port)] as const] : []),
          ['ip', bulkText(host)],
          ['endpoint', bulkText(host)],
          ['role', bulkText(master === undefined ? 'master' : 'replica')],
          ['replication-offset', integer(0)],
          ['health', bulkText(server.isFailed === true ? 'fail' : 'online')],
        ]);
      });
      return mapReply([
        ['slots', array(bounds)],
        ['nodes', array(nodeReplies)],
      ]);
    }),
  );
}

/**
 * Builds the reply to CLUSTER NODES. It has one line per process, listing the slots of the groups
 * led by that process.
 */
function nodesReply(view: ClusterView): Reply {
  const lines = nodesOf(view).map((node) => formatNode(node, view));
  return verbatim(lines.map((line) => `${line}\n`).join(''));
}

/**
 * Builds the reply to CLUSTER REPLICAS, which lists the followers of a process. Returns undefined
 * for an unknown id.
 */
function replicasReply(view: ClusterView, id: string): Reply | undefined {
  const nodes = nodesOf(view);
  if (!nodes.some(({ server }) => server.id === id)) return undefined;
  const replicas = nodes.filter(({ master }) => master === id);
  return array(replicas.map((node) => bulkText(formatNode(node, view))));
}

function infoReply(view: ClusterView): Reply {
  const nodes = nodesOf(view);
  const servedGroups = view.groups.filter(({ isServed }) => isServed);
  const assignedSlotCount = countSlots(view.groups.flatMap(({ slots }) => slots));
  const servedSlotCount = countSlots(servedGroups.flatMap(({ slots }) => slots));
  const lines: [string, string | number][] = [
    ['state', servedSlotCount === slotCount ? 'ok' : 'fail'],
    ['slots_assigned', assignedSlotCount],
    ['slots_ok', servedSlotCount],
    ['slots_pfail', 0],
    ['slots_fail', assignedSlotCount - servedSlotCount],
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
  /** The slots of the groups that this process leads. */
  readonly slots: readonly Shards[];
  /** If this process leads no group, the id of the leader that it follows. */
  readonly master: string | undefined;
}

/** Returns the node that leads a group, followed by the nodes that are listed as its replicas. */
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
    const slots = coalesceRanges(ledGroups.flatMap((group) => group.slots));
    return {
      server,
      slots,
      master: ledGroups.length > 0 ? undefined : followedGroup!.processes[0]!.id,
    };
  });
}

/**
 * Formats a line of CLUSTER NODES: `id host:port@bus flags master ping pong epoch link slots`. The
 * bus port is always 0.
 */
function formatNode({ server, slots, master }: RedisNode, view: ClusterView): string {
  const { host, port } = endpointOf(server.address ?? view.ownAddress);
  const role = master === undefined ? 'master' : 'slave';
  const isFailed = server.isFailed === true;
  const flags = `${server.id === view.ownId ? 'myself,' : ''}${role}${isFailed ? ',fail' : ''}`;
  const ranges = slots.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`));
  const prefix = `${server.id} ${host}:${port}@0 ${flags} ${master ?? '-'} 0 0 ${view.planNumber}`;
  return [prefix, isFailed ? 'disconnected' : 'connected', ...ranges].join(' ');
}

const countSlots = (ranges: readonly Shards[]) =>
  ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);

const slotMapOf = (session: RedisSession) => session.frontEnd.port.slots ?? standaloneSlotMap;

/** Fetches the cluster's topology, converts it to a reply with `format`, and sends the reply. */
function replyWithTopology(session: RedisSession, format: (view: ClusterView) => Reply): void {
  const slotMap = slotMapOf(session);
  const { localAddress, location } = session.client;
  const ownAddress = session.frontEnd.announce ?? localAddress;
  const { usesTls } = session.frontEnd;
  const resume = session.suspend();
  const onGroups = session.guard((groups: readonly SlotGroup[]) => {
    resume();
    session.reply(
      format({ groups, planNumber: slotMap.planNumber, ownId: slotMap.id, ownAddress, usesTls }),
    );
  });
  slotMap.groups(onGroups, location);
}

/**
 * Creates the handler of a command that describes the cluster's topology. The handler marks the
 * client as cluster-aware, so that it may get `MOVED` redirects.
 */
const topologyHandler =
  (format: (view: ClusterView) => Reply): CommandHandler =>
  (_request, session) => {
    session.client.isClusterAware = true;
    replyWithTopology(session, format);
  };

const info: CommandHandler = (_request, session) => replyWithTopology(session, infoReply);

const myId: CommandHandler = (_request, session) => session.reply(bulkText(slotMapOf(session).id));

const keySlotOf: CommandHandler = (request, session) =>
  session.reply(integer(keySlot(argument(request, 2))));

const replicas: CommandHandler = (request, session) => {
  const id = argumentText(request, 2);
  replyWithTopology(session, (view) => replicasReply(view, id) ?? unknownNode(id));
};

const failureReports: CommandHandler = (request, session) => {
  const id = argumentText(request, 2);
  replyWithTopology(session, (view) =>
    replicasReply(view, id) === undefined ? unknownNode(id) : integer(0),
  );
};

const unknownNode = (id: string) => errorReply(`ERR Unknown node ${id}`);

/** CLUSTER LINKS: the list is always empty, because there is no Redis cluster bus. */
const listLinks: CommandHandler = (_request, session) => session.reply(emptyArray);

/** Creates the handler of a command that marks the client as cluster-aware. */
const markerHandler =
  (readsAnywhere?: boolean): CommandHandler =>
  (_request, session) => {
    session.client.isClusterAware = true;
    if (readsAnywhere !== undefined) session.client.readsAnywhere = readsAnywhere;
    session.reply(ok);
  };

const subcommand = commandFactory('stale', 'cluster');
/** Defines a subcommand that replies asynchronously. It cannot be queued inside MULTI. */
const asyncSubcommand = commandFactory('stale no_multi', 'cluster');

const modeFlags = 'loading stale fast @connection';

export const clusterCommands: readonly RedisCommand[] = [
  container('cluster', -2, 'Describes which processes serve which slots.', [
    asyncSubcommand(
      'slots',
      2,
      'Lists slot ranges and their processes.',
      topologyHandler(slotsReply),
    ),
    asyncSubcommand(
      'shards',
      2,
      'Lists groups, slots and processes.',
      topologyHandler(shardsReply),
    ),
    asyncSubcommand('nodes', 2, 'Lists processes and their slots.', topologyHandler(nodesReply)),
    asyncSubcommand('info', 2, 'Reports whether every slot is served.', info),
    subcommand('myid', 2, 'The id of this process.', myId),
    subcommand('keyslot key', 3, 'The slot of a key.', keySlotOf),
    asyncSubcommand('replicas node-id', 3, 'Lists the followers of a process.', replicas),
    asyncSubcommand('count-failure-reports node-id', 3, 'Always 0.', failureReports),
    subcommand('links', 2, 'Always empty: there is no cluster bus.', listLinks),
  ]),
  command('readonly', 1, modeFlags, noKeys, 'Serves reads of any slot.', markerHandler(true)),
  command('readwrite', 1, modeFlags, noKeys, 'Redirects reads again.', markerHandler(false)),
  command(
    'asking',
    1,
    'fast @connection',
    noKeys,
    'Marks the client as cluster-aware.',
    markerHandler(),
  ),
];
