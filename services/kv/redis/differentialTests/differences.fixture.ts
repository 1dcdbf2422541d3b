/**
 * What the differential test tolerates. Each entry has the name of a row in
 * docs/3-reference/redis-differences.md, which describes it. The test checks that the names match.
 */
import { isDeepStrictEqual } from 'node:util';
import { formatDouble } from '../../../platform/redis/protocol/formatDouble.js';
import { lexicalKey } from './commands.fixture.js';
import type { Resp, Words } from './realRedis.fixture.js';

export interface Difference {
  readonly name: string;
  /** Whether a command is not sent, because its effect may differ although its reply agrees. */
  readonly excludes?: (words: Words) => boolean;
  /** Whether this difference accounts for two unequal replies. */
  readonly explains?: (words: Words, ours: Resp, redis: Resp) => boolean;
  /** Set if the data may differ after such replies, so that the comparison must end there. */
  readonly changesData?: true;
}

const isOneOf = (names: string, [name]: Words): boolean => names.split(' ').includes(name!);
const hasOption = (option: string, words: Words): boolean =>
  words.some((word) => word.toLowerCase() === option);
const isError = (reply: Resp, text = ''): boolean =>
  typeof reply === 'string' && reply.startsWith('-') && reply.includes(text);

/** Whether two replies are equal once `normalize` has been applied to both. */
const agreeIn = (normalize: (reply: Resp) => unknown, ours: Resp, redis: Resp): boolean =>
  isDeepStrictEqual(normalize(ours), normalize(redis));

/** Sorts an aggregate whose items each consist of `width` elements. */
function sorted(reply: Resp, width: number): unknown {
  if (typeof reply === 'string') return reply;
  const items: string[] = [];
  for (let index = 1; index < reply.length; index += width)
    items.push(JSON.stringify(reply.slice(index, index + width)));
  return [reply[0], items.sort()];
}

/** Keeps the structure and types of a reply, and the text of errors. */
function shapeOf(reply: Resp): unknown {
  if (typeof reply !== 'string') return reply.map(shapeOf);
  return /^[$,]/u.test(reply) ? reply[0] : reply;
}

const mapScalars = (reply: Resp, convert: (scalar: string) => string): Resp =>
  typeof reply === 'string' ? convert(reply) : reply.map((part) => mapScalars(part, convert));

/** How far the two clocks may be apart, in ms. Ours stands still while Redis runs a sequence. */
const clockSkewMs = 600_000;
/** Generated absolute expiries are later than this, in ms, and relative ones end earlier. */
const absoluteExpiryMinMs = 8e12;

function differsByClock(words: Words, ours: Resp, redis: Resp): boolean {
  if (isOneOf('time', words) || (isOneOf('xadd', words) && words.includes('*')))
    return agreeIn(shapeOf, ours, redis);
  if (!isOneOf('ttl pttl expiretime pexpiretime', words)) return false;
  const unitMs = words[0]!.startsWith('p') ? 1 : 1000;
  const [oursMs, redisMs] = [Number(ours.slice(1)) * unitMs, Number(redis.slice(1)) * unitMs];
  const isExact = words[0]!.endsWith('time') && redisMs >= absoluteExpiryMinMs;
  return !isExact && Math.min(oursMs, redisMs) > 0 && Math.abs(oursMs - redisMs) < clockSkewMs;
}

function differsByCursor(words: Words, ours: Resp, redis: Resp): boolean {
  if (!words[0]!.endsWith('scan')) return false;
  const cursor = words[words[0] === 'scan' ? 1 : 2] ?? '';
  if (words[0] === 'scan' && !/^\d+$/u.test(cursor)) return isError(ours, 'invalid cursor');
  if (typeof ours === 'string' || typeof redis === 'string') return false;
  if (cursor !== '0' || ours[1] !== '$0' || redis[1] !== '$0') return true;
  const width = isOneOf('hscan zscan', words) ? 2 : 1;
  return agreeIn((reply) => sorted(reply, width), ours[2]!, redis[2]!);
}

function differsByOrder(words: Words, ours: Resp, redis: Resp): boolean {
  const keepsStoredOrder = words.some(
    (word, index) => word.toLowerCase() === 'by' && words[index + 1]?.includes('*') === false,
  );
  const isUnordered = isOneOf('sort sort_ro', words)
    ? keepsStoredOrder
    : isOneOf('keys smembers sunion sinter sdiff hkeys hvals hgetall lcs', words);
  if (!isUnordered || typeof ours === 'string' || typeof redis === 'string') return false;
  if (keepsStoredOrder && hasOption('limit', words)) return ours.length === redis.length;
  // LCS returns a map, which loses its order when a script turns it into a table.
  const width = isOneOf('hgetall lcs', words) ? 2 : 1;
  return agreeIn((reply) => sorted(reply, width), ours, redis);
}

/** Writes the two scores that Redis does not always print as we do. */
const withOurScores = (reply: Resp): Resp =>
  mapScalars(reply, (text) =>
    text
      .replace(/^([$,])-0$/u, (_, type: string) => `${type}0`)
      .replace(/^\$-?\d{4,5}0{14}$/u, (whole) => `$${formatDouble(Number(whole.slice(1)))}`),
  );

/** The fields of XINFO that depend on nodes or on the clock, or that Redis 7.2 added. */
const unstableField = /^\$(radix-tree-\w+|idle|inactive|seen-time|active-time)$/u;

/** Keeps the parts of a reply of XINFO or XPENDING that are the same in Redis 7.0. */
function stablePartsOf(reply: Resp): unknown {
  if (typeof reply === 'string') return reply;
  const [, first, ...rest] = reply;
  // A pending entry has an id, perhaps a consumer, a time and a count.
  if (/^\$\d+-\d+$/u.test(String(first)) && rest.length > 1) return [first, rest.toSpliced(-2, 1)];
  if (!reply.includes('$name') && !reply.includes('$length')) return reply.map(stablePartsOf);
  const fields = reply.flatMap((name, index) =>
    index % 2 === 0 || unstableField.test(String(name))
      ? []
      : [JSON.stringify([name, stablePartsOf(reply[index + 1]!)])],
  );
  return [reply[0], fields.sort()];
}

const trimProbes = new WeakSet<Words>();

/** Returns a read that follows an XADD with `~`, whose reply does not show what it has trimmed. */
export function trimProbeOf(key: string): Words {
  const words = ['xlen', key];
  trimProbes.add(words);
  return words;
}

/** Whether Redis 7.0 differs from 7.4 for a command. */
function differsByVersion(words: Words, ours: Resp, redis: Resp): boolean {
  if (isOneOf('hscan', words)) return hasOption('novalues', words) && isError(redis, 'syntax');
  if (isOneOf('xread xreadgroup', words))
    return isError(redis, 'Unbalanced')
      ? isError(ours, 'Unbalanced')
      : words.includes('+') && isError(redis, 'Invalid stream ID');
  // Redis 7.0 looks at the key before it validates the range.
  const isMissingOrWrong = redis === ':0' || redis === ':-1' || isError(redis, 'WRONGTYPE');
  return (
    isOneOf('bitcount bitpos', words) &&
    isError(ours, 'ERR') &&
    (isMissingOrWrong || isError(redis, 'ERR'))
  );
}

function differsByPrecision(words: Words, ours: Resp, redis: Resp): boolean {
  if (!isOneOf('incrbyfloat hincrbyfloat', words)) return false;
  if (words.at(-1)!.startsWith('0x')) return isError(ours, 'not a valid float');
  const [ourSum, redisSum] = [Number(ours.slice(1)), Number(redis.slice(1))];
  const isLong = Math.max(ours.length, redis.length) > 17;
  return isLong && (ourSum === redisSum || Math.abs(ourSum / redisSum - 1) < 1e-15);
}

export const differences: readonly Difference[] = [
  {
    name: 'order',
    // SORT keeps the order of its input among equal weights.
    excludes: (words) =>
      isOneOf('sort sort_ro', words) && hasOption('by', words) && hasOption('alpha', words),
    explains: differsByOrder,
  },
  {
    name: 'cursors',
    explains: (words, ours, redis) =>
      differsByCursor(words, withOurScores(ours), withOurScores(redis)),
  },
  {
    name: 'random choices',
    explains: (words, ours, redis) =>
      isOneOf('spop srandmember hrandfield zrandmember randomkey', words) &&
      agreeIn(shapeOf, ours, redis),
  },
  {
    name: 'clocks',
    // GT and LT could meet the same duration twice, and the clock would then decide.
    excludes: (words) => isOneOf('expire pexpire', words) && words[2] === '4294967296',
    explains: differsByClock,
  },
  {
    name: 'late expiries',
    excludes: (words) =>
      (words[0] === 'pexpireat' || hasOption('pxat', words)) &&
      words.includes('9223372036854775807'),
  },
  {
    name: 'lexical ranges',
    excludes: (words) =>
      hasOption('bylex', words) &&
      !words.includes(lexicalKey) &&
      words.filter((word) => /^[-+]$|^[[(]/u.test(word)).length > 1,
    // A key of another type can have become a sorted set, for example by RENAME.
    explains: ([name, key], ours, redis) =>
      name!.includes('lex') && key !== lexicalKey && !isError(ours) && !isError(redis),
    changesData: true,
  },
  { name: 'scores', explains: (_words, ours, redis) => agreeIn(withOurScores, ours, redis) },
  {
    name: 'decimal sums',
    // A later increment would meet the stored value, and its arguments would not show the cause.
    excludes: (words) =>
      /^(append|getset|[hmp]*set(nx|ex|range)?)$/u.test(words[0]!) &&
      words.some((word) => /^(0x10|-?inf)$/u.test(word)),
    explains: differsByPrecision,
    changesData: true,
  },
  {
    name: 'zero bytes',
    explains: (words, ours, redis) =>
      isOneOf('sort sort_ro', words) && hasOption('alpha', words) && !isError(ours)
        ? agreeIn((reply) => mapScalars(reply, (text) => text.split('\0')[0]!), ours, redis)
        : words.includes('1\0') && isError(ours),
    changesData: true,
  },
  {
    name: 'timeouts',
    excludes: (words) => words[0]!.startsWith('b') && words.includes('1e-400'),
    explains: (_words, ours, redis) =>
      isError(ours, 'out of range') && isError(redis, 'timeout is negative'),
  },
  {
    name: 'lowest rank',
    explains: (words, ours) =>
      isOneOf('lpos', words) &&
      words.includes('-9223372036854775808') &&
      isError(ours, 'out of range'),
  },
  {
    name: 'storage',
    explains: (words, ours, redis) =>
      isOneOf('object memory', words) && /^[$:]/u.test(String(ours)) && ours[0] === redis[0],
  },
  {
    name: 'stream nodes',
    explains: (words, ours, redis) =>
      (trimProbes.has(words) || (isOneOf('xtrim', words) && words.includes('~'))) &&
      !isError(ours) &&
      !isError(redis),
    changesData: true,
  },
  {
    name: 'stream details',
    explains: (words, ours, redis) =>
      isOneOf('xinfo xpending', words) && agreeIn(stablePartsOf, ours, redis),
  },
  {
    name: 'a stream read twice',
    excludes: (words) =>
      isOneOf('xreadgroup', words) &&
      words.slice(words.indexOf('>')).some((word) => /^\d/u.test(word)) &&
      new Set(words).size < words.length,
  },
  {
    name: 'Redis 7.4',
    excludes: (words) => isOneOf('zrank zrevrank', words) && words.length > 3,
    explains: differsByVersion,
  },
  // `patterns.all.e2e.test.ts` compares the patterns.
  { name: 'patterns' },
  {
    name: 'databases',
    excludes: (words) => isOneOf('select', words) && words.join(' ') !== 'select 0',
    explains: (_words, ours, redis) => isError(ours, 'DB index') && isError(redis, 'out of range'),
  },
  {
    name: 'sizes',
    // Redis would run out of memory while it builds the reply.
    excludes: (words) =>
      (/^.rand(member|field)$/u.test(words[0]!) && /^-\d{9}/u.test(words[2] ?? '')) ||
      // XAUTOCLAIM allocates memory for its COUNT in advance.
      (isOneOf('xautoclaim', words) && words.includes('4294967296')),
    explains: (_words, ours) => isError(ours, 'too long for LCS'),
  },
  // The generator applies `mayAffectWatchDifferently`.
  { name: 'watched keys' },
  // The generator calls blocking commands only outside scripts.
  { name: 'blocking in scripts' },
];

/** Whether a command, or the one that it passes to a script, must not run after WATCH. */
export const mayAffectWatchDifferently = (words: Words): boolean =>
  words.includes('xsetid') || (hasOption('pxat', words) && words.includes('4294967296'));

export const isComparable = (words: Words): boolean =>
  !differences.some(({ excludes }) => excludes?.(words));
