/** Commands on the whole keyspace: SCAN, KEYS, RANDOMKEY, DBSIZE and FLUSHALL. */
import type { Shards } from '../../../shards/shardRanges.js';
import { encodeCommand, operation, scanFlag } from '../../store/kvCommand.js';
import { latin1Bytes } from '../../store/latin1.js';
import { rangeArguments } from '../../store/slotRanges.js';
import { notAnInteger, syntaxError } from '../errors.js';
import { array, bulkText, emptyArray, failure, integer, nil, ok, type Reply } from '../reply.js';
import { argument, argumentText, integerArgument, keyword, type Request } from '../request.js';
import type { Session } from '../session.js';
import { type Command, command, noKeys, type Run } from './command.js';

/** Redis accepts 64-bit cursors. Those returned here are key hashes, which are smaller. */
const cursorMax = 2n ** 64n - 1n;
const countDefault = 10;

/** The final, empty reply of a scan. */
const scannedAll = array([bulkText('0'), emptyArray]);

/** SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]. */
const scan: Run = (request, session) => {
  const cursor = argumentText(request, 1);
  if (!/^\d{1,20}$/u.test(cursor) || BigInt(cursor) > cursorMax) {
    return session.answer(failure('ERR invalid cursor'));
  }
  const options = scanOptions(request);
  if ('error' in options) return session.answer(options.error);
  const { pattern, count, isString } = options;
  // An oversized cursor is past every key, and no key has a type other than string.
  if (BigInt(cursor) > BigInt(Number.MAX_SAFE_INTEGER) || !isString) {
    return session.answer(scannedAll);
  }
  const numbers = [BigInt(cursor), count].map((number) => latin1Bytes(String(number)));
  const own = ownSlots(session);
  if (own?.length === 0) return session.answer(scannedAll);
  const flags = own === undefined ? 0 : scanFlag.ranges;
  const ranges = rangeArguments(own ?? []);
  session.query(encodeCommand(operation.scan, flags, ...numbers, pattern, ...ranges));
};

interface ScanOptions {
  pattern: Uint8Array;
  count: number | bigint;
  isString: boolean;
}

function scanOptions(request: Request): ScanOptions | { error: Reply } {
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

const keys: Run = (request, session) => {
  const own = ownSlots(session);
  if (own?.length === 0) return session.answer(emptyArray);
  const pattern = argument(request, 1);
  session.query(encodeCommand(operation.keys, 0, pattern, ...rangeArguments(own ?? [])));
};

const randomKey: Run = (_request, session) => {
  const own = ownSlots(session);
  if (own?.length === 0) return session.answer(nil);
  const part = latin1Bytes(String(Math.floor(session.front.random() * 2 ** 32)));
  session.query(encodeCommand(operation.randomKey, 0, part, ...rangeArguments(own ?? [])));
};

const count: Run = (_request, session) => {
  const own = ownSlots(session);
  if (own?.length === 0) return session.answer(integer(0));
  const code = own === undefined ? operation.count : operation.countSlots;
  session.query(encodeCommand(code, 0, ...rangeArguments(own ?? [])));
};

const clear: Run = (request, session) => {
  const isKnown = request.count === 1 || ['sync', 'async'].includes(keyword(request, 1));
  if (request.count > 2 || !isKnown) return session.answer(syntaxError);
  const own = ownSlots(session);
  if (own?.length === 0) return session.answer(ok);
  const code = own === undefined ? operation.clear : operation.clearSlots;
  session.execute(encodeCommand(code, 0, ...rangeArguments(own ?? [])));
};

/**
 * A cluster-aware client queries every process and merges the results, so each process covers only
 * the slots that it leads. Undefined means all slots.
 */
function ownSlots({ client, front }: Session): readonly Shards[] | undefined {
  return client.knowsSlots ? front.port.slots?.own() : undefined;
}

export const keyspaceCommands: readonly Command[] = [
  command('scan', -2, 'readonly', noKeys, 'Iterates over the keys with a cursor.', scan),
  command('keys', 2, 'readonly', noKeys, 'Returns all keys that match a pattern.', keys),
  command('randomkey', 1, 'readonly', noKeys, 'Returns a random key.', randomKey),
  command('dbsize', 1, 'readonly fast', noKeys, 'Returns the number of keys.', count),
  command('flushall', -1, 'write', noKeys, 'Removes all keys.', clear),
  command('flushdb', -1, 'write', noKeys, 'Removes all keys.', clear),
];
