/** The commands that work on keys of any type, such as EXPIRE, TTL and RENAME. */

import {
  commandFromRequest,
  encodeCommand,
} from '../../../platform/redis/protocol/commandEncoding.js';
import {
  type Encoder,
  encodedCommandsOf,
} from '../../../platform/redis/protocol/encodedCommand.js';
import {
  databaseOutOfRange,
  notAnInteger,
  syntaxError,
} from '../../../platform/redis/protocol/errors.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { errorReply, ok, type Reply, replyType } from '../../../platform/redis/protocol/reply.js';
import {
  argument,
  integerArgument,
  keyword,
  type Request,
} from '../../../platform/redis/protocol/request.js';
import { copyFlag, expireFlag, expiryFlag, operation, renameFlag } from '../kvCommand.js';
import {
  allArgumentsKeys,
  oneKey,
  passThroughEncoder,
  type StoreCommand,
  twoKeys,
} from './command.js';
import { parseExpiry } from './expiryArgument.js';

/** Creates the encoder of EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT. */
const expireEncoder =
  (name: string, unitMs: 1 | 1000, isRelative: boolean): Encoder =>
  (request, caller) => {
    const conditions = parseExpireConditions(request);
    if ('reply' in conditions) return conditions;
    const originMs = isRelative ? caller.nowMs() : 0;
    const parsed = parseExpiry(request, 2, { unitMs, originMs, mayBePast: true, command: name });
    if ('reply' in parsed) return parsed;
    const flags = conditions.flags | (isRelative ? expireFlag.relative : 0);
    const key = argument(request, 1);
    return encodeCommand(operation.expire, flags, key, parsed.digits);
  };

const conditionFlags: Readonly<Record<string, number>> = {
  nx: expireFlag.ifNoExpiry,
  xx: expireFlag.ifHasExpiry,
  gt: expireFlag.ifLater,
  lt: expireFlag.ifEarlier,
};

function parseExpireConditions(request: Request): { flags: number } | { reply: Reply } {
  let flags = 0;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (!Object.hasOwn(conditionFlags, word)) {
      // The error message quotes the option byte for byte, and the bytes may not be valid UTF-8.
      const option = latin1(argument(request, index)).replaceAll(/[\r\n]/gu, ' ');
      return { reply: latin1Bytes(`-ERR Unsupported option ${option}`) };
    }
    flags |= conditionFlags[word]!;
  }
  const { ifNoExpiry: ifNone, ifLater, ifEarlier } = expireFlag;
  if ((flags & ifNone) !== 0 && flags !== ifNone) {
    const message = 'NX and XX, GT or LT options at the same time are not compatible';
    return { reply: errorReply(`ERR ${message}`) };
  }
  if ((flags & ifLater) !== 0 && (flags & ifEarlier) !== 0) {
    const message = 'GT and LT options at the same time are not compatible';
    return { reply: errorReply(`ERR ${message}`) };
  }
  return { flags };
}

/** Encodes TTL, PTTL, EXPIRETIME and PEXPIRETIME. The query includes the caller's time. */
const ttlEncoder =
  (flags: number): Encoder =>
  (request, caller) => {
    const wallMs = latin1Bytes(String(Math.floor(caller.nowMs())));
    return encodeCommand(operation.expiry, flags, argument(request, 1), wallMs);
  };

const hasSameKeys = (request: Request) =>
  latin1(argument(request, 1)) === latin1(argument(request, 2));

/**
 * Encodes RENAME. Renaming a key to itself is run as RENAMENX. That leaves the key's version
 * unchanged, so WATCH sees no change.
 */
const rename: Encoder = (request) => {
  if (!hasSameKeys(request)) return commandFromRequest(operation.rename, 0, request);
  return {
    command: commandFromRequest(operation.rename, renameFlag.ifAbsent, request),
    transformReply: (reply) => (reply[0] === replyType.integer ? ok : reply),
  };
};

/** COPY source destination [DB 0] [REPLACE]. */
const copy: Encoder = (request) => {
  let flags = 0;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (word === 'replace') {
      flags = copyFlag.replace;
    } else if (word === 'db' && index + 1 < request.count) {
      const database = integerArgument(request, ++index);
      if (database === undefined) return { reply: notAnInteger };
      if (database !== 0) return { reply: databaseOutOfRange };
    } else {
      return { reply: syntaxError };
    }
  }
  if (hasSameKeys(request)) {
    return { reply: errorReply('ERR source and destination objects are the same') };
  }
  return commandFromRequest(operation.copy, flags, request, 1, 3);
};

const { seconds, absolute } = expiryFlag;
const expiryConditions = '[NX|XX|GT|LT]';
const conditionsHint = 'NX, XX, GT and LT add conditions.';

const define = encodedCommandsOf('generic', oneKey);

export const keyCommands: readonly StoreCommand[] = [
  define({
    name: 'del',
    arity: -2,
    flags: 'write',
    keys: allArgumentsKeys,
    syntax: 'key...',
    summary: 'Removes keys.',
    encode: passThroughEncoder(operation.remove),
  }),
  define({
    name: 'unlink',
    arity: -2,
    flags: 'write fast',
    keys: allArgumentsKeys,
    syntax: 'key...',
    summary: 'Removes keys.',
    encode: passThroughEncoder(operation.remove),
  }),
  define({
    name: 'exists',
    arity: -2,
    flags: 'readonly fast',
    keys: allArgumentsKeys,
    syntax: 'key...',
    summary: 'Counts the keys that exist.',
    encode: passThroughEncoder(operation.exists),
  }),
  define({
    name: 'touch',
    arity: -2,
    flags: 'readonly fast',
    keys: allArgumentsKeys,
    syntax: 'key...',
    summary: 'Counts the keys that exist.',
    encode: passThroughEncoder(operation.exists),
  }),
  define({
    name: 'type',
    arity: 2,
    flags: 'readonly fast',
    syntax: 'key',
    summary: 'Returns the type of a key.',
    encode: passThroughEncoder(operation.type),
  }),
  define({
    name: 'expire',
    arity: -3,
    flags: 'write fast',
    syntax: `key seconds ${expiryConditions}`,
    summary: `Sets a time to live in seconds; ${conditionsHint}`,
    encode: expireEncoder('expire', 1000, true),
  }),
  define({
    name: 'pexpire',
    arity: -3,
    flags: 'write fast',
    syntax: `key milliseconds ${expiryConditions}`,
    summary: `Sets a time to live in ms; ${conditionsHint}`,
    encode: expireEncoder('pexpire', 1, true),
  }),
  define({
    name: 'expireat',
    arity: -3,
    flags: 'write fast',
    syntax: `key unix-time-seconds ${expiryConditions}`,
    summary: `Sets the expiry as a Unix time in seconds; ${conditionsHint}`,
    encode: expireEncoder('expireat', 1000, false),
  }),
  define({
    name: 'pexpireat',
    arity: -3,
    flags: 'write fast',
    syntax: `key unix-time-milliseconds ${expiryConditions}`,
    summary: `Sets the expiry as a Unix time in ms; ${conditionsHint}`,
    encode: expireEncoder('pexpireat', 1, false),
  }),
  define({
    name: 'persist',
    arity: 2,
    flags: 'write fast',
    syntax: 'key',
    summary: 'Removes the expiry of a key.',
    encode: passThroughEncoder(operation.persist),
  }),
  define({
    name: 'ttl',
    arity: 2,
    flags: 'readonly fast',
    syntax: 'key',
    summary: 'Seconds until a key expires.',
    encode: ttlEncoder(seconds),
  }),
  define({
    name: 'pttl',
    arity: 2,
    flags: 'readonly fast',
    syntax: 'key',
    summary: 'Ms until a key expires.',
    encode: ttlEncoder(0),
  }),
  define({
    name: 'expiretime',
    arity: 2,
    flags: 'readonly fast',
    syntax: 'key',
    summary: 'When a key expires, in seconds since 1970.',
    encode: ttlEncoder(seconds | absolute),
  }),
  define({
    name: 'pexpiretime',
    arity: 2,
    flags: 'readonly fast',
    syntax: 'key',
    summary: 'When a key expires, in ms since 1970.',
    encode: ttlEncoder(absolute),
  }),
  define({
    name: 'rename',
    arity: 3,
    flags: 'write',
    keys: twoKeys,
    syntax: 'key newkey',
    summary: 'Renames a key.',
    encode: rename,
  }),
  define({
    name: 'renamenx',
    arity: 3,
    flags: 'write fast',
    keys: twoKeys,
    syntax: 'key newkey',
    summary: 'Renames a key unless the new name exists.',
    encode: passThroughEncoder(operation.rename, renameFlag.ifAbsent),
  }),
  define({
    name: 'copy',
    arity: -3,
    flags: 'write denyoom',
    keys: twoKeys,
    syntax: 'source destination [DB destination-db] [REPLACE]',
    summary: 'Copies a value to another key.',
    encode: copy,
  }),
];
