/** Generates sequences of commands, with transactions, scripts, large collections and expiry. */
import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import type { CommandInfo } from '../../../platform/redis/protocol/commandInfo.js';
import { storeCommands, storeCommandsByName } from '../../store/commands/commandTable.js';
import {
  anyKey,
  callsOf,
  keyWithPrefix,
  largeSize,
  lexicalKey,
  member,
  weighted,
} from './commands.fixture.js';
import { isComparable, mayAffectWatchDifferently, trimProbeOf } from './differences.fixture.js';
import type { Words } from './realRedis.fixture.js';

/** Commands that stay together when a sequence is shrunk. */
export type Step = readonly Words[];

/** Makes Redis wait. The test advances our clock by as much. */
export const sleep = { ms: 3, words: ['debug', 'sleep', '0.003'] } as const;

/** Scripts that run the command in their arguments, and return its reply. */
export const relayScripts: Words = [
  'return redis.call(unpack(ARGV))',
  'return redis.pcall(unpack(ARGV))',
  'redis.setresp(3) return redis.pcall(unpack(ARGV))',
];

/** Scripts of two keys and one argument. */
const scripts: Words = [
  'return {KEYS, ARGV, redis.call("type", KEYS[1]), redis.call("exists", KEYS[1], KEYS[2])}',
  'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) end',
  'redis.call("rpush", KEYS[1], ARGV[1], 0.1, 2^53) return redis.call("incr", KEYS[2])',
  `local job = redis.call("zpopmin", KEYS[1])
   if job[1] then redis.call("hset", KEYS[2], job[1], cjson.encode(job)) end return job`,
];

/** Returns all data, in an order that does not depend on the server. */
export const readEverything: Words = [
  'eval',
  `local function sorted(list) table.sort(list) return list end
   local read = {
     string = function(key) return redis.call('get', key) end,
     list = function(key) return redis.call('lrange', key, 0, -1) end,
     set = function(key) return sorted(redis.call('smembers', key)) end,
     zset = function(key) return redis.call('zrange', key, 0, -1, 'withscores') end,
     stream = function(key)
       return {redis.call('xrange', key, '-', '+'), #redis.call('xinfo', 'groups', key)}
     end,
     hash = function(key)
       local fields = sorted(redis.call('hkeys', key))
       return {fields, redis.call('hmget', key, unpack(fields))}
     end,
   }
   local all = {}
   for i, key in ipairs(sorted(redis.call('keys', '*'))) do
     local type = redis.call('type', key).ok
     all[i] = {key, type, redis.call('ttl', key) > 0, read[type](key)}
   end
   return all`,
  '0',
];

/** Returns the commands that create a consumer, if `words` creates it here but not in Redis 7.0. */
function consumerCreations(words: Words): Step {
  const [name, key = '', group = '', consumer = ''] = words;
  if (name === 'xclaim' || name === 'xautoclaim')
    return [['xgroup', 'createconsumer', key, group, consumer]];
  const index = words.findIndex((word) => word.toLowerCase() === 'group');
  if (name !== 'xreadgroup' || index < 0) return [];
  const names = words.slice(index + 1, index + 3);
  const keys = words.filter((word) => /^[thlszx]\d$|^$|\r/u.test(word));
  return keys.map((each) => ['xgroup', 'createconsumer', each, ...names]);
}

/**
 * Removes a key that a command has changed by chance or by the clock, and so differently. Reveals
 * an approximate trim that has differed.
 */
function withCleanup(words: Words, sent: Words = words): Step {
  const [name, key = ''] = words;
  const isUnpredictable = name === 'spop' || (name === 'xadd' && words.includes('*'));
  const probes = name === 'xadd' && words.includes('~') ? [trimProbeOf(key)] : [];
  if (!isUnpredictable) return [...consumerCreations(words), sent, ...probes];
  return [sent, ...probes, [name === 'spop' ? 'scard' : 'xlen', key], ['del', key]];
}

/** Commands that add data run more often, and those that remove all of it less often. */
function weightOf({ name }: CommandInfo): number {
  if (name.startsWith('flush')) return 1;
  return /^(set|hset|rpush|sadd|zadd|xadd|xgroup\|create)$/u.test(name) ? 100 : 10;
}

const callsAmong = (commands: readonly CommandInfo[]): fc.Arbitrary<Words> =>
  fc
    .oneof(...commands.map((each) => ({ weight: weightOf(each), arbitrary: callsOf(each) })))
    .filter(isComparable);

const generated = storeCommands.filter(({ group }) => group !== 'scripting');
const mayBlock = ({ flags }: CommandInfo): boolean => flags.includes('blocking');
const plainCall = callsAmong(generated.filter((command) => !mayBlock(command)));

const relayedCall: fc.Arbitrary<Step> = fc
  .tuple(fc.constantFrom('eval', 'eval', 'eval_ro'), fc.constantFrom(...relayScripts), plainCall)
  .map(([name, script, words]) => withCleanup(words, [name, script, '0', ...words]));

const scriptCall: fc.Arbitrary<Step> = fc
  .tuple(fc.constantFrom(...scripts), anyKey, anyKey, member, fc.constantFrom('2', '2', '4', '-1'))
  .chain(([script, firstKey, secondKey, argument, keyCount]) => {
    const sha = createHash('sha1').update(script).digest('hex');
    const rest = [keyCount, firstKey, secondKey, argument];
    return fc.constantFrom<Step>(
      [['eval', script, ...rest]],
      [['eval_ro', script, ...rest]],
      [['evalsha', sha, ...rest]],
      [['evalsha_ro', sha, ...rest]],
      [['script', 'load', script]],
      [['script', 'exists', sha, argument]],
      [['script', 'flush']],
    );
  });

const simpleStep: fc.Arbitrary<Step> = weighted<Step>(
  [80, plainCall.map((words) => withCleanup(words))],
  [8, relayedCall],
  [3, scriptCall],
  [2, fc.tuple(member, member).map(([a, b]) => [['zadd', lexicalKey, '0', a, '0', b]])],
);

/** A blocking command does not wait inside MULTI, so there it may have any arguments. */
const queuedStep = weighted<Step>(
  [12, simpleStep],
  [6, callsAmong(generated.filter(mayBlock)).map((words) => withCleanup(words))],
  [1, fc.constantFrom<Step>([['multi']], [['watch', 't0']], [['unwatch']], [['nothing']])],
);

const transaction: fc.Arbitrary<Step> = fc
  .tuple(
    fc.array(anyKey, { maxLength: 6 }),
    fc.array(simpleStep, { maxLength: 3 }),
    fc.array(queuedStep, { maxLength: 5 }),
    fc.constantFrom('exec', 'exec', 'exec', 'exec', 'exec', 'discard'),
  )
  .map(([watched, before, queued, end]) => [
    ['watch', ...watched],
    ...before.flat().filter((words) => !mayAffectWatchDifferently(words)),
    ['multi'],
    ...queued.flat(),
    [end],
  ]);

/** A blocking pop outside MULTI, which finds an element or a key of another type. */
const servedPop: fc.Arbitrary<Step> = fc
  .tuple(keyWithPrefix('l z'), anyKey, member, fc.nat(2))
  .map(([key, other, element, choice]) =>
    key.startsWith('l')
      ? [
          ['rpush', key, element],
          [['blpop', 'brpop', 'brpoplpush'][choice]!, key, other, '0'],
        ]
      : [
          ['zadd', key, '1', element],
          [choice === 0 ? 'bzpopmin' : 'bzpopmax', other, key, '0'],
        ],
  );

const largeMembers = Array.from({ length: largeSize }, (_, index) => `m${index}`);
const fill = fc.constantFrom<Step>(
  [['rpush', 'l0', ...largeMembers]],
  [['sadd', 's0', ...largeMembers]],
  [['sadd', 's1', ...largeMembers.map((word) => word.slice(1))]],
  [['hset', 'h0', ...largeMembers.flatMap((word) => [word, word.slice(1)])]],
  [['zadd', 'z0', ...largeMembers.flatMap((word, index) => [String(index % 7), word])]],
  [['zadd', lexicalKey, ...largeMembers.flatMap((word) => ['0', word])]],
  largeMembers.slice(0, 40).map((word, index) => ['xadd', 'x0', `${index >> 1}-*`, word, word]),
);

const groupCommands = generated.filter(({ name }) =>
  /^x(group.(set|delc)|readgroup|ack|claim|autoclaim|pending|info|del|trim|setid)/u.test(name),
);
const onOneStream = fc.oneof(
  ...groupCommands.map((each) => ({
    weight: each.name === 'xreadgroup' ? 6 : 1,
    arbitrary: callsOf(each, [1, 2, 3], { key: fc.constant('x0'), group: fc.constant('g') }),
  })),
);

/** Commands on one consumer group, which meet pending entries. MULTI keeps them from waiting. */
const groupSession: fc.Arbitrary<Step> = fc
  .array(onOneStream.filter(isComparable), { minLength: 20, maxLength: 40 })
  .map((calls) => [
    ['multi'],
    ...largeMembers.slice(0, 20).map((word, index) => ['xadd', 'x0', `${index}-*`, word, word]),
    ['xgroup', 'create', 'x0', 'g', '0'],
    ...withCleanup('xreadgroup group g a count 12 streams x0 >'.split(' ')),
    ['exec'],
    ...calls.flatMap((words) => [['multi'], ...withCleanup(words), ['exec']]),
  ]);

/** EXISTS makes Redis remove the key, which DBSIZE would otherwise still count. */
const expiryPasses = anyKey.map(
  (key): Step => [['pexpire', key, '1'], sleep.words, ['exists', key]],
);

const step = weighted<Step>(
  [900, simpleStep],
  [70, transaction],
  [10, servedPop],
  [5, fill],
  [3, groupSession],
  [3, expiryPasses],
  [2, fc.constantFrom<Step>([['exec']], [['discard']], [['unwatch']])],
);

export const sequences: fc.Arbitrary<readonly Step[]> = fc.array(step, {
  maxLength: 400,
  size: 'max',
});

/** Returns the name that a command has in the command table. */
export const tableNameOf = ([name = '', subcommand]: Words): string =>
  storeCommandsByName.has(`${name}|${subcommand}`) ? `${name}|${subcommand}` : name;
