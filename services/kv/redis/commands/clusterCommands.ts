/**
 * CLUSTER and related commands, for cluster-aware clients that send each command to the leader of
 * its keys' group. This is optional: any process forwards any command.
 */
import { keySlot, slotCount } from '../../store/keySlot.js';
import { encodeCommand, operation } from '../../store/kvCommand.js';
import { latin1Bytes } from '../../store/latin1.js';
import { FieldReader } from '../../store/pieces.js';
import { hashRangeOf, rangeArguments } from '../../store/slotRanges.js';
import { notAnInteger } from '../errors.js';
import {
  array,
  bulkText,
  emptyArray,
  failure,
  integer,
  ok,
  type Reply,
  replyType,
} from '../reply.js';
import { argument, argumentText, integerArgument } from '../request.js';
import type { Session } from '../session.js';
import { soleSlotMap } from '../slotMap.js';
import {
  type ClusterView,
  infoReply,
  nodesReply,
  replicasReply,
  shardsReply,
  slotsReply,
} from './clusterReplies.js';
import { type Command, command, container, noKeys, type Run } from './command.js';

const slotMapOf = (session: Session) => session.front.port.slots ?? soleSlotMap;

/** Fetches the cluster's topology and replies with `format` of it. */
function tell(session: Session, make: (view: ClusterView) => Reply): void {
  const map = slotMapOf(session);
  const { localAddress: ownAddress } = session.client;
  const release = session.hold();
  map.groups((groups) => {
    release();
    session.answer(make({ groups, number: map.number, ownId: map.id, ownAddress }));
  });
}

/** A handler for a topology command. It marks the client as cluster-aware, enabling `MOVED`. */
const where =
  (make: (view: ClusterView) => Reply): Run =>
  (_request, session) => {
    session.client.knowsSlots = true;
    tell(session, make);
  };

const info: Run = (_request, session) => tell(session, infoReply);

const myId: Run = (_request, session) => session.answer(bulkText(slotMapOf(session).id));

const keySlotOf: Run = (request, session) => session.answer(integer(keySlot(argument(request, 2))));

const countKeys: Run = (request, session) => {
  const slot = integerArgument(request, 2);
  if (slot === undefined) return session.answer(notAnInteger);
  if (!isSlot(slot)) return session.answer(failure('ERR Invalid slot'));
  const range = { first: Number(slot), last: Number(slot) };
  session.query(encodeCommand(operation.countSlots, 0, ...rangeArguments([range])));
};

const getKeys: Run = (request, session) => {
  const [slot, count] = [integerArgument(request, 2), integerArgument(request, 3)];
  if (slot === undefined || count === undefined) return session.answer(notAnInteger);
  if (!isSlot(slot) || count < 0) {
    return session.answer(failure('ERR Invalid slot or number of keys'));
  }
  const number = Number(slot);
  const { begin } = hashRangeOf({ first: number, last: number });
  const [from, most, last] = [begin, count, number].map((value) => latin1Bytes(String(value)));
  const query = encodeCommand(operation.scan, 0, from!, most!, latin1Bytes('*'), last!);
  session.query(query, { after: (reply) => keysIn(reply, number, Number(count)) });
};

/**
 * Extracts at most `countMax` keys from a SCAN reply, which may have more because of hash
 * collisions.
 */
function keysIn(scanned: Reply, slot: number, most: number): Reply {
  if (scanned[0] !== replyType.array) return scanned;
  const answer = new FieldReader(scanned, 1);
  answer.next();
  const reader = new FieldReader(answer.field(), 1);
  const keys: Reply[] = [];
  while (reader.hasMore && keys.length < most) {
    const key = reader.field();
    if (keySlot(key, 1) === slot) keys.push(key);
  }
  return array(keys);
}

const isSlot = (slot: number | bigint) => slot >= 0 && slot < slotCount;

const replicas: Run = (request, session) => {
  const id = argumentText(request, 2);
  tell(session, (view) => replicasReply(view, id) ?? unknownNode(id));
};

const failureReports: Run = (request, session) => {
  const id = argumentText(request, 2);
  tell(session, (view) => (replicasReply(view, id) === undefined ? unknownNode(id) : integer(0)));
};

const unknownNode = (id: string) => failure(`ERR Unknown node ${id}`);

/** There is no cluster bus. */
const links: Run = (_request, session) => session.answer(emptyArray);

const understand: Run = (_request, session) => {
  session.client.knowsSlots = true;
  session.answer(ok);
};

const stale = 'stale';
/** Commands that reply asynchronously cannot be deferred to EXEC. */
const later = 'stale no_multi';
const connection = 'loading stale fast';

const sub = (name: string, arity: number, flags: string, summary: string, run: Run) =>
  command(`cluster|${name}`, arity, flags, noKeys, summary, run);

export const clusterCommands: readonly Command[] = [
  container('cluster', -2, 'Describes which processes serve which slots.', [
    sub('slots', 2, later, 'Lists slot ranges and their processes.', where(slotsReply)),
    sub('shards', 2, later, 'Lists groups, slots and processes.', where(shardsReply)),
    sub('nodes', 2, later, 'Lists processes and their slots.', where(nodesReply)),
    sub('info', 2, later, 'Reports whether every slot is served.', info),
    sub('myid', 2, stale, 'The id of this process.', myId),
    sub('keyslot', 3, stale, 'The slot of a key.', keySlotOf),
    sub('countkeysinslot', 3, 'readonly stale', 'Counts the keys in a slot.', countKeys),
    sub('getkeysinslot', 4, 'readonly stale', 'Keys of a slot.', getKeys),
    sub('replicas', 3, later, 'Lists the followers of a process.', replicas),
    sub('count-failure-reports', 3, later, 'Always 0.', failureReports),
    sub('links', 2, stale, 'Always empty: there is no cluster bus.', links),
  ]),
  command('readonly', 1, connection, noKeys, 'Marks the client as cluster-aware.', understand),
  command('readwrite', 1, connection, noKeys, 'Marks the client as cluster-aware.', understand),
  command('asking', 1, 'fast', noKeys, 'Marks the client as cluster-aware.', understand),
];
