/** Commands on strings, and the parsing of the options of SET and GETEX. */
import { notAnInteger, syntaxError, wrongArity } from '../../protocol/errors.js';
import { integerMin } from '../../protocol/integer.js';
import { latin1Bytes } from '../../protocol/latin1.js';
import { errorReply, type Reply } from '../../protocol/reply.js';
import { argument, integerArgument, keyword, type Request } from '../../protocol/request.js';
import { commandFromRequest, encodeCommand, operation, setFlag } from '../../store/kvCommand.js';
import type { RedisSession } from '../session.js';
import {
  allArgumentsKeys,
  type CommandHandler,
  command,
  keysAndValues,
  oneKey,
  type RedisCommand,
} from './command.js';
import { type ExpiryRules, parseExpiry } from './expiryArgument.js';

/**
 * Maps each option of SET that takes no argument to its flag, and to the flags that conflict with
 * it.
 */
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
function encodeSetWithOptions(
  request: Request,
  wallMs: number,
): { command: Uint8Array } | { error: Reply } {
  let flags = 0;
  let expiry: { option: string; index: number } | undefined;
  for (let index = 3; index < request.count; index++) {
    const word = keyword(request, index);
    if (Object.hasOwn(expiryOptions, word)) {
      // The same expiry option may be repeated, and its last value wins. Two different expiry
      // options are a syntax error.
      const isConflict = expiry !== undefined && expiry.option !== word;
      if (isConflict || (flags & setFlag.keepExpiry) !== 0 || index + 1 >= request.count) {
        return { error: syntaxError };
      }
      flags |= expiryOptions[word]!.flag;
      expiry = { option: word, index: ++index };
    } else if (Object.hasOwn(setOptions, word) && (flags & setOptions[word]!.conflicts) === 0) {
      flags |= setOptions[word]!.flag;
    } else {
      return { error: syntaxError };
    }
  }
  if (expiry === undefined)
    return { command: commandFromRequest(operation.set, flags, request, 1, 3) };
  const parsed = parseExpiryOption(request, expiry, 'set', wallMs);
  if ('error' in parsed) return parsed;
  const [key, value] = [argument(request, 1), argument(request, 2)];
  return { command: encodeCommand(operation.set, flags, key, value, parsed.digits) };
}

/** Returns the store command for a GETEX with an option, or an error reply. */
function encodeGetEx(request: Request, wallMs: number): { command: Uint8Array } | { error: Reply } {
  const key = argument(request, 1);
  const option = keyword(request, 2);
  if (option === 'persist' && request.count === 3) {
    return { command: encodeCommand(operation.getAndExpire, 0, key) };
  }
  if (!Object.hasOwn(expiryOptions, option) || request.count !== 4) return { error: syntaxError };
  const parsed = parseExpiryOption(request, { option, index: 3 }, 'getex', wallMs);
  if ('error' in parsed) return parsed;
  const { flag } = expiryOptions[option]!;
  return { command: encodeCommand(operation.getAndExpire, flag, key, parsed.digits) };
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

/** A handler for a write whose arguments go into the log unchanged. */
const writeHandler =
  (opcode: number, flags = 0): CommandHandler =>
  (request, session) =>
    session.execute(commandFromRequest(opcode, flags, request));

/** A handler for a query whose arguments are passed on unchanged. */
const queryHandler =
  (opcode: number): CommandHandler =>
  (request, session) =>
    session.query(commandFromRequest(opcode, 0, request));

const set: CommandHandler = (request, session) => {
  if (request.count === 3) return session.execute(commandFromRequest(operation.set, 0, request));
  const parsed = encodeSetWithOptions(request, session.frontEnd.port.wallMs());
  if ('error' in parsed) session.reply(parsed.error);
  else session.execute(parsed.command);
};

/** Creates the handler of SETEX or PSETEX, whose expiry argument precedes the value. */
const setExpiring =
  (name: string, unitMs: 1 | 1000): CommandHandler =>
  (request, session) => {
    const originMs = session.frontEnd.port.wallMs();
    const parsed = parseExpiry(request, 2, { unitMs, originMs, mayBePast: false, command: name });
    if ('error' in parsed) return session.reply(parsed.error);
    const [key, value] = [argument(request, 1), argument(request, 3)];
    session.execute(encodeCommand(operation.set, setFlag.expiresIn, key, value, parsed.digits));
  };

const setAll =
  (name: string, opcode: number): CommandHandler =>
  (request, session) => {
    if (request.count % 2 === 0) session.reply(wrongArity(name));
    else session.execute(commandFromRequest(opcode, 0, request));
  };

/** Handles GETEX. Without an option, it is a plain read. */
const getExpiring: CommandHandler = (request, session) => {
  if (request.count === 2) return session.query(commandFromRequest(operation.get, 0, request));
  const parsed = encodeGetEx(request, session.frontEnd.port.wallMs());
  if ('error' in parsed) session.reply(parsed.error);
  else session.execute(parsed.command);
};

const getRange: CommandHandler = (request, session) => {
  const areBoundsIntegers = [2, 3].every((index) => integerArgument(request, index) !== undefined);
  if (areBoundsIntegers) session.query(commandFromRequest(operation.getRange, 0, request));
  else session.reply(notAnInteger);
};

const setRange: CommandHandler = (request, session) => {
  const offset = integerArgument(request, 2);
  if (offset === undefined) session.reply(notAnInteger);
  else session.execute(commandFromRequest(operation.setRange, 0, request));
};

/** Creates the handler of INCR or DECR. */
const incrementByOne =
  (amount: '1' | '-1'): CommandHandler =>
  (request, session) =>
    increment(request, session, amount);

const incrementBy: CommandHandler = (request, session) => {
  const amount = integerArgument(request, 2);
  if (amount === undefined) session.reply(notAnInteger);
  else increment(request, session, String(amount));
};

const decrementBy: CommandHandler = (request, session) => {
  const amount = integerArgument(request, 2);
  if (amount === undefined) session.reply(notAnInteger);
  else if (amount === integerMin) session.reply(errorReply('ERR decrement would overflow'));
  else increment(request, session, String(-amount));
};

function increment(request: Request, session: RedisSession, amount: string): void {
  const key = argument(request, 1);
  session.execute(encodeCommand(operation.increment, 0, key, latin1Bytes(amount)));
}

const setNxFlags = setFlag.ifAbsent | setFlag.integerReply;

export const stringCommands: readonly RedisCommand[] = [
  command('set', -3, 'write denyoom', oneKey, 'Sets a key to a string.', set),
  command(
    'get',
    2,
    'readonly fast',
    oneKey,
    'Returns the value of a key.',
    queryHandler(operation.get),
  ),
  command(
    'append',
    3,
    'write denyoom fast',
    oneKey,
    'Appends to a string.',
    writeHandler(operation.append),
  ),
  command(
    'strlen',
    2,
    'readonly fast',
    oneKey,
    'Returns the length of a string.',
    queryHandler(operation.length),
  ),
  command(
    'mget',
    -2,
    'readonly fast',
    allArgumentsKeys,
    'Returns several values.',
    queryHandler(operation.getAll),
  ),
  command(
    'mset',
    -3,
    'write denyoom',
    keysAndValues,
    'Sets several keys at once.',
    setAll('mset', operation.setAll),
  ),
  command(
    'msetnx',
    -3,
    'write denyoom',
    keysAndValues,
    'Sets several keys at once, if none of them exists.',
    setAll('msetnx', operation.setAllIfAbsent),
  ),
  command(
    'getex',
    -2,
    'write fast',
    oneKey,
    'Returns the value of a key, and sets or removes its expiry.',
    getExpiring,
  ),
  command('getrange', 4, 'readonly', oneKey, 'A part of a string.', getRange),
  command('substr', 4, 'readonly', oneKey, 'A part of a string, as GETRANGE.', getRange),
  command(
    'setrange',
    4,
    'write denyoom',
    oneKey,
    'Overwrites a part of a string, from an offset on.',
    setRange,
  ),
  command(
    'setnx',
    3,
    'write denyoom fast',
    oneKey,
    'Sets a key that does not exist.',
    writeHandler(operation.set, setNxFlags),
  ),
  command(
    'setex',
    4,
    'write denyoom',
    oneKey,
    'Sets a key with a time to live in seconds.',
    setExpiring('setex', 1000),
  ),
  command(
    'psetex',
    4,
    'write denyoom',
    oneKey,
    'Sets a key with a time to live in ms.',
    setExpiring('psetex', 1),
  ),
  command(
    'getset',
    3,
    'write denyoom fast',
    oneKey,
    'Sets a key and returns its old value.',
    writeHandler(operation.set, setFlag.returnOld),
  ),
  command(
    'getdel',
    2,
    'write fast',
    oneKey,
    'Returns a value and deletes its key.',
    writeHandler(operation.getAndRemove),
  ),
  command('incr', 2, 'write denyoom fast', oneKey, 'Adds one.', incrementByOne('1')),
  command('decr', 2, 'write denyoom fast', oneKey, 'Subtracts one.', incrementByOne('-1')),
  command('incrby', 3, 'write denyoom fast', oneKey, 'Adds a number.', incrementBy),
  command(
    'incrbyfloat',
    3,
    'write denyoom fast',
    oneKey,
    'Adds a decimal number, exactly.',
    writeHandler(operation.incrementDecimal),
  ),
  command('decrby', 3, 'write denyoom fast', oneKey, 'Subtracts a number.', decrementBy),
];
