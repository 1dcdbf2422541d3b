/** Commands on the whole keyspace: SCAN, KEYS, RANDOMKEY, DBSIZE and FLUSHALL. */

import { commandFromFields } from '../../../platform/redis/protocol/commandEncoding.js';
import {
  type Encoder,
  encodedCommandsOf,
} from '../../../platform/redis/protocol/encodedCommand.js';
import { notAnInteger, syntaxError } from '../../../platform/redis/protocol/errors.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import {
  array,
  bulkText,
  emptyArray,
  errorReply,
  integer,
  nil,
  ok,
  type Reply,
} from '../../../platform/redis/protocol/reply.js';
import {
  argument,
  argumentText,
  integerArgument,
  keyword,
  type Request,
} from '../../../platform/redis/protocol/request.js';
import { operation, scanFlag, scanTypeFlags } from '../kvCommand.js';
import { rangeArguments } from '../slotRanges.js';
import { noKeys, type StoreCommand } from './command.js';

/**
 * The largest valid cursor. Redis accepts 64-bit cursors. This server only returns key hashes as
 * cursors, and those are smaller.
 */
const cursorMax = 2n ** 64n - 1n;
const countDefault = 10;

/** The reply to a SCAN that is complete and has found no keys. */
const emptyScanReply = array([bulkText('0'), emptyArray]);

/** SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]. */
const scan: Encoder = (request, caller) => {
  const cursor = argumentText(request, 1);
  if (!/^\d{1,20}$/u.test(cursor) || BigInt(cursor) > cursorMax) {
    return { reply: errorReply('ERR invalid cursor') };
  }
  const options = parseScanOptions(request);
  if ('reply' in options) return options;
  const { pattern, count, type } = options;
  const typeFlags = type === undefined ? undefined : scanTypeFlags(type);
  // Nothing can match if the cursor is beyond every key hash, or if TYPE is unknown.
  if (BigInt(cursor) > BigInt(Number.MAX_SAFE_INTEGER) || typeFlags === 0) {
    return { reply: emptyScanReply };
  }
  const cursorAndCount = [BigInt(cursor), count].map((number) => latin1Bytes(String(number)));
  const ownSlots = caller.ownSlots();
  if (ownSlots?.length === 0) return { reply: emptyScanReply };
  const flags = (ownSlots === undefined ? 0 : scanFlag.ranges) | (typeFlags ?? 0);
  const ranges = rangeArguments(ownSlots ?? []);
  return commandFromFields(operation.scan, flags, [...cursorAndCount, pattern, ...ranges]);
};

interface ScanOptions {
  pattern: Uint8Array;
  count: number | bigint;
  type?: string;
}

function parseScanOptions(request: Request): ScanOptions | { reply: Reply } {
  const options: ScanOptions = { pattern: latin1Bytes('*'), count: countDefault };
  for (let index = 2; index < request.count; index += 2) {
    const word = keyword(request, index);
    if (index + 1 >= request.count) return { reply: syntaxError };
    if (word === 'match') {
      options.pattern = argument(request, index + 1);
    } else if (word === 'type') {
      options.type = keyword(request, index + 1);
    } else if (word === 'count') {
      const count = integerArgument(request, index + 1);
      if (count === undefined) return { reply: notAnInteger };
      if (count < 1) return { reply: syntaxError };
      options.count = count;
    } else {
      return { reply: syntaxError };
    }
  }
  return options;
}

const keys: Encoder = (request, caller) => {
  const ownSlots = caller.ownSlots();
  if (ownSlots?.length === 0) return { reply: emptyArray };
  const pattern = argument(request, 1);
  return commandFromFields(operation.keys, 0, [pattern, ...rangeArguments(ownSlots ?? [])]);
};

const randomKey: Encoder = (_request, caller) => {
  const ownSlots = caller.ownSlots();
  if (ownSlots?.length === 0) return { reply: nil };
  const position = latin1Bytes(String(Math.floor(caller.random() * 2 ** 32)));
  return commandFromFields(operation.randomKey, 0, [position, ...rangeArguments(ownSlots ?? [])]);
};

const countKeys: Encoder = (_request, caller) => {
  const ownSlots = caller.ownSlots();
  if (ownSlots?.length === 0) return { reply: integer(0) };
  const opcode = ownSlots === undefined ? operation.count : operation.countSlots;
  return commandFromFields(opcode, 0, rangeArguments(ownSlots ?? []));
};

const flushAll: Encoder = (request, caller) => {
  const isValidMode = request.count === 1 || ['sync', 'async'].includes(keyword(request, 1));
  if (request.count > 2 || !isValidMode) return { reply: syntaxError };
  const ownSlots = caller.ownSlots();
  if (ownSlots?.length === 0) return { reply: ok };
  const opcode = ownSlots === undefined ? operation.clear : operation.clearSlots;
  return commandFromFields(opcode, 0, rangeArguments(ownSlots ?? []));
};

const flushModes = '[ASYNC|SYNC]';

const define = encodedCommandsOf('generic', noKeys);

export const keyspaceCommands: readonly StoreCommand[] = [
  define({
    name: 'scan',
    arity: -2,
    flags: 'readonly',
    syntax: 'cursor [MATCH pattern] [COUNT count] [TYPE type]',
    summary: 'Iterates over the keys with a cursor.',
    encode: scan,
  }),
  define({
    name: 'keys',
    arity: 2,
    flags: 'readonly',
    categories: 'dangerous',
    syntax: 'pattern',
    summary: 'Returns all keys that match a pattern.',
    encode: keys,
  }),
  define({
    name: 'randomkey',
    arity: 1,
    flags: 'readonly',
    syntax: '',
    summary: 'Returns a random key.',
    encode: randomKey,
  }),
  define({
    name: 'dbsize',
    arity: 1,
    flags: 'readonly fast',
    syntax: '',
    summary: 'Returns the number of keys.',
    encode: countKeys,
  }),
  define({
    name: 'flushall',
    arity: -1,
    flags: 'write',
    categories: 'dangerous',
    syntax: flushModes,
    summary: 'Removes all keys.',
    encode: flushAll,
  }),
  define({
    name: 'flushdb',
    arity: -1,
    flags: 'write',
    categories: 'dangerous',
    syntax: flushModes,
    summary: 'Removes all keys.',
    encode: flushAll,
  }),
];
