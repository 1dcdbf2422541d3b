/**
 * The specification of the blocking commands. Here, `run` makes a single attempt without waiting,
 * as the command does inside MULTI. `../blockingSteps.ts` specifies the wait.
 */
import { move, pop, popLowest } from './collectionCommands.js';
import {
  type Arguments,
  type Blocking,
  firstTwo,
  type KvCommand,
  type KvCommands,
  ofType,
  write,
} from './command.js';
import type { ModelStore } from './values.js';

/** Tries `popFrom` on each key in turn. Returns the first nonempty key and its popped items. */
function popFirst(keys: Arguments, popFrom: (key: string) => string[]): [string, string[]] | null {
  for (const key of keys) {
    const popped = popFrom(key);
    if (popped.length > 0) return [key, popped];
  }
  return null;
}

/** Specifies a blocking pop of the form `COMMAND key... timeout`. */
function singlePop(
  name: string,
  forms: readonly string[],
  popFrom: (store: ModelStore, key: string) => string[],
  putBack: (reply: readonly string[]) => readonly string[],
): KvCommand {
  return write(
    forms,
    (position, args) => position < args.length - 1,
    (store, args) => popFirst(args.slice(0, -1), (key) => popFrom(store, key))?.flat() ?? null,
    {
      popCount: () => 1,
      blocking: (args) => ({
        timeoutMs: 1_000 * Number(args.at(-1)) || Infinity,
        sources: args.slice(0, -1),
        attemptOn: (source) => [name, source, '0'],
        putBack: (reply) => putBack(reply as string[]),
      }),
    },
  );
}

const pushNameOf = (side: string) => (side === 'LEFT' ? 'LPUSH' : 'RPUSH');

const listPop = (name: string, side: string): KvCommand =>
  singlePop(
    name,
    ['queue seconds', 'queue queue seconds'],
    (store, key) => pop(store, key, side),
    (reply) => [pushNameOf(side), ...reply],
  );

function parseMultiPop([seconds, keyCount, ...rest]: Arguments) {
  const [side = '', , count = '1'] = rest.slice(Number(keyCount));
  return { seconds, keys: rest.slice(0, Number(keyCount)), side, count };
}

const multiPop: KvCommand = write(
  ['seconds 2 queue queue LEFT COUNT 2', 'seconds 1 queue RIGHT COUNT 2'],
  (position, [, keyCount]) => position >= 2 && position < 2 + Number(keyCount),
  (store, args) => {
    const { keys, side, count } = parseMultiPop(args);
    return popFirst(keys, (key) => pop(store, key, side, Number(count)));
  },
  {
    popCount: (args) => Number(parseMultiPop(args).count),
    blocking(args): Blocking {
      const { seconds, keys, side, count } = parseMultiPop(args);
      return {
        timeoutMs: 1_000 * Number(seconds) || Infinity,
        sources: keys,
        attemptOn: (source) => ['BLMPOP', '0', '1', source, side, 'COUNT', count],
        putBack: ([key, popped]) => [
          pushNameOf(side),
          key as string,
          ...(popped as string[]).toReversed(),
        ],
      };
    },
  },
);

const blockingMove: KvCommand = write(['queue queue LEFT RIGHT seconds'], firstTwo, move, {
  keepsElements: true,
  blocking: (args) => ({
    timeoutMs: 1_000 * Number(args.at(-1)) || Infinity,
    sources: args.slice(0, 1),
    attemptOn: () => ['BLMOVE', ...args],
  }),
});

export const blockingCommands: KvCommands = {
  ...ofType('list', {
    BLPOP: listPop('BLPOP', 'LEFT'),
    BRPOP: listPop('BRPOP', 'RIGHT'),
    BLMPOP: multiPop,
    BLMOVE: blockingMove,
  }),
  ...ofType('zset', {
    BZPOPMIN: singlePop(
      'BZPOPMIN',
      ['priorityQueue seconds', 'priorityQueue priorityQueue seconds'],
      popLowest,
      ([key, member, score]) => ['ZADD', key!, 'NX', score!, member!],
    ),
  }),
};
