/** The commands on the entries of streams. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import {
  noSuchKey,
  notAnInteger,
  syntaxError,
  wrongArity,
} from '../../../../platform/redis/protocol/errors.js';
import {
  errorReply,
  integer,
  nil,
  nilArray,
  ok,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import { type ByteSpan, spanOf } from '../../byteSpan.js';
import type { Sequence } from '../../collections/sequence.js';
import { entryWithId, idMax, Stream, type StreamId, streamId } from '../../collections/stream.js';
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
import { type CollectionDefinition, defineCommands, Pacer, workOnRange } from './access.js';
import { fail, integerAt, type RankRange } from './parsing.js';
import { BoundedReply, bulkOf } from './replies.js';
import {
  entriesPerNode,
  entryWork,
  idReply,
  listRange,
  openStream,
  readStream,
} from './streamAccess.js';
import {
  parseAddOptions,
  parseBound,
  parseId,
  parseReadOptions,
  type ReadOptions,
  type Trimming,
  xreadKeyIndexes,
} from './streamOptions.js';

const approximateLimitDefault = 100 * entriesPerNode;
/** Redis also ends a node at this size, in bytes, so that large entries do not pile up. */
const nodeBytesMax = 4_096;

/** Returns how many entries of average size fill a node. */
function nodeSizeOf({ size, sequence }: Stream, { hasLevel5 }: CommandContext): number {
  const fittingCount = Math.floor((nodeBytesMax * (size + 1)) / sequence.contentBytes);
  return hasLevel5 ? Math.max(1, Math.min(fittingCount, entriesPerNode)) : entriesPerNode;
}

/** Removes the oldest entries, and returns their number. */
function trim(stream: Stream, trimming: Trimming, context: CommandContext): number {
  const { lengthMax, idMin, isApproximate, limit } = trimming;
  let count =
    idMin === undefined
      ? Math.max(0, stream.size - (lengthMax ?? Infinity))
      : stream.countBefore(idMin);
  const countMax = (limit ?? approximateLimitDefault) || Infinity;
  if (isApproximate && (count < stream.size || count > countMax)) {
    const nodeSize = nodeSizeOf(stream, context);
    count = Math.floor(Math.min(count, countMax) / nodeSize) * nodeSize;
  }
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
  trim(stream, trimming, context);
  key.save();
  return idReply(id);
}

function trimCommand(args: Arguments, context: CommandContext): Reply {
  const { trimming } = parseAddOptions(args, false);
  const key = openStream(context, args.span(1));
  const count = trim(new Stream(key.sequence), trimming, context);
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

/** Returns the ranks of the first `count` entries after `idText`, or of the last one for `+`. */
function ranksAfter(stream: Stream, idText: string, count: number, hasLevel5 = true): RankRange {
  if (idText === '>') fail(groupsOnlyIdError);
  if (idText === '+' && hasLevel5) return { from: Math.max(0, stream.size - 1), to: stream.size };
  const from = idText === '$' ? stream.size : stream.countBefore(parseId(idText) + 1n);
  return { from, to: Math.min(stream.size, from + count) };
}

/** Implements XREAD. The store never blocks, so the timeout of BLOCK is only validated here. */
function* read(args: Arguments, context: CommandContext): Steps<Reply> {
  const { count, firstKey, keyCount } = parseReadOptions(args, false, context.hasLevel5);
  const matches: (readonly [ByteSpan, Stream, RankRange])[] = [];
  const pacer = new Pacer();
  for (let index = firstKey; index < firstKey + keyCount; index++) {
    const key = args.span(index);
    const stream = readStream(context, key);
    const ranks = ranksAfter(stream, args.text(index + keyCount), count, context.hasLevel5);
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
]);
