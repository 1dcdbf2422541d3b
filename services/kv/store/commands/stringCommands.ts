/** Commands on strings, and the parsing of the options of SET and GETEX. */

import {
  commandFromRequest,
  encodeCommand,
} from '../../../platform/redis/protocol/commandEncoding.js';
import {
  type Encoded,
  type Encoder,
  encodedCommandsOf,
} from '../../../platform/redis/protocol/encodedCommand.js';
import {
  notAFloat,
  notAnInteger,
  syntaxError,
  wouldBeInfinite,
  wrongArity,
} from '../../../platform/redis/protocol/errors.js';
import { integerMin } from '../../../platform/redis/protocol/integer.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { errorReply, type Reply, replyType } from '../../../platform/redis/protocol/reply.js';
import {
  argument,
  argumentText,
  integerArgument,
  keyword,
  type Request,
} from '../../../platform/redis/protocol/request.js';
import { operation, setFlag } from '../kvCommand.js';
import { infinityPattern } from './collections/parsing.js';
import {
  allArgumentsKeys,
  keysAndValues,
  oneKey,
  passThroughEncoder,
  type StoreCommand,
} from './command.js';
import { parseDecimal, roundedIncrement } from './decimal.js';
import { type ExpiryRules, expirySyntax, parseExpiry } from './expiryArgument.js';

/** The options of SET that take no argument, each with its flag and the flags it conflicts with. */
const setOptions: Readonly<Record<string, { flag: number; conflicts: number }>> = {
  nx: { flag: setFlag.ifAbsent, conflicts: setFlag.ifPresent },
  xx: { flag: setFlag.ifPresent, conflicts: setFlag.ifAbsent },
  get: { flag: setFlag.returnOld, conflicts: 0 },
  keepttl: { flag: setFlag.keepExpiry, conflicts: setFlag.expiresAt | setFlag.expiresIn },
};

const expiryOptions: Readonly<Record<string, { flag: number; unitMs: 1 | 1000 }>> = {
  ex: { flag: setFlag.expiresIn, unitMs: 1000 },
  px: { flag: setFlag.expiresIn, unitMs: 1 },
  exat: { flag: setFlag.expiresAt, unitMs: 1000 },
  pxat: { flag: setFlag.expiresAt, unitMs: 1 },
};

/** Returns the store command for a SET with options, or an error reply. */
function encodeSetWithOptions(request: Request, wallMs: number): Encoded {
  let flags = 0;
  let expiry: { option: string; index: number } | undefined;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (Object.hasOwn(expiryOptions, word)) {
      // The same expiry option may be repeated, and its last value wins. Two different expiry
      // options are a syntax error.
      const isConflict = expiry !== undefined && expiry.option !== word;
      if (isConflict || (flags & setFlag.keepExpiry) !== 0 || index + 1 >= request.count) {
        return { reply: syntaxError };
      }
      flags |= expiryOptions[word]!.flag;
      expiry = { option: word, index: ++index };
    } else if (Object.hasOwn(setOptions, word) && (flags & setOptions[word]!.conflicts) === 0) {
      flags |= setOptions[word]!.flag;
    } else {
      return { reply: syntaxError };
    }
  }
  if (expiry === undefined) return commandFromRequest(operation.set, flags, request, 1, 3);
  const parsed = parseExpiryOption(request, expiry, 'set', wallMs);
  if ('reply' in parsed) return parsed;
  const [key, value] = [argument(request, 1), argument(request, 2)];
  return encodeCommand(operation.set, flags, key, value, parsed.digits);
}

/** Returns the store command for a GETEX with an option, or an error reply. */
function encodeGetEx(request: Request, wallMs: number): Encoded {
  const key = argument(request, 1);
  const option = keyword(request, 2);
  if (option === 'persist' && request.count === 3) {
    return encodeCommand(operation.getAndExpire, 0, key);
  }
  if (!Object.hasOwn(expiryOptions, option) || request.count !== 4) return { reply: syntaxError };
  const parsed = parseExpiryOption(request, { option, index: 3 }, 'getex', wallMs);
  if ('reply' in parsed)
    return encodeAsGet(key, (value) => (value[0] === replyType.nil ? value : parsed.reply));
  const { flag } = expiryOptions[option]!;
  return encodeCommand(operation.getAndExpire, flag, key, parsed.digits);
}

function parseExpiryOption(
  request: Request,
  { option, index }: { readonly option: string; readonly index: number },
  command: string,
  wallMs: number,
): ReturnType<typeof parseExpiry> {
  const { flag, unitMs } = expiryOptions[option]!;
  const originMs = flag === setFlag.expiresIn ? wallMs : 0;
  const rules: ExpiryRules = { unitMs, originMs, mayBePast: false, command };
  return parseExpiry(request, index, rules);
}

const set: Encoder = (request, caller) => {
  if (request.count === 3) return commandFromRequest(operation.set, 0, request);
  return encodeSetWithOptions(request, caller.nowMs());
};

/** Creates the encoder of SETEX or PSETEX, whose expiry argument precedes the value. */
const setExEncoder =
  (name: string, unitMs: 1 | 1000): Encoder =>
  (request, caller) => {
    const originMs = caller.nowMs();
    const parsed = parseExpiry(request, 2, { unitMs, originMs, mayBePast: false, command: name });
    if ('reply' in parsed) return parsed;
    const [key, value] = [argument(request, 1), argument(request, 3)];
    return encodeCommand(operation.set, setFlag.expiresIn, key, value, parsed.digits);
  };

const msetEncoder =
  (name: string, opcode: number): Encoder =>
  (request) => {
    if (request.count % 2 === 0) return { reply: wrongArity(name) };
    return commandFromRequest(opcode, 0, request);
  };

/** Encodes GETEX. Without an option, it is a plain read. */
const getExEncoder: Encoder = (request, caller) => {
  if (request.count === 2) return commandFromRequest(operation.get, 0, request);
  return encodeGetEx(request, caller.nowMs());
};

const getRange: Encoder = (request) => {
  const areBoundsIntegers = [2, 3].every((index) => integerArgument(request, index) !== undefined);
  if (areBoundsIntegers) return commandFromRequest(operation.getRange, 0, request);
  return { reply: notAnInteger };
};

const setRange: Encoder = (request) => {
  const offset = integerArgument(request, 2);
  if (offset === undefined) return { reply: notAnInteger };
  return commandFromRequest(operation.setRange, 0, request);
};

/** Creates the encoder of INCR or DECR. */
const incrementByOne =
  (amount: '1' | '-1'): Encoder =>
  (request) =>
    increment(request, amount);

const incrementBy: Encoder = (request) => {
  const amount = integerArgument(request, 2);
  if (amount === undefined) return { reply: notAnInteger };
  return increment(request, String(amount));
};

const decrementBy: Encoder = (request) => {
  const amount = integerArgument(request, 2);
  if (amount === undefined) return { reply: notAnInteger };
  if (amount === integerMin) return { reply: errorReply('ERR decrement would overflow') };
  return increment(request, String(-amount));
};

function increment(request: Request, amount: string): Encoded {
  const key = argument(request, 1);
  return encodeCommand(operation.increment, 0, key, latin1Bytes(amount));
}

/** Encodes INCRBYFLOAT. Handles infinity and rounds the increment, since the store does neither. */
const incrementByDecimal: Encoder = (request) => {
  const key = argument(request, 1);
  const amount = parseDecimal(argument(request, 2));
  if (amount === undefined && infinityPattern.test(argumentText(request, 2))) {
    return encodeAsGet(key, (value) => {
      const isNumber = value[0] === replyType.nil || parseDecimal(value, 1) !== undefined;
      return isNumber ? wouldBeInfinite : notAFloat;
    });
  }
  const rounded = amount && roundedIncrement(amount);
  if (rounded === undefined || rounded.places === amount?.places)
    return commandFromRequest(operation.incrementDecimal, 0, request);
  const text = latin1Bytes(`${rounded.digits}e-${rounded.places}`);
  return encodeCommand(operation.incrementDecimal, 0, key, text);
};

/** Encodes a command that is certain to fail as a GET. `replyFor` picks the error for the value. */
function encodeAsGet(key: Uint8Array, replyFor: (value: Reply) => Reply): Encoded {
  return {
    command: encodeCommand(operation.get, 0, key),
    transformReply: (reply) =>
      reply[0] === replyType.bulk || reply[0] === replyType.nil ? replyFor(reply) : reply,
  };
}

const setNxFlags = setFlag.ifAbsent | setFlag.integerReply;

const define = encodedCommandsOf('string', oneKey);

export const stringCommands: readonly StoreCommand[] = [
  define({
    name: 'set',
    arity: -3,
    flags: 'write denyoom',
    syntax: `key value [NX|XX] [GET] [${expirySyntax}|KEEPTTL]`,
    summary: 'Sets a key to a string.',
    encode: set,
  }),
  define({
    name: 'get',
    arity: 2,
    flags: 'readonly fast',
    syntax: 'key',
    summary: 'Returns the value of a key.',
    encode: passThroughEncoder(operation.get),
  }),
  define({
    name: 'append',
    arity: 3,
    flags: 'write denyoom fast',
    syntax: 'key value',
    summary: 'Appends to a string.',
    encode: passThroughEncoder(operation.append),
  }),
  define({
    name: 'strlen',
    arity: 2,
    flags: 'readonly fast',
    syntax: 'key',
    summary: 'Returns the length of a string.',
    encode: passThroughEncoder(operation.length),
  }),
  define({
    name: 'mget',
    arity: -2,
    flags: 'readonly fast',
    keys: allArgumentsKeys,
    syntax: 'key...',
    summary: 'Returns several values.',
    encode: passThroughEncoder(operation.getAll),
  }),
  define({
    name: 'mset',
    arity: -3,
    flags: 'write denyoom',
    keys: keysAndValues,
    syntax: '{key value}...',
    summary: 'Sets several keys at once.',
    encode: msetEncoder('mset', operation.setAll),
  }),
  define({
    name: 'msetnx',
    arity: -3,
    flags: 'write denyoom',
    keys: keysAndValues,
    syntax: '{key value}...',
    summary: 'Sets several keys at once, if none of them exists.',
    encode: msetEncoder('msetnx', operation.setAllIfAbsent),
  }),
  define({
    name: 'getex',
    arity: -2,
    flags: 'write fast',
    syntax: `key [${expirySyntax}|PERSIST]`,
    summary: 'Returns the value of a key, and sets or removes its expiry.',
    encode: getExEncoder,
  }),
  define({
    name: 'getrange',
    arity: 4,
    flags: 'readonly',
    syntax: 'key start end',
    summary: 'A part of a string.',
    encode: getRange,
  }),
  define({
    name: 'substr',
    arity: 4,
    flags: 'readonly',
    syntax: 'key start end',
    summary: 'A part of a string, as GETRANGE.',
    encode: getRange,
  }),
  define({
    name: 'setrange',
    arity: 4,
    flags: 'write denyoom',
    syntax: 'key offset value',
    summary: 'Overwrites a part of a string, from an offset on.',
    encode: setRange,
  }),
  define({
    name: 'setnx',
    arity: 3,
    flags: 'write denyoom fast',
    syntax: 'key value',
    summary: 'Sets a key that does not exist.',
    encode: passThroughEncoder(operation.set, setNxFlags),
  }),
  define({
    name: 'setex',
    arity: 4,
    flags: 'write denyoom',
    syntax: 'key seconds value',
    summary: 'Sets a key with a time to live in seconds.',
    encode: setExEncoder('setex', 1000),
  }),
  define({
    name: 'psetex',
    arity: 4,
    flags: 'write denyoom',
    syntax: 'key milliseconds value',
    summary: 'Sets a key with a time to live in ms.',
    encode: setExEncoder('psetex', 1),
  }),
  define({
    name: 'getset',
    arity: 3,
    flags: 'write denyoom fast',
    syntax: 'key value',
    summary: 'Sets a key and returns its old value.',
    encode: passThroughEncoder(operation.set, setFlag.returnOld),
  }),
  define({
    name: 'getdel',
    arity: 2,
    flags: 'write fast',
    syntax: 'key',
    summary: 'Returns a value and deletes its key.',
    encode: passThroughEncoder(operation.getAndRemove),
  }),
  define({
    name: 'incr',
    arity: 2,
    flags: 'write denyoom fast',
    syntax: 'key',
    summary: 'Adds one.',
    encode: incrementByOne('1'),
  }),
  define({
    name: 'decr',
    arity: 2,
    flags: 'write denyoom fast',
    syntax: 'key',
    summary: 'Subtracts one.',
    encode: incrementByOne('-1'),
  }),
  define({
    name: 'incrby',
    arity: 3,
    flags: 'write denyoom fast',
    syntax: 'key increment',
    summary: 'Adds a number.',
    encode: incrementBy,
  }),
  define({
    name: 'incrbyfloat',
    arity: 3,
    flags: 'write denyoom fast',
    syntax: 'key amount',
    summary: 'Adds a decimal number, exactly.',
    encode: incrementByDecimal,
  }),
  define({
    name: 'decrby',
    arity: 3,
    flags: 'write denyoom fast',
    syntax: 'key decrement',
    summary: 'Subtracts a number.',
    encode: decrementBy,
  }),
];
