/** The commands on streams, without consumer groups. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { ArrayBuilder } from '../../../protocol/arrayBuilder.js';
import { noSuchKey, notAnInteger, syntaxError, wrongArity } from '../../../protocol/errors.js';
import { FieldReader } from '../../../protocol/fields.js';
import { latin1Bytes } from '../../../protocol/latin1.js';
import {
  array,
  bulk,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  nil,
  nilArray,
  ok,
  type Reply,
  replyType,
} from '../../../protocol/reply.js';
import { type ByteSpan, spanOf } from '../../byteSpan.js';
import type { Sequence } from '../../collections/sequence.js';
import {
  entryWithId,
  formatId,
  idBytes,
  idMax,
  idOf,
  Stream,
  type StreamId,
  streamId,
} from '../../collections/stream.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  constantWork,
  keysPerStep,
  oneKey,
  type StoreCommand,
  searchPerArgument,
  type Work,
  zeroReply,
} from '../command.js';
import {
  type CollectionDefinition,
  defineCommands,
  OpenKey,
  Pacer,
  readSequence,
  workOnKey,
  workOnRange,
} from './access.js';
import { fail, integerAt, type RankRange } from './parsing.js';
import { BoundedReply, bulkOf, checkLength, type EntryFormat, listEntries } from './replies.js';
import {
  parseAddOptions,
  parseBound,
  parseId,
  parseReadOptions,
  type ReadOptions,
  type Trimming,
  xreadKeyIndexes,
} from './streamOptions.js';

const readStream = (context: CommandContext, key: ByteSpan): Stream =>
  new Stream(readSequence(context, key, valueType.stream));

const openStream = (context: CommandContext, key: ByteSpan): OpenKey =>
  new OpenKey(context, key, valueType.stream);

const idReply = (id: StreamId): Reply => bulk(latin1Bytes(formatId(id)));

function entryReply(entry: ByteSpan): Reply {
  const values = new ArrayBuilder();
  for (
    const reader = new FieldReader(entry.bytes, entry.start + idBytes);
    reader.offset < entry.end;
  ) {
    reader.next();
    values.push(bulkOf(reader));
  }
  return array([idReply(idOf(entry)), values.finish()]);
}

const entryFormat: EntryFormat = (reply, entry) => reply.push(entryReply(entry));

function listRange(
  context: CommandContext,
  stream: Stream,
  { from, to }: RankRange,
  isReversed = false,
): Steps<Reply> {
  const cursor = isReversed ? stream.from(to - 1, -1) : stream.from(from);
  return listEntries(new BoundedReply(context), cursor, to - from, entryFormat);
}

/** The usual number of entries per Redis stream node. Approximate trims remove whole nodes. */
const entriesPerNode = 100;
const approximateLimitDefault = 100 * entriesPerNode;

/** Removes the oldest entries, and returns their number. */
function trim(stream: Stream, { lengthMax, idMin, isApproximate, limit }: Trimming): number {
  let count =
    idMin === undefined
      ? Math.max(0, stream.size - (lengthMax ?? Infinity))
      : stream.countBefore(idMin);
  const countMax = (limit ?? approximateLimitDefault) || Infinity;
  if (isApproximate && (count < stream.size || count > countMax))
    count = Math.floor(Math.min(count, countMax) / entriesPerNode) * entriesPerNode;
  stream.remove(0, count);
  return count;
}

const zeroIdError = errorReply('ERR The ID specified in XADD must be greater than 0-0');
const idTooLowError = errorReply(
  'ERR The ID specified in XADD is equal or smaller than the target stream top item',
);
const exhaustedError = errorReply(
  'ERR The stream has exhausted the last possible ID, unable to add more items',
);

function add(args: Arguments, context: CommandContext): Reply {
  const { trimming, mustExist, id: requestedId, fieldsIndex } = parseAddOptions(args, true);
  const valueCount = args.count - fieldsIndex;
  if (valueCount < 2 || valueCount % 2 !== 0) return wrongArity('xadd');
  if (requestedId.exact === 0n) return zeroIdError;
  const key = openStream(context, args.span(1));
  if (mustExist && key.sequence.size === 0) return nil;
  const stream = new Stream(key.sequence);
  const { header } = stream;
  const { lastId } = header;
  if (lastId === idMax) return exhaustedError;
  const earliestId = streamId(requestedId.timeMs ?? BigInt(context.keyspace.now), 0n);
  const id = requestedId.exact ?? (earliestId > lastId ? earliestId : lastId + 1n);
  if (id <= lastId || (requestedId.timeMs !== undefined && id >> 64n !== requestedId.timeMs))
    return idTooLowError;
  stream.header = { ...header, lastId: id, addedCount: header.addedCount + 1n };
  const entry = entryWithId(id);
  for (let index = fieldsIndex; index < args.count; index++) entry.field(args.span(index));
  stream.append(entry);
  trim(stream, trimming);
  key.save();
  return idReply(id);
}

function trimCommand(args: Arguments, context: CommandContext): Reply {
  const { trimming } = parseAddOptions(args, false);
  const key = openStream(context, args.span(1));
  const count = trim(new Stream(key.sequence), trimming);
  if (count > 0) key.save();
  return integer(count);
}

function* removeEntries(args: Arguments, context: CommandContext): Steps<Reply> {
  const key = openStream(context, args.span(1));
  if (key.sequence.size === 0) return zeroReply;
  const ids: StreamId[] = [];
  for (let index = 2; index < args.count; index++)
    if (ids.push(parseId(args.text(index))) % keysPerStep === 0) yield;
  const stream = new Stream(key.sequence);
  const { size, header } = stream;
  let { deletedIdMax } = header;
  for (const [index, id] of ids.entries()) {
    const rank = stream.countBefore(id);
    if (rank < stream.size && stream.idAt(rank) === id) {
      stream.remove(rank, rank + 1);
      if (id > deletedIdMax) deletedIdMax = id;
    }
    if (index % keysPerStep === keysPerStep - 1) yield;
  }
  if (stream.size === size) return zeroReply;
  stream.header = { ...header, deletedIdMax };
  key.save();
  return integer(size - stream.size);
}

const setIdError = (text: string): Reply => errorReply(`ERR The ${text}`);
const negativeAddedCount = errorReply('ERR entries_added must be positive');
const idBelowDeletedId = setIdError(
  'ID specified in XSETID is smaller than the provided max_deleted_entry_id',
);
const idBelowLastEntry = setIdError(
  'ID specified in XSETID is smaller than the target stream top item',
);
const addedCountTooLow = setIdError(
  'entries_added specified in XSETID is smaller than the target stream length',
);

function setId(args: Arguments, context: CommandContext): Reply {
  const lastId = parseId(args.text(2));
  let addedCount: bigint | undefined;
  let deletedIdMax = 0n;
  for (let index = 3; index < args.count; index += 2) {
    const option = index + 1 < args.count ? args.keyword(index) : '';
    if (option === 'entriesadded') {
      addedCount = BigInt(args.integer(index + 1) ?? fail(notAnInteger));
      if (addedCount < 0n) return negativeAddedCount;
    } else if (option === 'maxdeletedid') {
      deletedIdMax = parseId(args.text(index + 1));
      if (lastId < deletedIdMax) return idBelowDeletedId;
    } else return syntaxError;
  }
  const key = openStream(context, args.span(1));
  if (key.sequence.size === 0) return noSuchKey;
  const stream = new Stream(key.sequence);
  const { header, size } = stream;
  if (size > 0 && lastId < stream.idAt(size - 1)) return idBelowLastEntry;
  if (addedCount !== undefined && addedCount < size) return addedCountTooLow;
  stream.header = {
    lastId,
    deletedIdMax: deletedIdMax || header.deletedIdMax,
    addedCount: addedCount ?? header.addedCount,
  };
  key.save();
  return ok;
}

interface StreamRange {
  readonly count: number;
  readonly ranksIn: (stream: Stream) => RankRange;
}

function parseRange(args: Arguments, isReversed: boolean): StreamRange {
  const first = parseBound(args.text(isReversed ? 3 : 2), false);
  const last = parseBound(args.text(isReversed ? 2 : 3), true);
  let count = Infinity;
  for (let index = 4; index < args.count; index += 2) {
    if (args.keyword(index) !== 'count' || index + 1 === args.count) fail(syntaxError);
    count = Math.max(0, integerAt(args, index + 1));
  }
  const ranksIn = (stream: Stream): RankRange => {
    const from = stream.countBefore(first);
    const to = Math.max(from, stream.countBefore(last + 1n));
    if (isReversed) return { from: Math.max(from, to - count), to };
    return { from, to: Math.min(to, from + count) };
  };
  return { count, ranksIn };
}

/** The estimated cost of adding one stream entry to a reply, in the units of `Work`. */
const entryWork = 8;

function range(isReversed: boolean): Pick<CollectionDefinition, 'run' | 'work'> {
  return {
    work: (args, keyspace) =>
      entryWork *
      workOnRange(keyspace, args.span(1), valueType.stream, (sequence) =>
        parseRange(args, isReversed).ranksIn(new Stream(sequence)),
      ),
    run(args, context) {
      const { count, ranksIn } = parseRange(args, isReversed);
      const stream = readStream(context, args.span(1));
      if (count === 0 && stream.sequence.size > 0) return nilArray;
      return listRange(context, stream, ranksIn(stream), isReversed);
    },
  };
}

const groupsOnlyIdError = errorReply(
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> ' +
    '<consumer> option.',
);

/** Returns the ranks of the first `count` entries whose ids are greater than `idText`. */
function ranksAfter(stream: Stream, idText: string, count: number): RankRange {
  if (idText === '>') fail(groupsOnlyIdError);
  const from = idText === '$' ? stream.size : stream.countBefore(parseId(idText) + 1n);
  return { from, to: Math.min(stream.size, from + count) };
}

/** Implements XREAD. The store never blocks, so the timeout of BLOCK is only validated here. */
function* read(args: Arguments, context: CommandContext): Steps<Reply> {
  const { count, firstKey, keyCount } = parseReadOptions(args);
  const matches: (readonly [ByteSpan, Stream, RankRange])[] = [];
  const pacer = new Pacer();
  for (let index = firstKey; index < firstKey + keyCount; index++) {
    const key = args.span(index);
    const stream = readStream(context, key);
    const ranks = ranksAfter(stream, args.text(index + keyCount), count);
    if (ranks.from < ranks.to) matches.push([key, stream, ranks]);
    if (pacer.isDueAfter(key)) yield;
  }
  if (matches.length === 0) return nilArray;
  const reply = new BoundedReply(context, replyType.nestedMap);
  for (const [key, stream, ranks] of matches) {
    reply.push(bulkOf(key));
    const entries = yield* listRange(context, stream, ranks);
    reply.push(entries);
    if (pacer.isDueAfter(spanOf(entries))) yield;
  }
  return reply.finish();
}

const readWork: Work = (args, keyspace) => {
  const keys = xreadKeyIndexes(args);
  let work = args.count;
  let options: ReadOptions | undefined;
  for (const index of keys.slice(0, keysPerStep)) {
    const ranksIn = (sequence: Sequence): RankRange =>
      ranksAfter(
        new Stream(sequence),
        args.text(index + keys.length),
        (options ??= parseReadOptions(args)).count,
      );
    work += entryWork * workOnRange(keyspace, args.span(index), valueType.stream, ranksIn);
  }
  return keys.length > keysPerStep ? Infinity : work;
};

function readExisting(args: Arguments, context: CommandContext): Stream {
  const stream = readStream(context, args.span(2));
  return stream.sequence.size === 0 ? fail(noSuchKey) : stream;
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
    const count = args.count === 6 ? integerAt(args, 5) : -1;
    const to = Math.min(size, count < 0 ? fullInfoCountDefault : count || size);
    const entries = yield* listRange(context, stream, { from: 0, to });
    return checkLength(
      context,
      mapReply([...summary, ['entries', entries], ['groups', emptyArray]]),
    );
  }
  const entryAt = (rank: number): Reply => (size === 0 ? nil : entryReply(stream.at(rank)));
  summary.push(
    ['groups', zeroReply],
    ['first-entry', entryAt(0)],
    ['last-entry', entryAt(size - 1)],
  );
  return checkLength(context, mapReply(summary));
}

const trimSyntax = '{MAXLEN|MINID} [=|~] threshold [LIMIT count]';
const updateDefaults = { keys: oneKey, reply: 'short' } as const;
const listingDefaults = { flags: 'readonly', reply: 'long' } as const;

export const streamCommands: readonly StoreCommand[] = defineCommands('stream', [
  {
    name: 'xadd',
    opcode: 80,
    arity: -5,
    flags: 'write denyoom fast',
    ...updateDefaults,
    work: searchPerArgument,
    syntax: `key [NOMKSTREAM] [${trimSyntax}] {*|id} {field value}...`,
    summary: 'Appends an entry to a stream.',
    run: add,
  },
  {
    name: 'xtrim',
    opcode: 81,
    arity: -4,
    flags: 'write',
    ...updateDefaults,
    work: constantWork,
    syntax: `key ${trimSyntax}`,
    summary: 'Removes the oldest entries of a stream.',
    run: trimCommand,
  },
  {
    name: 'xdel',
    opcode: 82,
    arity: -3,
    flags: 'write fast',
    ...updateDefaults,
    work: searchPerArgument,
    syntax: 'key id...',
    summary: 'Removes entries of a stream.',
    run: removeEntries,
  },
  {
    name: 'xsetid',
    opcode: 83,
    arity: -3,
    flags: 'write denyoom fast',
    ...updateDefaults,
    work: constantWork,
    syntax: 'key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]',
    summary: 'Sets the last id and the counters of a stream.',
    run: setId,
  },
  {
    name: 'xlen',
    opcode: 214,
    arity: 2,
    flags: 'readonly fast',
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    syntax: 'key',
    summary: 'Returns the number of entries of a stream.',
    run: (args, context) => integer(readStream(context, args.span(1)).size),
  },
  {
    name: 'xrange',
    opcode: 215,
    arity: -4,
    ...listingDefaults,
    keys: oneKey,
    ...range(false),
    syntax: 'key start end [COUNT count]',
    summary: 'Returns the entries in a range of ids.',
  },
  {
    name: 'xrevrange',
    opcode: 216,
    arity: -4,
    ...listingDefaults,
    keys: oneKey,
    ...range(true),
    syntax: 'key end start [COUNT count]',
    summary: 'Returns the entries in a range of ids, from the newest back.',
  },
  {
    name: 'xread',
    opcode: 217,
    arity: -4,
    ...listingDefaults,
    flags: 'readonly blocking',
    keys: xreadKeyIndexes,
    work: readWork,
    syntax: '[COUNT count] [BLOCK milliseconds] STREAMS key... id...',
    summary: 'Returns the entries of several streams that follow the given ids.',
    run: read,
  },
  {
    name: 'xinfo|stream',
    opcode: 218,
    arity: -3,
    ...listingDefaults,
    keys: [2, 2, 1],
    work: (args, keyspace) =>
      entryWork *
      workOnKey(keyspace, args.span(2), args.count > 4 ? Infinity : fullInfoCountDefault),
    syntax: 'key [FULL [COUNT count]]',
    summary: 'Describes a stream.',
    run: streamInfo,
  },
  {
    name: 'xinfo|groups',
    opcode: 219,
    arity: 3,
    flags: 'readonly',
    reply: 'short',
    keys: [2, 2, 1],
    work: constantWork,
    syntax: 'key',
    summary: 'Lists the consumer groups of a stream, which are always none.',
    run(args, context) {
      readExisting(args, context);
      return emptyArray;
    },
  },
]);
