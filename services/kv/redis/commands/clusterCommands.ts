/**
 * CLUSTER and related commands, for cluster-aware clients that send each command to the leader of
 * its keys' group. This is optional: any process forwards any command.
 */

import { notAnInteger } from '../../protocol/errors.js';
import { FieldReader } from '../../protocol/fields.js';
import {
  array,
  bulkText,
  emptyArray,
  errorReply,
  integer,
  ok,
  type Reply,
  replyType,
} from '../../protocol/reply.js';
import { argument, argumentText, integerArgument } from '../../protocol/request.js';
import { keySlot, slotCount } from '../../store/keySlot.js';
import { encodeCommand, operation } from '../../store/kvCommand.js';
import { latin1Bytes } from '../../store/latin1.js';
import { hashRangeOf, rangeArguments } from '../../store/slotRanges.js';
import type { RedisSession } from '../session.js';
import { standaloneSlotMap } from '../slotMap.js';
import {
  type ClusterView,
  infoReply,
  nodesReply,
  replicasReply,
  shardsReply,
  slotsReply,
} from './clusterReplies.js';
import { type CommandHandler, command, container, noKeys, type RedisCommand } from './command.js';

const slotMapOf = (session: RedisSession) => session.frontEnd.port.slots ?? standaloneSlotMap;

/** Fetches the cluster's topology and replies with `format` of it. */
function replyWithTopology(session: RedisSession, format: (view: ClusterView) => Reply): void {
  const slotMap = slotMapOf(session);
  const { localAddress: ownAddress } = session.client;
  const resume = session.suspend();
  slotMap.groups((groups) => {
    resume();
    session.reply(
      format({ groups, planNumber: slotMap.planNumber, ownId: slotMap.id, ownAddress }),
    );
  });
}

/** A handler for a topology command. It marks the client as cluster-aware, enabling `MOVED`. */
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

const countKeys: CommandHandler = (request, session) => {
  const slot = integerArgument(request, 2);
  if (slot === undefined) return session.reply(notAnInteger);
  if (!isSlot(slot)) return session.reply(errorReply('ERR Invalid slot'));
  const range = { first: Number(slot), last: Number(slot) };
  session.query(encodeCommand(operation.countSlots, 0, ...rangeArguments([range])));
};

const getKeys: CommandHandler = (request, session) => {
  const [slot, count] = [integerArgument(request, 2), integerArgument(request, 3)];
  if (slot === undefined || count === undefined) return session.reply(notAnInteger);
  if (!isSlot(slot) || count < 0) {
    return session.reply(errorReply('ERR Invalid slot or number of keys'));
  }
  const slotNumber = Number(slot);
  const { begin } = hashRangeOf({ first: slotNumber, last: slotNumber });
  const [from, countArgument, last] = [begin, count, slotNumber].map((value) =>
    latin1Bytes(String(value)),
  );
  const query = encodeCommand(operation.scan, 0, from!, countArgument!, latin1Bytes('*'), last!);
  session.query(query, {
    transformReply: (reply) => keysFromScan(reply, slotNumber, Number(count)),
  });
};

/**
 * Extracts at most `countMax` keys from a SCAN reply, which may have more because of hash
 * collisions.
 */
function keysFromScan(scanReply: Reply, slot: number, countMax: number): Reply {
  if (scanReply[0] !== replyType.array) return scanReply;
  const outer = new FieldReader(scanReply, 1);
  outer.next();
  const reader = new FieldReader(outer.field(), 1);
  const keys: Reply[] = [];
  while (reader.hasMore && keys.length < countMax) {
    const key = reader.field();
    if (keySlot(key, 1) === slot) keys.push(key);
  }
  return array(keys);
}

const isSlot = (slot: number | bigint) => slot >= 0 && slot < slotCount;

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

/** There is no cluster bus. */
const links: CommandHandler = (_request, session) => session.reply(emptyArray);

const markClusterAware: CommandHandler = (_request, session) => {
  session.client.isClusterAware = true;
  session.reply(ok);
};

const staleFlags = 'stale';
/** Commands that reply asynchronously cannot be deferred to EXEC. */
const asyncFlags = 'stale no_multi';
const connectionFlags = 'loading stale fast';

const subcommand = (
  name: string,
  arity: number,
  flags: string,
  summary: string,
  run: CommandHandler,
) => command(`cluster|${name}`, arity, flags, noKeys, summary, run);

export const clusterCommands: readonly RedisCommand[] = [
  container('cluster', -2, 'Describes which processes serve which slots.', [
    subcommand(
      'slots',
      2,
      asyncFlags,
      'Lists slot ranges and their processes.',
      topologyHandler(slotsReply),
    ),
    subcommand(
      'shards',
      2,
      asyncFlags,
      'Lists groups, slots and processes.',
      topologyHandler(shardsReply),
    ),
    subcommand(
      'nodes',
      2,
      asyncFlags,
      'Lists processes and their slots.',
      topologyHandler(nodesReply),
    ),
    subcommand('info', 2, asyncFlags, 'Reports whether every slot is served.', info),
    subcommand('myid', 2, staleFlags, 'The id of this process.', myId),
    subcommand('keyslot', 3, staleFlags, 'The slot of a key.', keySlotOf),
    subcommand('countkeysinslot', 3, 'readonly stale', 'Counts the keys in a slot.', countKeys),
    subcommand('getkeysinslot', 4, 'readonly stale', 'Keys of a slot.', getKeys),
    subcommand('replicas', 3, asyncFlags, 'Lists the followers of a process.', replicas),
    subcommand('count-failure-reports', 3, asyncFlags, 'Always 0.', failureReports),
    subcommand('links', 2, staleFlags, 'Always empty: there is no cluster bus.', links),
  ]),
  command(
    'readonly',
    1,
    connectionFlags,
    noKeys,
    'Marks the client as cluster-aware.',
    markClusterAware,
  ),
  command(
    'readwrite',
    1,
    connectionFlags,
    noKeys,
    'Marks the client as cluster-aware.',
    markClusterAware,
  ),
  command('asking', 1, 'fast', noKeys, 'Marks the client as cluster-aware.', markClusterAware),
];
