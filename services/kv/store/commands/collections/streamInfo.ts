/** The commands that describe streams and their consumer groups: XINFO and XPENDING. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { noSuchKey, syntaxError } from '../../../../platform/redis/protocol/errors.js';
import {
  array,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  nil,
  nilArray,
  type Reply,
} from '../../../../platform/redis/protocol/reply.js';
import { charge } from '../../../../platform/redis/protocol/workMeter.js';
import {
  type Consumer,
  ConsumerGroup,
  type PendingEntry,
} from '../../collections/consumerGroups.js';
import { Stream, type StreamId } from '../../collections/stream.js';
import { StreamLag } from '../../collections/streamLag.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  oneKey,
  type StoreCommand,
  type Work,
  zeroReply,
} from '../command.js';
import { defineCommands, workOnKey } from './access.js';
import { fail, integerAt } from './parsing.js';
import { checkLength } from './replies.js';
import {
  entriesPerNode,
  entryReply,
  entryWork,
  failWithoutGroup,
  findGroup,
  groupOfSubcommand,
  idReply,
  isNameTooLong,
  listItems,
  listRange,
  nameReply,
  readStream,
} from './streamAccess.js';
import { idleMsOf } from './streamDelivery.js';
import { parseBound } from './streamOptions.js';

type Fields = readonly (readonly [string, Reply])[];

/** The metered cost of encoding one field or number of a description. */
const fieldSteps = 24;

function described(fields: Fields): Reply {
  charge(2 * fieldSteps * fields.length);
  return mapReply(fields);
}

function listed(elements: readonly Reply[]): Reply {
  charge(fieldSteps * elements.length);
  return array(elements);
}

function readExisting(args: Arguments, context: CommandContext): Stream {
  const stream = readStream(context, args.span(2));
  return stream.sequence.size === 0 ? fail(noSuchKey) : stream;
}

function positionFields({ stream, position }: ConsumerGroup, { keyspace }: CommandContext): Fields {
  const countReply = (count: bigint | undefined) => (count === undefined ? nil : integer(count));
  return [
    ['last-delivered-id', idReply(position.lastId)],
    ['entries-read', countReply(position.readCount)],
    ['lag', countReply(new StreamLag(stream, keyspace.hasLevel6).lagOf(position))],
  ];
}

function groupsInfo(args: Arguments, context: CommandContext): Steps<Reply> {
  return listItems(context, ConsumerGroup.all(readExisting(args, context)), (group) =>
    described([
      ['name', nameReply(group.name)],
      ['consumers', integer(group.consumerCount)],
      ['pending', integer(group.pendingCount())],
      ...positionFields(group, context),
    ]),
  );
}

function consumersInfo(args: Arguments, context: CommandContext): Steps<Reply> {
  const group = groupOfSubcommand(readExisting(args, context), args);
  const since = (timeMs: number) => integer(Math.max(0, context.clockMs() - timeMs));
  return listItems(context, group.consumers(), ({ name, seenMs, activeMs }) =>
    described([
      ['name', nameReply(name)],
      ['pending', integer(group.pendingCount(name))],
      ['idle', since(seenMs)],
      ['inactive', activeMs < 0 ? integer(-1) : since(activeMs)],
    ]),
  );
}

/** Describes a group for XINFO STREAM FULL. Each list of pending entries has at most `count`. */
function* fullGroupInfo(
  context: CommandContext,
  group: ConsumerGroup,
  count: number,
): Steps<Reply> {
  function* pendingFields(owner?: string): Steps<Fields> {
    const replyFor = ({ id, consumer, deliveredMs, deliveryCount }: PendingEntry) =>
      listed([
        idReply(id),
        ...(owner === undefined ? [nameReply(consumer)] : []),
        integer(deliveredMs),
        integer(deliveryCount),
      ]);
    return [
      ['pel-count', integer(group.pendingCount(owner))],
      ['pending', yield* listItems(context, group.pendingFrom(0n, owner), replyFor, count)],
    ];
  }
  function* consumerInfo({ name, seenMs, activeMs }: Consumer): Steps<Reply> {
    return described([
      ['name', nameReply(name)],
      ['seen-time', integer(seenMs)],
      ['active-time', integer(activeMs)],
      ...(yield* pendingFields(name)),
    ]);
  }
  return described([
    ['name', nameReply(group.name)],
    ...positionFields(group, context),
    ...(yield* pendingFields()),
    ['consumers', yield* listItems(context, group.consumers(), consumerInfo)],
  ]);
}

const invalidInfoOptions = (subcommand: string): Reply =>
  errorReply(
    `ERR unknown subcommand or wrong number of arguments for '${subcommand}'. Try XINFO HELP.`,
  );
const fullInfoCountDefault = 10;

function* streamInfo(args: Arguments, context: CommandContext): Steps<Reply> {
  const stream = readExisting(args, context);
  const isFull = args.count > 3;
  const isValid = args.count === 4 || (args.count === 6 && args.keyword(4) === 'count');
  if (isFull && (!isValid || args.keyword(3) !== 'full')) return invalidInfoOptions(args.text(1));
  const { size, header } = stream;
  const nodeCount = Math.ceil(size / entriesPerNode);
  const summary: [string, Reply][] = [
    ['length', integer(size)],
    ['radix-tree-keys', integer(nodeCount)],
    ['radix-tree-nodes', integer(nodeCount + 1)],
    ['last-generated-id', idReply(header.lastId)],
    ['max-deleted-entry-id', idReply(header.deletedIdMax)],
    ['entries-added', integer(header.addedCount)],
    ['recorded-first-entry-id', idReply(size === 0 ? 0n : stream.idAt(0))],
  ];
  if (isFull) {
    const requested = args.count === 6 ? integerAt(args, 5) : -1;
    const count = requested < 0 ? fullInfoCountDefault : requested || Infinity;
    const entries = yield* listRange(context, stream, { from: 0, to: Math.min(size, count) });
    const groups = yield* listItems(context, ConsumerGroup.all(stream), (group) =>
      fullGroupInfo(context, group, count),
    );
    return checkLength(context, described([...summary, ['entries', entries], ['groups', groups]]));
  }
  const entryAt = (rank: number): Reply => (size === 0 ? nil : entryReply(stream.at(rank)));
  summary.push(
    ['groups', integer(stream.groupCount)],
    ['first-entry', entryAt(0)],
    ['last-entry', entryAt(size - 1)],
  );
  return checkLength(context, described(summary));
}

const readGroup = (args: Arguments, context: CommandContext): ConsumerGroup =>
  findGroup(readStream(context, args.span(1)), args, 2) ?? failWithoutGroup(args, 1, 2);

function* pendingSummary(context: CommandContext, group: ConsumerGroup): Steps<Reply> {
  const [first] = group.pendingFrom(0n);
  if (first === undefined) return array([zeroReply, nil, nil, nilArray]);
  const consumers = yield* listItems(context, group.consumers(), ({ name }) => {
    const count = group.pendingCount(name);
    return count === 0 ? undefined : listed([nameReply(name), nameReply(String(count))]);
  });
  const range = [idReply(first.id), idReply(group.lastPendingId)];
  return checkLength(context, array([integer(group.pendingCount()), ...range, consumers]));
}

function* upTo(last: StreamId, entries: Iterable<PendingEntry>): Generator<PendingEntry> {
  for (const entry of entries) {
    if (entry.id > last) return;
    yield entry;
  }
}

function pendingInfo(args: Arguments, context: CommandContext): Reply | Steps<Reply> {
  if (args.count === 3) return pendingSummary(context, readGroup(args, context));
  if (args.count < 6 || args.count > 9) return syntaxError;
  const hasIdle = args.keyword(3) === 'idle';
  const idleMsMin = hasIdle ? integerAt(args, 4) : 0;
  const index = hasIdle ? 5 : 3;
  if (args.count < index + 3) return syntaxError;
  const count = integerAt(args, index + 2);
  const [first, last] = [
    parseBound(args.text(index), false),
    parseBound(args.text(index + 1), true),
  ];
  const group = readGroup(args, context);
  const hasConsumer = index + 3 < args.count;
  if (hasConsumer && isNameTooLong(args, index + 3)) return emptyArray;
  const entries = group.pendingFrom(first, hasConsumer ? args.text(index + 3) : undefined);
  const replyFor = (pending: PendingEntry): Reply | undefined => {
    const { id, consumer, deliveryCount } = pending;
    const idleMs = idleMsOf(pending, context.clockMs());
    if (idleMs < idleMsMin) return undefined;
    return listed([idReply(id), nameReply(consumer), integer(idleMs), integer(deliveryCount)]);
  };
  return listItems(context, upTo(last, entries), replyFor, count);
}

/** Estimates the cost of describing the groups of the stream in argument `index`. */
const groupsWork =
  (index: number, entriesMax: (args: Arguments) => number = () => 0): Work =>
  (args, keyspace) => {
    const key = args.span(index);
    const item = keyspace.get(key);
    const isLargeStream = item?.type === valueType.stream && item.tree !== undefined;
    const stream = isLargeStream ? new Stream(item.tree.sequence) : undefined;
    const recordCount = stream === undefined ? 0 : stream.sequence.size - stream.size;
    return entryWork * (workOnKey(keyspace, key, entriesMax(args)) + recordWork * recordCount);
  };

/** How many stream entries cost as much to describe as one record of a group. */
const recordWork = 2;

const defaults = {
  flags: 'readonly',
  reply: 'long',
  keys: [2, 2, 1],
  work: groupsWork(2),
} as const;

export const streamInfoCommands: readonly StoreCommand[] = defineCommands('stream', [
  {
    ...defaults,
    name: 'xinfo|stream',
    opcode: 218,
    arity: -3,
    work: groupsWork(2, (args) => (args.count > 4 ? Infinity : fullInfoCountDefault)),
    syntax: 'key [FULL [COUNT count]]',
    summary: 'Describes a stream.',
    run: streamInfo,
  },
  {
    ...defaults,
    name: 'xinfo|groups',
    opcode: 219,
    arity: 3,
    syntax: 'key',
    summary: 'Lists the consumer groups of a stream.',
    run: groupsInfo,
  },
  {
    ...defaults,
    name: 'xinfo|consumers',
    opcode: 221,
    isOfLevel5: true,
    arity: 4,
    readsClock: true,
    syntax: 'key group',
    summary: 'Lists the consumers of a group.',
    run: consumersInfo,
  },
  {
    ...defaults,
    name: 'xpending',
    opcode: 222,
    isOfLevel5: true,
    arity: -3,
    keys: oneKey,
    work: groupsWork(1),
    readsClock: true,
    syntax: 'key group [[IDLE min-idle-time] start end count [consumer]]',
    summary: 'Counts or lists the entries that a group has delivered and that are unacknowledged.',
    run: pendingInfo,
  },
]);
