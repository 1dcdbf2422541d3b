/**
 * The store's side of the blocking pops: a single attempt that never waits. In a transaction or
 * script, that is the whole command. Otherwise the front end waits and retries
 * (`../../../redis/blocking/waiters.ts`).
 */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { hasArity } from '../../../../platform/redis/protocol/commandInfo.js';
import { FieldReader } from '../../../../platform/redis/protocol/fields.js';
import {
  array,
  errorReply,
  integer,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import { noExpiry } from '../../record.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  callerFlag,
  constantWork,
  countedKeys,
  keyIndexes,
  perArgumentWork,
  rawArguments,
  type StoreCommand,
  twoKeys,
} from '../command.js';
import {
  type CollectionDefinition,
  defineCommands,
  multiPopWork,
  Pacer,
  searchWork,
} from './access.js';
import { listSides, moveElement, popFirstList } from './lists.js';
import { doubleAt, fail, isSecondKeyword, parseMultiPop } from './parsing.js';
import { popFirstSortedSet, sortedSetSides } from './sortedSets.js';

const invalidTimeout = errorReply('ERR timeout is not a float or out of range');
const negativeTimeout = errorReply('ERR timeout is negative');
const timeoutOutOfRange = errorReply('ERR timeout is out of range');

/** Parses a timeout in seconds, and returns it in ms (0 for none). Throws if it is invalid. */
export function timeoutAt(args: Arguments, index: number): number {
  const timeoutMs = Math.ceil(doubleAt(args, index, invalidTimeout) * 1000);
  if (timeoutMs >= 2 ** 63) fail(timeoutOutOfRange);
  return timeoutMs < 0 ? fail(negativeTimeout) : timeoutMs;
}

/** Flattens a nested array reply into its strings and numbers, in order. */
export function flatten(reply: Reply, leaves: Reply[] = []): Reply[] {
  if (reply[0] !== replyType.array) leaves.push(reply);
  else for (const items = new FieldReader(reply, 1); items.hasMore;) flatten(items.field(), leaves);
  return leaves;
}

type PopFirst = typeof popFirstList;
type CommandTraits = Omit<CollectionDefinition, 'name' | 'opcode' | 'summary'>;

const popOne = (popFirst: PopFirst, isFromEnd: boolean, flags: string): CommandTraits => ({
  arity: -3,
  flags,
  keys: [1, -2, 1],
  reply: 'long',
  work: perArgumentWork,
  syntax: 'key... timeout',
  *run(args, context): Steps<Reply> {
    const keysEnd = args.count - 1;
    timeoutAt(args, keysEnd);
    const reply = yield* popFirst(args, context, { firstKey: 1, keysEnd, isFromEnd, count: 1 });
    return reply[0] === replyType.array ? array(flatten(reply)) : reply;
  },
});

const popMany = (
  popFirst: PopFirst,
  sides: readonly string[],
  workPerElement: number,
): CommandTraits => ({
  arity: -5,
  flags: 'write blocking',
  keys: countedKeys(2),
  reply: 'long',
  work: multiPopWork(workPerElement),
  syntax: `timeout numkeys key... {${sides.join('|').toUpperCase()}} [COUNT count]`,
  run(args, context) {
    const pop = parseMultiPop(args, 2, sides);
    timeoutAt(args, 1);
    return popFirst(args, context, pop);
  },
});

const moveTraits = {
  flags: 'write denyoom blocking',
  keys: twoKeys,
  reply: 'long',
  work: constantWork,
} as const;

/**
 * Makes a pop obey `callerFlag.wantsExpiry`, from feature level 5 on. If the popped key has an
 * expiry, the reply is then the pair of that time and the usual reply. A pop may remove its key, so
 * the front end needs the time to put the elements back.
 */
function reportingExpiry(command: StoreCommand): StoreCommand {
  if (command.keys === twoKeys) return command;
  const operation = command.operation!;
  function* popWithExpiry(args: Arguments, context: CommandContext): Steps<Reply> {
    const pacer = new Pacer();
    let expiresAt: number | undefined;
    for (const index of keyIndexes(command.keys, args)) {
      expiresAt = context.keyspace.get(args.span(index))?.expiresAt;
      if (expiresAt !== undefined) break;
      if (pacer.isDueAfter(args.span(index))) yield;
    }
    const result = command.run!(args, context);
    const reply = result instanceof Uint8Array ? result : yield* result;
    if (reply[0] !== replyType.array || expiresAt === noExpiry) return reply;
    return array([integer(expiresAt!), reply]);
  }
  return {
    ...command,
    operation: {
      ...operation,
      run(reader, context) {
        if (!reader.hasFlag(callerFlag.wantsExpiry) || !context.hasLevel5)
          return operation.run(reader, context);
        const args = rawArguments(reader.bytes);
        return hasArity(command, args.count)
          ? popWithExpiry(args, context)
          : operation.run(reader, context);
      },
    },
  };
}

/** Splits the result of a pop with `callerFlag.wantsExpiry`. `expiresAt` is in decimal digits. */
export function splitExpiry(result: Reply): { reply: Reply; expiresAt?: Uint8Array } {
  if (result[0] !== replyType.array) return { reply: result };
  const items = new FieldReader(result, 1);
  const first = items.field();
  if (first[0] !== replyType.integer) return { reply: result };
  return { reply: items.field(), expiresAt: first.subarray(1) };
}

export const blockingPopCommands: readonly StoreCommand[] = [
  ...defineCommands('list', [
    {
      name: 'blpop',
      opcode: 88,
      ...popOne(popFirstList, false, 'write blocking'),
      summary: 'Waits until one of several lists has elements, and pops its first.',
    },
    {
      name: 'brpop',
      opcode: 89,
      ...popOne(popFirstList, true, 'write blocking'),
      summary: 'Waits until one of several lists has elements, and pops its last.',
    },
    {
      name: 'blmpop',
      opcode: 90,
      ...popMany(popFirstList, listSides, 1),
      summary: 'Waits until one of several lists has elements, and pops some.',
    },
    {
      name: 'blmove',
      opcode: 91,
      arity: 6,
      ...moveTraits,
      syntax: 'source destination {LEFT|RIGHT} {LEFT|RIGHT} timeout',
      summary: 'Waits until a list has elements, and moves one to another list.',
      run(args, context) {
        const [isFromEnd, isToEnd] = [
          isSecondKeyword(listSides, args, 3),
          isSecondKeyword(listSides, args, 4),
        ];
        timeoutAt(args, 5);
        return moveElement(args, context, isFromEnd, isToEnd);
      },
    },
    {
      name: 'brpoplpush',
      opcode: 92,
      arity: 4,
      ...moveTraits,
      syntax: 'source destination timeout',
      summary: 'Waits until a list has elements, and moves its last to the start of another.',
      run(args, context) {
        timeoutAt(args, 3);
        return moveElement(args, context, true, false);
      },
    },
  ]),
  ...defineCommands('sorted-set', [
    {
      name: 'bzpopmin',
      opcode: 93,
      ...popOne(popFirstSortedSet, false, 'write blocking fast'),
      summary: 'Waits until one of several sorted sets has members, and pops its lowest.',
    },
    {
      name: 'bzpopmax',
      opcode: 94,
      ...popOne(popFirstSortedSet, true, 'write blocking fast'),
      summary: 'Waits until one of several sorted sets has members, and pops its highest.',
    },
    {
      name: 'bzmpop',
      opcode: 95,
      ...popMany(popFirstSortedSet, sortedSetSides, 2 * searchWork),
      summary: 'Waits until one of several sorted sets has members, and pops some.',
    },
  ]),
].map(reportingExpiry);
