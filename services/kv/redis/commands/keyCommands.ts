/** Commands on keys, independent of their values. */

import {
  commandFromRequest,
  copyFlag,
  encodeCommand,
  expireFlag,
  expiryFlag,
  operation,
  renameFlag,
} from '../../store/kvCommand.js';
import { latin1, latin1Bytes } from '../../store/latin1.js';
import { databaseOutOfRange, notAnInteger, syntaxError } from '../errors.js';
import { failure, type Reply } from '../reply.js';
import { argument, argumentText, integerArgument, keyword, type Request } from '../request.js';
import { allKeys, type Command, command, oneKey, type Run, twoKeys } from './command.js';
import { expiryDigits } from './expiryArgument.js';

const remove: Run = (request, session) =>
  session.execute(commandFromRequest(operation.remove, 0, request));

const exists: Run = (request, session) =>
  session.query(commandFromRequest(operation.exists, 0, request));

const type: Run = (request, session) =>
  session.query(commandFromRequest(operation.type, 0, request));

const persist: Run = (request, session) =>
  session.execute(commandFromRequest(operation.persist, 0, request));

/** EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT. */
const expires =
  (name: string, unitMs: 1 | 1000, isRelative: boolean): Run =>
  (request, session) => {
    const conditions = expireConditions(request);
    if ('error' in conditions) return session.answer(conditions.error);
    const originMs = isRelative ? session.front.port.wallMs() : 0;
    const read = expiryDigits(request, 2, { unitMs, originMs, mayBePast: true, command: name });
    if ('error' in read) return session.answer(read.error);
    const flags = conditions.flags | (isRelative ? expireFlag.relative : 0);
    const key = argument(request, 1);
    session.execute(encodeCommand(operation.expire, flags, key, read.digits));
  };

const conditionFlags: Readonly<Record<string, number>> = {
  nx: expireFlag.ifNoExpiry,
  xx: expireFlag.ifHasExpiry,
  gt: expireFlag.ifLater,
  lt: expireFlag.ifEarlier,
};

function expireConditions(request: Request): { flags: number } | { error: Reply } {
  let flags = 0;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (!Object.hasOwn(conditionFlags, word)) {
      return { error: failure(`ERR Unsupported option ${argumentText(request, index)}`) };
    }
    flags |= conditionFlags[word]!;
  }
  const { ifNoExpiry: ifNone, ifLater, ifEarlier } = expireFlag;
  if ((flags & ifNone) !== 0 && flags !== ifNone) {
    const what = 'NX and XX, GT or LT options at the same time are not compatible';
    return { error: failure(`ERR ${what}`) };
  }
  if ((flags & ifLater) !== 0 && (flags & ifEarlier) !== 0) {
    const what = 'GT and LT options at the same time are not compatible';
    return { error: failure(`ERR ${what}`) };
  }
  return { flags };
}

/** TTL, PTTL, EXPIRETIME and PEXPIRETIME. The query carries this server's wall clock. */
const expiry =
  (flags: number): Run =>
  (request, session) => {
    const wallMs = latin1Bytes(String(Math.floor(session.front.port.wallMs())));
    session.query(encodeCommand(operation.expiry, flags, argument(request, 1), wallMs));
  };

const rename =
  (flags: number): Run =>
  (request, session) =>
    session.execute(commandFromRequest(operation.rename, flags, request));

/** COPY source destination [DB 0] [REPLACE]. */
const copy: Run = (request, session) => {
  let flags = 0;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (word === 'replace') {
      flags = copyFlag.replace;
    } else if (word === 'db' && index + 1 < request.count) {
      const database = integerArgument(request, ++index);
      if (database === undefined) return session.answer(notAnInteger);
      if (database !== 0) return session.answer(databaseOutOfRange);
    } else {
      return session.answer(syntaxError);
    }
  }
  if (latin1(argument(request, 1)) === latin1(argument(request, 2))) {
    return session.answer(failure('ERR source and destination objects are the same'));
  }
  session.execute(commandFromRequest(operation.copy, flags, request, 1, 3));
};

const { seconds, absolute } = expiryFlag;
const whenHint = 'NX, XX, GT and LT add conditions.';

export const keyCommands: readonly Command[] = [
  command('del', -2, 'write', allKeys, 'Removes keys.', remove),
  command('unlink', -2, 'write fast', allKeys, 'Removes keys.', remove),
  command('exists', -2, 'readonly fast', allKeys, 'Counts the keys that exist.', exists),
  command('touch', -2, 'readonly fast', allKeys, 'Counts the keys that exist.', exists),
  command('type', 2, 'readonly fast', oneKey, 'Returns the type of a key.', type),
  command(
    'expire',
    -3,
    'write fast',
    oneKey,
    `Sets a time to live in seconds; ${whenHint}`,
    expires('expire', 1000, true),
  ),
  command(
    'pexpire',
    -3,
    'write fast',
    oneKey,
    `Sets a time to live in ms; ${whenHint}`,
    expires('pexpire', 1, true),
  ),
  command(
    'expireat',
    -3,
    'write fast',
    oneKey,
    `Sets the expiry as a Unix time in seconds; ${whenHint}`,
    expires('expireat', 1000, false),
  ),
  command(
    'pexpireat',
    -3,
    'write fast',
    oneKey,
    `Sets the expiry as a Unix time in ms; ${whenHint}`,
    expires('pexpireat', 1, false),
  ),
  command('persist', 2, 'write fast', oneKey, 'Removes the expiry of a key.', persist),
  command('ttl', 2, 'readonly fast', oneKey, 'Seconds until a key expires.', expiry(seconds)),
  command('pttl', 2, 'readonly fast', oneKey, 'Ms until a key expires.', expiry(0)),
  command(
    'expiretime',
    2,
    'readonly fast',
    oneKey,
    'When a key expires, in seconds since 1970.',
    expiry(seconds | absolute),
  ),
  command(
    'pexpiretime',
    2,
    'readonly fast',
    oneKey,
    'When a key expires, in ms since 1970.',
    expiry(absolute),
  ),
  command('rename', 3, 'write', twoKeys, 'Renames a key.', rename(0)),
  command(
    'renamenx',
    3,
    'write fast',
    twoKeys,
    'Renames a key unless the new name exists.',
    rename(renameFlag.ifAbsent),
  ),
  command('copy', -3, 'write denyoom', twoKeys, 'Copies a value to another key.', copy),
];
