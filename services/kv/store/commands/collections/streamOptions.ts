/** Parses stream ids, and the options of XADD, XTRIM, XREAD and XREADGROUP. */
import { syntaxError } from '../../../../platform/redis/protocol/errors.js';
import { latin1 } from '../../../../platform/redis/protocol/latin1.js';
import { errorReply } from '../../../../platform/redis/protocol/reply.js';
import type { Request } from '../../../../platform/redis/protocol/request.js';
import { idMax, idPartMax, type StreamId, streamId } from '../../collections/stream.js';
import type { Arguments } from '../arguments.js';
import { fail, integerAt } from './parsing.js';

const invalidId = errorReply('ERR Invalid stream ID specified as stream command argument');
const idLengthMax = 127;

function tryParseIdPart(text: string): bigint | undefined {
  if (text.length > idLengthMax || !/^[\t-\r ]*\+?\d+$/u.test(text)) return undefined;
  const part = BigInt(text);
  return part > idPartMax ? undefined : part;
}

/** Parses a stream id, `<ms>-<number>`. If the number is omitted, it is `defaultNumber`. */
export function tryParseId(text: string, defaultNumber = 0n): StreamId | undefined {
  const dashIndex = text.indexOf('-');
  const timeMs = tryParseIdPart(dashIndex < 0 ? text : text.slice(0, dashIndex));
  const number = dashIndex < 0 ? defaultNumber : tryParseIdPart(text.slice(dashIndex + 1));
  return timeMs === undefined || number === undefined ? undefined : streamId(timeMs, number);
}

/** Like `tryParseId`, but throws if the id is invalid. */
export const parseId = (text: string, defaultNumber = 0n): StreamId =>
  tryParseId(text, defaultNumber) ?? fail(invalidId);

const invalidStart = errorReply('ERR invalid start ID for the interval');
const invalidEnd = errorReply('ERR invalid end ID for the interval');

/** Parses a bound of XRANGE, and returns the first or last id that it includes. */
export function parseBound(text: string, isUpper: boolean): StreamId {
  if (text === '-') return 0n;
  if (text === '+') return idMax;
  const defaultNumber = isUpper ? idPartMax : 0n;
  if (!text.startsWith('(')) return parseId(text, defaultNumber);
  const id = parseId(text.slice(1), defaultNumber);
  if (isUpper) return id === 0n ? fail(invalidEnd) : id - 1n;
  return id === idMax ? fail(invalidStart) : id + 1n;
}

export interface Trimming {
  lengthMax?: number;
  idMin?: StreamId;
  isApproximate: boolean;
  /** The most entries that an approximate trim removes. 0 means no limit. */
  limit?: number;
}

/** The id that XADD requests: an exact id, only the time part, or neither (fully automatic). */
export interface RequestedId {
  readonly exact?: StreamId;
  readonly timeMs?: bigint;
}

export interface AddOptions {
  readonly trimming: Trimming;
  readonly mustExist: boolean;
  readonly id: RequestedId;
  /** The index of the first argument after the id. */
  readonly fieldsIndex: number;
}

const syntaxErrorWith = (reason: string) => errorReply(`ERR syntax error, ${reason}`);
const twoStrategiesError = syntaxErrorWith(
  'MAXLEN and MINID options at the same time are not compatible',
);
const limitWithoutStrategy = syntaxErrorWith(
  'LIMIT cannot be used without specifying a trimming strategy',
);
const noStrategy = syntaxErrorWith('XTRIM must be called with a trimming strategy');
const limitWithExactTrim = syntaxErrorWith('LIMIT cannot be used without the special ~ option');

function nonNegativeAt(args: Arguments, index: number, option: string): number {
  const value = integerAt(args, index);
  return value < 0 ? fail(errorReply(`ERR The ${option} argument must be >= 0.`)) : value;
}

const hasStrategy = ({ lengthMax, idMin }: Trimming): boolean =>
  lengthMax !== undefined || idMin !== undefined;

/** Parses the MAXLEN or MINID option at argument `from`. Returns the index of its threshold. */
function parseStrategy(args: Arguments, from: number, trimming: Trimming): number {
  if (hasStrategy(trimming)) fail(twoStrategiesError);
  const precision = from + 2 < args.count ? args.text(from + 1) : '';
  const index = precision === '~' || precision === '=' ? from + 2 : from + 1;
  trimming.isApproximate = precision === '~';
  if (args.keyword(from) === 'maxlen') trimming.lengthMax = nonNegativeAt(args, index, 'MAXLEN');
  else trimming.idMin = parseId(args.text(index));
  return index;
}

function parseRequestedId(text: string): RequestedId {
  if (text === '*') return {};
  return text.endsWith('-*')
    ? { timeMs: tryParseIdPart(text.slice(0, -2)) ?? fail(invalidId) }
    : { exact: parseId(text) };
}

/** Parses the arguments of XADD up to the entry's id, or all arguments of XTRIM. */
export function parseAddOptions(args: Arguments, isAdd: boolean): AddOptions {
  const trimming: Trimming = { isApproximate: false };
  let mustExist = false;
  let id: RequestedId | undefined;
  let index = 2;
  for (; index < args.count && id === undefined; index++) {
    const option = args.keyword(index);
    const hasValue = index + 1 < args.count;
    if ((option === 'maxlen' || option === 'minid') && hasValue)
      index = parseStrategy(args, index, trimming);
    else if (option === 'limit' && hasValue) trimming.limit = nonNegativeAt(args, ++index, 'LIMIT');
    else if (!isAdd) fail(syntaxError);
    else if (option === 'nomkstream') mustExist = true;
    else id = parseRequestedId(option);
  }
  if (!hasStrategy(trimming)) {
    if ((trimming.limit ?? 0) > 0) fail(limitWithoutStrategy);
    if (!isAdd) fail(noStrategy);
  }
  if (trimming.limit !== undefined && !trimming.isApproximate) fail(limitWithExactTrim);
  return { trimming, mustExist, id: id ?? {}, fieldsIndex: index };
}

export interface ReadOptions {
  /** The maximum number of entries to return from each stream. */
  readonly count: number;
  /** The timeout of the BLOCK option. 0 means no timeout, and undefined means no BLOCK. */
  readonly blockMs: number | undefined;
  /** The argument index of the first key. The stream ids follow the keys. */
  readonly firstKey: number;
  readonly keyCount: number;
  /** For XREADGROUP: the argument index of the group's name, which the consumer's name follows. */
  readonly groupIndex: number;
  readonly isNoAck: boolean;
}

const unbalancedStreams = (name: string, symbol: string) =>
  errorReply(
    `ERR Unbalanced ${name} list of streams: ` +
      `for each stream key an ID or '${symbol}' must be specified.`,
  );
const missingGroup = errorReply('ERR Missing GROUP option for XREADGROUP');
const invalidTimeout = errorReply('ERR timeout is not an integer or out of range');
const negativeTimeout = errorReply('ERR timeout is negative');
const groupsOnlyOption = (name: string) =>
  errorReply(`ERR The ${name} option is only supported by XREADGROUP. You called XREAD instead.`);

/** Parses the options of XREAD, or those of XREADGROUP if `hasGroup` is set. */
export function parseReadOptions(args: Arguments, hasGroup = false, hasLevel5 = true): ReadOptions {
  let count = Infinity;
  let blockMs: number | undefined;
  let [groupIndex, isNoAck] = [0, false];
  for (let index = 1, option = ''; index < args.count; index += lengthOfReadOption(option)) {
    option = args.keyword(index);
    const valueCount = args.count - index - 1;
    if (option === 'noack' || (option === 'group' && valueCount >= 2)) {
      if (!hasGroup) fail(groupsOnlyOption(option.toUpperCase()));
      if (option === 'noack') isNoAck = true;
      else groupIndex = index + 1;
      continue;
    }
    if (valueCount === 0) break;
    if (option === 'streams') {
      if (valueCount % 2 !== 0 && hasGroup) fail(unbalancedStreams("'xreadgroup'", '>'));
      if (valueCount % 2 !== 0) fail(unbalancedStreams(hasLevel5 ? "'xread'" : 'XREAD', '$'));
      if (hasGroup && groupIndex === 0) fail(missingGroup);
      return { count, blockMs, firstKey: index + 1, keyCount: valueCount / 2, groupIndex, isNoAck };
    }
    if (option === 'count') count = Math.max(0, integerAt(args, index + 1)) || Infinity;
    else if (option === 'block') {
      blockMs = Number(args.integer(index + 1) ?? fail(invalidTimeout));
      if (blockMs < 0) fail(negativeTimeout);
    } else break;
  }
  return fail(syntaxError);
}

/** Returns the number of arguments of an option of XREADGROUP, with its keyword. */
function lengthOfReadOption(option: string): number {
  if (option === 'noack') return 1;
  return option === 'group' ? 3 : 2;
}

function keysAfterOptions(lengthOf: (option: string) => number) {
  return ({ bytes, starts, ends, count }: Request): readonly number[] => {
    for (let index = 1, option = ''; index < count; index += lengthOf(option)) {
      option = latin1(bytes, starts[index], ends[index]).toLowerCase();
      if (option !== 'streams') continue;
      return Array.from({ length: (count - index - 1) >>> 1 }, (_, key) => index + 1 + key);
    }
    return [];
  };
}

/** Returns the argument indexes of XREAD's keys. Each of its options takes one value. */
export const xreadKeyIndexes: (request: Request) => readonly number[] = keysAfterOptions(() => 2);
export const xreadGroupKeyIndexes: typeof xreadKeyIndexes = keysAfterOptions(lengthOfReadOption);
