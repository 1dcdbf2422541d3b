/**
 * The Lua scripts that simulated clients run. A schedule names a script like a command, and clients
 * send it with EVAL or EVALSHA. Each script is specified in TypeScript, without a Lua engine.
 */
import { isError } from '../respClient.js';
import { collectionCommands, pop, push } from './collectionCommands.js';
import { first, firstTwo, type KvCommand, type KvCommands, ofType, write } from './command.js';
import { stringCommands } from './stringCommands.js';
import { itemsAt } from './values.js';

/** Returns the `KvCommand` fields that make clients send a command as this Lua script. */
const sentAs = (script: string): Partial<KvCommand> => ({
  script,
  // Strip the script's SHA-1 and the line number from the end of an error message.
  normalize: (reply) => (isError(reply) ? { error: reply.error.split(' script: ')[0]! } : reply),
});

const outOfSteps = { error: 'ERR limit of steps' };

/** Lua code that takes 32,768 metered steps in each turn of its loop, and almost no time. */
const spend = (turns: string): string =>
  `local long = ('x'):rep(2^20) for _ = 1, ${turns} do local _ = long == long end`;

const stringScripts: KvCommands = {
  EVAL_APPEND: write(
    ['key value', 'volatile value'],
    first,
    (...args) => stringCommands.APPEND!.run(...args),
    sentAs(
      "local value = (redis.call('GET', KEYS[1]) or '') .. ARGV[1] " +
        "redis.call('SET', KEYS[1], value, 'KEEPTTL') return #value",
    ),
  ),
  EVAL_SET_BOTH: write(
    ['key key value value'],
    firstTwo,
    (store, [a, b, forA, forB]) => stringCommands.MSET!.run(store, [a!, forA!, b!, forB!]),
    sentAs("redis.call('SET', KEYS[1], ARGV[1]) return redis.call('SET', KEYS[2], ARGV[2])"),
  ),
  // This script pauses between its writes, and no reader may see only the first.
  EVAL_SET_SLOWLY: write(
    ['key key value value'],
    firstTwo,
    (store, [a, b, forA, forB]) => stringCommands.MSET!.run(store, [a!, forA!, b!, forB!]),
    sentAs(
      `redis.call('SET', KEYS[1], ARGV[1]) ${spend('12')} ` +
        "return redis.call('SET', KEYS[2], ARGV[2])",
    ),
  ),
  // This script runs in slices until it has used up the steps of its entry.
  EVAL_ENDLESS: write(['key key value'], firstTwo, () => outOfSteps, {
    script: `redis.call('SET', KEYS[1], ARGV[1]) redis.call('DEL', KEYS[2]) ${spend('math.huge')}`,
    normalize: (reply) =>
      isError(reply) && reply.error.includes('limit of steps') ? outOfSteps : reply,
  }),
};

const listScripts: KvCommands = {
  EVAL_PUSH_AND_READ: write(
    ['list element'],
    first,
    (store, [key, element]) => {
      push(store, key!, 'RIGHT', [element!]);
      return itemsAt(store, key!, 'list');
    },
    sentAs("redis.call('RPUSH', KEYS[1], ARGV[1]) return redis.call('LRANGE', KEYS[1], 0, -1)"),
  ),
  // A script that raises an error keeps its earlier writes.
  EVAL_PUSH_AND_FAIL: write(
    ['list element', 'queue element'],
    first,
    (store, [key, element]) => {
      push(store, key!, 'LEFT', [element!]);
      return { error: 'ERR failed' };
    },
    {
      ...sentAs("redis.call('LPUSH', KEYS[1], ARGV[1]) error({err = 'ERR failed'})"),
      keepsElements: true,
    },
  ),
  // A script that exceeds a limit is rolled back.
  EVAL_ROLLED_BACK: write(
    ['list list element', 'queue queue element'],
    firstTwo,
    () => ({ error: 'ERR Script exceeded the limit of depth (stack overflow).' }),
    {
      ...sentAs(
        "redis.pcall('RPUSH', KEYS[1], ARGV[1]) redis.call('DEL', KEYS[2]) " +
          'local function recurse() recurse() end recurse()',
      ),
      popCount: () => 0,
    },
  ),
  // This is how a job queue hands a job to a worker.
  EVAL_CLAIM: write(
    ['list hash name'],
    firstTwo,
    (store, [list, hash, worker]) => {
      const [job] = pop(store, list!, 'RIGHT');
      if (job !== undefined) collectionCommands.HSET!.run(store, [hash!, job, worker!]);
      return job ?? null;
    },
    sentAs(
      "local job = redis.call('RPOP', KEYS[1]) " +
        "if job then redis.call('HSET', KEYS[2], job, ARGV[1]) end return job",
    ),
  ),
};

export const scriptCommands: KvCommands = { ...stringScripts, ...ofType('list', listScripts) };
