/** Commands on the whole keyspace: SCAN, KEYS, RANDOMKEY, DBSIZE and FLUSHALL. */
import type { Shards } from '../../../shardable/shardRanges.js';
import { notAnInteger, syntaxError } from '../../protocol/errors.js';
import { latin1Bytes } from '../../protocol/latin1.js';
import {
  array,
  bulkText,
  emptyArray,
  errorReply,
  integer,
  nil,
  ok,
  type Reply,
} from '../../protocol/reply.js';
import {
  argument,
  argumentText,
  integerArgument,
  keyword,
  type Request,
} from '../../protocol/request.js';
import { commandFromFields, operation, scanFlag } from '../../store/kvCommand.js';
import { rangeArguments } from '../../store/slotRanges.js';
import type { RedisSession } from '../session.js';
import { type CommandHandler, command, noKeys, type RedisCommand } from './command.js';

/**
 * The largest valid cursor. Redis accepts 64-bit cursors. This server only returns key hashes as
 * cursors, and those are smaller.
 */
const cursorMax = 2n ** 64n - 1n;
const countDefault = 10;

/** The final, empty reply of a scan. */
const emptyScanReply = array([bulkText('0'), emptyArray]);

/** SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]. */
const scan: CommandHandler = (request, session) => {
  const cursor = argumentText(request, 1);
  if (!/^\d{1,20}$/u.test(cursor) || BigInt(cursor) > cursorMax) {
    return session.reply(errorReply('ERR invalid cursor'));
  }
  const options = parseScanOptions(request);
  if ('error' in options) return session.reply(options.error);
  const { pattern, count, isString } = options;
  // Nothing can match if the cursor is beyond every key hash, or if TYPE asks for anything but
  // strings.
  if (BigInt(cursor) > BigInt(Number.MAX_SAFE_INTEGER) || !isString) {
    return session.reply(emptyScanReply);
  }
  const cursorAndCount = [BigInt(cursor), count].map((number) => latin1Bytes(String(number)));
  const ledSlots = ownSlots(session);
  if (ledSlots?.length === 0) return session.reply(emptyScanReply);
  const flags = ledSlots === undefined ? 0 : scanFlag.ranges;
  const ranges = rangeArguments(ledSlots ?? []);
  session.query(commandFromFields(operation.scan, flags, [...cursorAndCount, pattern, ...ranges]));
};

interface ScanOptions {
  pattern: Uint8Array;
  count: number | bigint;
  isString: boolean;
}

function parseScanOptions(request: Request): ScanOptions | { error: Reply } {
  const options: ScanOptions = { pattern: latin1Bytes('*'), count: countDefault, isString: true };
  for (let index = 2; index < request.count; index += 2) {
    const word = keyword(request, index);
    if (index + 1 >= request.count) return { error: syntaxError };
    if (word === 'match') {
      options.pattern = argument(request, index + 1);
    } else if (word === 'type') {
      options.isString = keyword(request, index + 1) === 'string';
    } else if (word === 'count') {
      const count = integerArgument(request, index + 1);
      if (count === undefined) return { error: notAnInteger };
      if (count < 1) return { error: syntaxError };
      options.count = count;
    } else {
      return { error: syntaxError };
    }
  }
  return options;
}

const keys: CommandHandler = (request, session) => {
  const ledSlots = ownSlots(session);
  if (ledSlots?.length === 0) return session.reply(emptyArray);
  const pattern = argument(request, 1);
  session.query(commandFromFields(operation.keys, 0, [pattern, ...rangeArguments(ledSlots ?? [])]));
};

const randomKey: CommandHandler = (_request, session) => {
  const ledSlots = ownSlots(session);
  if (ledSlots?.length === 0) return session.reply(nil);
  const position = latin1Bytes(String(Math.floor(session.frontEnd.random() * 2 ** 32)));
  session.query(
    commandFromFields(operation.randomKey, 0, [position, ...rangeArguments(ledSlots ?? [])]),
  );
};

const countKeys: CommandHandler = (_request, session) => {
  const ledSlots = ownSlots(session);
  if (ledSlots?.length === 0) return session.reply(integer(0));
  const opcode = ledSlots === undefined ? operation.count : operation.countSlots;
  session.query(commandFromFields(opcode, 0, rangeArguments(ledSlots ?? [])));
};

const flushAll: CommandHandler = (request, session) => {
  const isValidMode = request.count === 1 || ['sync', 'async'].includes(keyword(request, 1));
  if (request.count > 2 || !isValidMode) return session.reply(syntaxError);
  const ledSlots = ownSlots(session);
  if (ledSlots?.length === 0) return session.reply(ok);
  const opcode = ledSlots === undefined ? operation.clear : operation.clearSlots;
  session.execute(commandFromFields(opcode, 0, rangeArguments(ledSlots ?? [])));
};

/**
 * Returns the slots that a keyspace command covers, or undefined for all slots. A cluster-aware
 * client queries every process and merges the results, so for such a client a process covers only
 * the slots that it leads.
 */
function ownSlots({ client, frontEnd }: RedisSession): readonly Shards[] | undefined {
  return client.isClusterAware ? frontEnd.port.slots?.ownSlots(client.location) : undefined;
}

export const keyspaceCommands: readonly RedisCommand[] = [
  command('scan', -2, 'readonly', noKeys, 'Iterates over the keys with a cursor.', scan),
  command('keys', 2, 'readonly', noKeys, 'Returns all keys that match a pattern.', keys),
  command('randomkey', 1, 'readonly', noKeys, 'Returns a random key.', randomKey),
  command('dbsize', 1, 'readonly fast', noKeys, 'Returns the number of keys.', countKeys),
  command('flushall', -1, 'write', noKeys, 'Removes all keys.', flushAll),
  command('flushdb', -1, 'write', noKeys, 'Removes all keys.', flushAll),
];
