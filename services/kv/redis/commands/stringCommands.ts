/** Commands on strings. */

import { integerMin } from '../../store/integer.js';
import { commandFromRequest, encodeCommand, operation, setFlag } from '../../store/kvCommand.js';
import { latin1Bytes } from '../../store/latin1.js';
import { notAnInteger, wrongArity } from '../errors.js';
import { failure } from '../reply.js';
import { argument, integerArgument, type Request } from '../request.js';
import type { Session } from '../session.js';
import { allKeys, type Command, command, keysAndValues, oneKey, type Run } from './command.js';
import { expiryDigits } from './expiryArgument.js';
import { getWithExpiry, setWithOptions } from './setOptions.js';

/** A handler for a write whose arguments go into the log unchanged. */
const executes =
  (code: number, flags = 0): Run =>
  (request, session) =>
    session.execute(commandFromRequest(code, flags, request));

/** A handler for a query whose arguments are passed on unchanged. */
const asks =
  (code: number): Run =>
  (request, session) =>
    session.query(commandFromRequest(code, 0, request));

const set: Run = (request, session) => {
  if (request.count === 3) return session.execute(commandFromRequest(operation.set, 0, request));
  const read = setWithOptions(request, session.front.port.wallMs());
  if ('error' in read) session.answer(read.error);
  else session.execute(read.command);
};

/** SETEX and PSETEX, whose expiry precedes the value. */
const setExpiring =
  (name: string, unitMs: 1 | 1000): Run =>
  (request, session) => {
    const originMs = session.front.port.wallMs();
    const read = expiryDigits(request, 2, { unitMs, originMs, mayBePast: false, command: name });
    if ('error' in read) return session.answer(read.error);
    const [key, value] = [argument(request, 1), argument(request, 3)];
    session.execute(encodeCommand(operation.set, setFlag.expiresIn, key, value, read.digits));
  };

const setAll =
  (name: string, code: number): Run =>
  (request, session) => {
    if (request.count % 2 === 0) session.answer(wrongArity(name));
    else session.execute(commandFromRequest(code, 0, request));
  };

/** GETEX. Without an option, it is a plain read. */
const getExpiring: Run = (request, session) => {
  if (request.count === 2) return session.query(commandFromRequest(operation.get, 0, request));
  const read = getWithExpiry(request, session.front.port.wallMs());
  if ('error' in read) session.answer(read.error);
  else session.execute(read.command);
};

const getRange: Run = (request, session) => {
  const isRange = [2, 3].every((index) => integerArgument(request, index) !== undefined);
  if (isRange) session.query(commandFromRequest(operation.getRange, 0, request));
  else session.answer(notAnInteger);
};

const setRange: Run = (request, session) => {
  const offset = integerArgument(request, 2);
  if (offset === undefined) session.answer(notAnInteger);
  else session.execute(commandFromRequest(operation.setRange, 0, request));
};

/** INCR and DECR. */
const incrementByOne =
  (amount: '1' | '-1'): Run =>
  (request, session) =>
    increment(request, session, amount);

const incrementBy: Run = (request, session) => {
  const amount = integerArgument(request, 2);
  if (amount === undefined) session.answer(notAnInteger);
  else increment(request, session, String(amount));
};

const decrementBy: Run = (request, session) => {
  const amount = integerArgument(request, 2);
  if (amount === undefined) session.answer(notAnInteger);
  else if (amount === integerMin) session.answer(failure('ERR decrement would overflow'));
  else increment(request, session, String(-amount));
};

function increment(request: Request, session: Session, amount: string): void {
  const key = argument(request, 1);
  session.execute(encodeCommand(operation.increment, 0, key, latin1Bytes(amount)));
}

const setIfAbsent = setFlag.ifAbsent | setFlag.integerReply;

export const stringCommands: readonly Command[] = [
  command('set', -3, 'write denyoom', oneKey, 'Sets a key to a string.', set),
  command('get', 2, 'readonly fast', oneKey, 'Returns the value of a key.', asks(operation.get)),
  command(
    'append',
    3,
    'write denyoom fast',
    oneKey,
    'Appends to a string.',
    executes(operation.append),
  ),
  command(
    'strlen',
    2,
    'readonly fast',
    oneKey,
    'Returns the length of a string.',
    asks(operation.length),
  ),
  command('mget', -2, 'readonly fast', allKeys, 'Returns several values.', asks(operation.getAll)),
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
    executes(operation.set, setIfAbsent),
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
    executes(operation.set, setFlag.returnOld),
  ),
  command(
    'getdel',
    2,
    'write fast',
    oneKey,
    'Returns a value and deletes its key.',
    executes(operation.getAndRemove),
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
    executes(operation.incrementDecimal),
  ),
  command('decrby', 3, 'write denyoom fast', oneKey, 'Subtracts a number.', decrementBy),
];
