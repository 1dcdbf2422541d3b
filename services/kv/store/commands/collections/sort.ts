/**
 * SORT and SORT_RO. The elements are sorted by insertion into a B-tree, so that the work can pause.
 * BY and GET read keys that the command does not declare. As in a script, those reads obey the
 * user's ACL, and in a sharded cluster are limited to the slots of the command's own keys.
 */

import type { Steps } from '../../../../../actors/applying/slicing.js';
import { limitError, syntaxError, wrongType } from '../../../../platform/redis/protocol/errors.js';
import { latin1 } from '../../../../platform/redis/protocol/latin1.js';
import {
  errorReply,
  integer,
  nil,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import type { Request } from '../../../../platform/redis/protocol/request.js';
import { charge, chargeScan } from '../../../../platform/redis/protocol/workMeter.js';
import { areSpansEqual, type ByteSpan, spanOf } from '../../byteSpan.js';
import { sequenceOf } from '../../collections/collection.js';
import {
  type EntryBuilder,
  newEntry,
  readUint32,
  scoreBytes,
} from '../../collections/entryBuilder.js';
import { MemberTable, memberOfEntry, noValue } from '../../collections/memberTable.js';
import type { Sequence } from '../../collections/sequence.js';
import { memberOf, SortedSet } from '../../collections/sortedSet.js';
import { type StoredValue, valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import { type CommandContext, oneKey, type ScriptCaller, type StoreCommand } from '../command.js';
import {
  type CollectionDefinition,
  defineCommands,
  newSequence,
  Pacer,
  perElement,
  searchWork,
  storeSequence,
} from './access.js';
import { fail, integerAt, isOutOfRange, parseLenientDouble } from './parsing.js';
import { BoundedReply, bulkOf } from './replies.js';
import { membersOfSmallSet } from './sets.js';

interface SortOptions {
  isDescending: boolean;
  isAlphabetic: boolean;
  /** Whether to skip sorting, which a BY pattern without `*` requests. */
  keepsOrder: boolean;
  by?: string;
  readonly gets: string[];
  offset: number;
  limit: number;
  destination?: ByteSpan;
}

function parseOptions(args: Arguments, mayStore: boolean): SortOptions {
  const options: SortOptions = {
    isDescending: false,
    isAlphabetic: false,
    keepsOrder: false,
    gets: [],
    offset: 0,
    limit: -1,
  };
  for (let index = 2; index < args.count; index++) {
    const option = args.keyword(index);
    const valueCount = args.count - index - 1;
    if (option === 'asc' || option === 'desc') options.isDescending = option === 'desc';
    else if (option === 'alpha') options.isAlphabetic = true;
    else if (valueCount === 0) fail(syntaxError);
    else if (option === 'limit' && valueCount >= 2)
      [options.offset, options.limit] = [integerAt(args, ++index), integerAt(args, ++index)];
    else if (option === 'store' && mayStore) options.destination = args.span(++index);
    else if (option === 'get') options.gets.push(args.text(++index));
    else if (option === 'by') {
      options.by = args.text(++index);
      options.keepsOrder ||= !options.by.includes('*');
    } else fail(syntaxError);
  }
  return options;
}

function sortKeyIndexes({ bytes, starts, ends, count }: Request): readonly number[] {
  let keys = [1];
  for (let index = 2; index < count - 1; index++) {
    const option = latin1(bytes, starts[index], ends[index]).toLowerCase();
    if (option === 'store') keys = [1, ++index];
    else if (option === 'limit') index += 2;
    else if (option === 'by' || option === 'get') index++;
  }
  return keys;
}

/** Yields a collection's elements in stored order, or in reverse. A set ignores `isBackwards`. */
function* elementsOf(item: StoredValue | undefined, isBackwards: boolean): Generator<ByteSpan> {
  if (item === undefined) return;
  const sequence = sequenceOf(item);
  if (item.type === valueType.set) {
    const set = new MemberTable(sequence);
    if (set.isSmall) yield* membersOfSmallSet(set);
    else for (const cursor = sequence.from(0); cursor.next();) yield memberOfEntry(cursor);
    return;
  }
  const source = item.type === valueType.list ? sequence : new SortedSet(sequence);
  const cursor = isBackwards ? source.from(source.size - 1, -1) : source.from(0);
  for (let remaining = source.size; remaining > 0 && cursor.next(); remaining--)
    yield source === sequence ? cursor : memberOf(cursor);
}

const textOf = ({ bytes, start, end }: ByteSpan): string => latin1(bytes, start, end);

/** Returns the value that a pattern such as `weight_*` or `user_*->name` gives for an element. */
function* lookUp(
  caller: ScriptCaller,
  pattern: string,
  element: ByteSpan,
): Steps<ByteSpan | undefined> {
  if (pattern === '#') return element;
  chargeScan(pattern.length);
  const starIndex = pattern.indexOf('*');
  if (starIndex < 0) return undefined;
  const arrowIndex = pattern.indexOf('->', starIndex);
  const field = arrowIndex < 0 ? '' : pattern.slice(arrowIndex + 2);
  const suffix = pattern.slice(starIndex + 1, field === '' ? undefined : arrowIndex);
  chargeScan(4 * (element.end - element.start));
  const key = pattern.slice(0, starIndex) + textOf(element) + suffix;
  const result = caller.call(field === '' ? ['get', key] : ['hget', key, field]);
  const reply = result instanceof Uint8Array ? result : yield* result;
  if (reply[0] === replyType.bulk) return { bytes: reply, start: 1, end: reply.length };
  const isAbsent = reply[0] === replyType.nil || areSpansEqual(spanOf(reply), spanOf(wrongType));
  return isAbsent ? undefined : fail(reply);
}

/** The memory limit of SORT. A BY or GET pattern can repeat a long value for every element. */
const sortBytesMax = 256 * 1024 * 1024;
const tooMuchData = limitError(`ERR SORT would sort or store more than ${sortBytesMax} bytes`);

function insertWithinLimit(sequence: Sequence, rank: number, entry: ByteSpan): void {
  if (sequence.contentBytes + entry.end - entry.start > sortBytesMax) fail(tooMuchData);
  sequence.insert(rank, entry);
}

/** The metered cost of parsing a short weight. */
const numberSteps = 40;
const notAScore = errorReply("ERR One or more scores can't be converted into double");

function scoreOf(weight: ByteSpan | undefined): number {
  charge(numberSteps + (weight === undefined ? 0 : weight.end - weight.start));
  // Redis reads a weight only up to its first zero byte.
  const [text = ''] = weight === undefined ? [] : textOf(weight).split('\0', 1);
  const score = parseLenientDouble(text);
  return score === undefined || isOutOfRange(text, score) ? fail(notAScore) : score;
}

/**
 * Encodes an element so that byte order is SORT's order. In a numeric sort, the element breaks
 * ties. In an alphabetic sort, `position` breaks ties, and a missing weight sorts first.
 */
function sortEntry(
  { isAlphabetic, by, isDescending }: SortOptions,
  element: ByteSpan,
  weight: ByteSpan | undefined,
  position: number,
): ByteSpan {
  const entry = newEntry();
  if (!isAlphabetic) return entry.score(scoreOf(weight)).raw(element);
  if (by === undefined) return element;
  if (weight !== undefined) appendEscaped(entry.byte(1), weight);
  entry
    .byte(0)
    .byte(0)
    .uint32(isDescending ? ~position >>> 0 : position);
  return entry.raw(element).uint32(element.end - element.start);
}

/** Appends a text, escaping each zero byte as 0, 1. Two zero bytes can then mark its end. */
function appendEscaped(entry: EntryBuilder, { bytes, start: first, end: last }: ByteSpan): void {
  const text = bytes.subarray(first, last);
  let start = 0;
  for (let end = text.indexOf(0) + 1; end > 0; start = end, end = text.indexOf(0, end) + 1)
    entry.raw({ bytes: text, start, end }).byte(1);
  entry.raw({ bytes: text, start, end: text.length });
}

function elementOfEntry(
  { isAlphabetic, by }: SortOptions,
  { bytes, start, end }: ByteSpan,
): ByteSpan {
  if (!isAlphabetic) return { bytes, start: start + scoreBytes, end };
  if (by === undefined) return { bytes, start, end };
  return { bytes, start: end - 4 - readUint32(bytes, end - 4), end: end - 4 };
}

function* sortedElements(
  context: CommandContext,
  caller: ScriptCaller,
  item: StoredValue | undefined,
  options: SortOptions,
): Steps<Iterable<ByteSpan>> {
  const sorted = newSequence(context);
  const pacer = new Pacer();
  for (const element of elementsOf(item, false)) {
    const weight = options.by === undefined ? element : yield* lookUp(caller, options.by, element);
    const entry = sortEntry(options, element, weight, sorted.size);
    insertWithinLimit(sorted, sorted.countBefore(entry), entry);
    if (pacer.isDueAfter(entry)) yield;
  }
  const cursor = options.isDescending ? sorted.from(sorted.size - 1, -1) : sorted.from(0);
  return (function* () {
    while (cursor.next()) yield elementOfEntry(options, cursor);
  })();
}

const sortableTypes = new Set<number>([valueType.list, valueType.set, valueType.sortedSet]);

function* sort(args: Arguments, context: CommandContext, mayStore: boolean): Steps<Reply> {
  let options = parseOptions(args, mayStore);
  const { destination, gets } = options;
  const item = context.keyspace.get(args.span(1));
  if (item !== undefined && !sortableTypes.has(item.type)) return wrongType;
  // A set has no order to keep, so Redis sorts it alphabetically if the result may be stored.
  const mayBeStored = destination !== undefined || context.isInScript === true;
  if (options.keepsOrder && item?.type === valueType.set && mayBeStored)
    options = { ...options, keepsOrder: false, isAlphabetic: true, by: undefined };
  const keys = destination === undefined ? [args.span(1)] : [args.span(1), destination];
  const caller = context.beginScript({ keys, isReadOnly: true });
  const elements = options.keepsOrder
    ? elementsOf(item, options.isDescending)
    : yield* sortedElements(context, caller, item, options);
  const reply = new BoundedReply(context);
  const list = newSequence(context);
  const pacer = new Pacer();
  let position = -Math.max(0, options.offset);
  for (const element of elements) {
    if (position === options.limit && position >= 0) break;
    for (const pattern of position++ < 0 ? [] : gets.length === 0 ? ['#'] : gets) {
      const value = yield* lookUp(caller, pattern, element);
      if (destination !== undefined) insertWithinLimit(list, list.size, value ?? noValue);
      else reply.push(value === undefined ? nil : bulkOf(value));
      if (pacer.isDueAfter(value ?? element)) yield;
    }
    if (pacer.isDueAfter(element)) yield;
  }
  if (destination === undefined) return reply.finish();
  storeSequence(context, destination, valueType.list, list);
  return integer(list.size);
}

const sortDefaults = {
  arity: -2,
  categories: 'set sortedset list dangerous',
  reply: 'long',
  runsCommands: true,
  work: (args, keyspace) => searchWork * (args.count - 1) * perElement(args, keyspace),
} as const satisfies Partial<CollectionDefinition>;
const syntax = 'key [BY pattern] [LIMIT offset count] [GET pattern]... [ASC|DESC] [ALPHA]';

export const sortCommands: readonly StoreCommand[] = defineCommands('generic', [
  {
    name: 'sort',
    opcode: 84,
    flags: 'write denyoom',
    keys: sortKeyIndexes,
    ...sortDefaults,
    syntax: `${syntax} [STORE destination]`,
    summary: 'Sorts a list, set or sorted set, and returns or stores the result.',
    run: (args, context) => sort(args, context, true),
  },
  {
    name: 'sort_ro',
    opcode: 220,
    flags: 'readonly',
    keys: oneKey,
    ...sortDefaults,
    syntax,
    summary: 'Sorts a list, set or sorted set, and returns the result.',
    run: (args, context) => sort(args, context, false),
  },
]);
