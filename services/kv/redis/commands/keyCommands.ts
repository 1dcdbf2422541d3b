/** Commands on keys, independent of their values. */

import { databaseOutOfRange, notAnInteger, syntaxError } from '../../protocol/errors.js';
import { latin1, latin1Bytes } from '../../protocol/latin1.js';
import { errorReply, ok, type Reply, replyType } from '../../protocol/reply.js';
import {
  argument,
  argumentText,
  integerArgument,
  keyword,
  type Request,
} from '../../protocol/request.js';
import {
  commandFromRequest,
  copyFlag,
  encodeCommand,
  expireFlag,
  expiryFlag,
  operation,
  renameFlag,
} from '../../store/kvCommand.js';
import {
  allArgumentsKeys,
  type CommandHandler,
  command,
  oneKey,
  type RedisCommand,
  twoKeys,
} from './command.js';
import { parseExpiry } from './expiryArgument.js';

const remove: CommandHandler = (request, session) =>
  session.execute(commandFromRequest(operation.remove, 0, request));

const exists: CommandHandler = (request, session) =>
  session.query(commandFromRequest(operation.exists, 0, request));

const type: CommandHandler = (request, session) =>
  session.query(commandFromRequest(operation.type, 0, request));

const persist: CommandHandler = (request, session) =>
  session.execute(commandFromRequest(operation.persist, 0, request));

/** Creates the handler of EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT. */
const expireHandler =
  (name: string, unitMs: 1 | 1000, isRelative: boolean): CommandHandler =>
  (request, session) => {
    const conditions = parseExpireConditions(request);
    if ('error' in conditions) return session.reply(conditions.error);
    const originMs = isRelative ? session.frontEnd.port.wallMs() : 0;
    const parsed = parseExpiry(request, 2, { unitMs, originMs, mayBePast: true, command: name });
    if ('error' in parsed) return session.reply(parsed.error);
    const flags = conditions.flags | (isRelative ? expireFlag.relative : 0);
    const key = argument(request, 1);
    session.execute(encodeCommand(operation.expire, flags, key, parsed.digits));
  };

const conditionFlags: Readonly<Record<string, number>> = {
  nx: expireFlag.ifNoExpiry,
  xx: expireFlag.ifHasExpiry,
  gt: expireFlag.ifLater,
  lt: expireFlag.ifEarlier,
};

function parseExpireConditions(request: Request): { flags: number } | { error: Reply } {
  let flags = 0;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (!Object.hasOwn(conditionFlags, word)) {
      return { error: errorReply(`ERR Unsupported option ${argumentText(request, index)}`) };
    }
    flags |= conditionFlags[word]!;
  }
  const { ifNoExpiry: ifNone, ifLater, ifEarlier } = expireFlag;
  if ((flags & ifNone) !== 0 && flags !== ifNone) {
    const message = 'NX and XX, GT or LT options at the same time are not compatible';
    return { error: errorReply(`ERR ${message}`) };
  }
  if ((flags & ifLater) !== 0 && (flags & ifEarlier) !== 0) {
    const message = 'GT and LT options at the same time are not compatible';
    return { error: errorReply(`ERR ${message}`) };
  }
  return { flags };
}

/** Handles TTL, PTTL, EXPIRETIME and PEXPIRETIME. The query includes this server's current time. */
const ttlHandler =
  (flags: number): CommandHandler =>
  (request, session) => {
    const wallMs = latin1Bytes(String(Math.floor(session.frontEnd.port.wallMs())));
    session.query(encodeCommand(operation.expiry, flags, argument(request, 1), wallMs));
  };

const hasSameKeys = (request: Request) =>
  latin1(argument(request, 1)) === latin1(argument(request, 2));

const renameIfAbsent: CommandHandler = (request, session) =>
  session.execute(commandFromRequest(operation.rename, renameFlag.ifAbsent, request));

/**
 * Handles RENAME. Renaming a key to itself is run as RENAMENX. That leaves the key's version
 * unchanged, so WATCH sees no change.
 */
const rename: CommandHandler = (request, session) => {
  if (!hasSameKeys(request))
    return session.execute(commandFromRequest(operation.rename, 0, request));
  session.execute(commandFromRequest(operation.rename, renameFlag.ifAbsent, request), {
    transformReply: (reply) => (reply[0] === replyType.integer ? ok : reply),
  });
};

/** COPY source destination [DB 0] [REPLACE]. */
const copy: CommandHandler = (request, session) => {
  let flags = 0;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (word === 'replace') {
      flags = copyFlag.replace;
    } else if (word === 'db' && index + 1 < request.count) {
      const database = integerArgument(request, ++index);
      if (database === undefined) return session.reply(notAnInteger);
      if (database !== 0) return session.reply(databaseOutOfRange);
    } else {
      return session.reply(syntaxError);
    }
  }
  if (hasSameKeys(request)) {
    return session.reply(errorReply('ERR source and destination objects are the same'));
  }
  session.execute(commandFromRequest(operation.copy, flags, request, 1, 3));
};

const { seconds, absolute } = expiryFlag;
const conditionsHint = 'NX, XX, GT and LT add conditions.';

export const keyCommands: readonly RedisCommand[] = [
  command('del', -2, 'write', allArgumentsKeys, 'Removes keys.', remove),
  command('unlink', -2, 'write fast', allArgumentsKeys, 'Removes keys.', remove),
  command('exists', -2, 'readonly fast', allArgumentsKeys, 'Counts the keys that exist.', exists),
  command('touch', -2, 'readonly fast', allArgumentsKeys, 'Counts the keys that exist.', exists),
  command('type', 2, 'readonly fast', oneKey, 'Returns the type of a key.', type),
  command(
    'expire',
    -3,
    'write fast',
    oneKey,
    `Sets a time to live in seconds; ${conditionsHint}`,
    expireHandler('expire', 1000, true),
  ),
  command(
    'pexpire',
    -3,
    'write fast',
    oneKey,
    `Sets a time to live in ms; ${conditionsHint}`,
    expireHandler('pexpire', 1, true),
  ),
  command(
    'expireat',
    -3,
    'write fast',
    oneKey,
    `Sets the expiry as a Unix time in seconds; ${conditionsHint}`,
    expireHandler('expireat', 1000, false),
  ),
  command(
    'pexpireat',
    -3,
    'write fast',
    oneKey,
    `Sets the expiry as a Unix time in ms; ${conditionsHint}`,
    expireHandler('pexpireat', 1, false),
  ),
  command('persist', 2, 'write fast', oneKey, 'Removes the expiry of a key.', persist),
  command('ttl', 2, 'readonly fast', oneKey, 'Seconds until a key expires.', ttlHandler(seconds)),
  command('pttl', 2, 'readonly fast', oneKey, 'Ms until a key expires.', ttlHandler(0)),
  command(
    'expiretime',
    2,
    'readonly fast',
    oneKey,
    'When a key expires, in seconds since 1970.',
    ttlHandler(seconds | absolute),
  ),
  command(
    'pexpiretime',
    2,
    'readonly fast',
    oneKey,
    'When a key expires, in ms since 1970.',
    ttlHandler(absolute),
  ),
  command('rename', 3, 'write', twoKeys, 'Renames a key.', rename),
  command(
    'renamenx',
    3,
    'write fast',
    twoKeys,
    'Renames a key unless the new name exists.',
    renameIfAbsent,
  ),
  command('copy', -3, 'write denyoom', twoKeys, 'Copies a value to another key.', copy),
];
