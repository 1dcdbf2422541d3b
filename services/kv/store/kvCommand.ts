/**
 * Commands and queries of the key-value service as bytes: what stands in the log, and what is asked
 * of the state.
 *
 * A code, a byte of flags, and the arguments as pieces. Codes and flags are never given another
 * meaning: old logs hold them. Numbers are decimal digits, as clients send them.
 */

import type { Request } from '../redis/request.js';
import { commandBytes } from './commandBytes.js';
import { parseInteger } from './integer.js';
import {
  MalformedPieces,
  PieceReader,
  pieceSize,
  putBytes,
  putNumber,
  putPiece,
} from './pieces.js';

/**
 * What a command does; those from 128 on only read.
 *
 * The first release knows those up to `clear` and to `count`. What it does not know it answers with
 * an error, and goes on: so commands that change something and are newer, see `isNewer`, go into
 * the log as entries of a kind that it does not know either, and refuses.
 */
export const operation = {
  set: 1, //       key, value, and with an expiry its ms
  append: 2, //    key, value
  remove: 3, //    keys
  increment: 4, // key, amount
  setAll: 5, //    key, value, key, value, ...
  expire: 6, //    key, ms
  persist: 7, //   key
  take: 8, //      key
  clear: 9,
  transaction: 10, //      watched keys and their versions, commands: see `TransactionBytes`
  setAllIfAbsent: 11, //   key, value, key, value, ...
  incrementDecimal: 12, // key, amount
  setRange: 13, //         key, offset, value
  rename: 14, //           key, its new name
  copy: 15, //             key, that of the copy
  getAndExpire: 16, //     key, and with an expiry its ms; flags of `set`
  clearSlots: 17, //       the first and the last of some slots, of others, ...
  row: 18, //              commands: see `row`
  get: 128, //     key
  length: 129, //  key
  exists: 130, //  keys
  getAll: 131, //  keys
  expiry: 132, //  key, the asker's wall clock in ms
  type: 133, //    key
  count: 134,
  versions: 135, //  keys
  getRange: 136, //  key, first, last
  scan: 137, //      place, how many, pattern, and of some slots only the last of them
  keys: 138, //      pattern, and of some slots only these, as of `clearSlots`
  randomKey: 139, // a number below 2^32, and likewise
  countSlots: 140, // as `clearSlots`
} as const;

export const firstQuery = 128;

/**
 * Asked of the leader's process, not of the state: whose data takes more memory than it may. The
 * asker's id; flag 1: it is one of them. See `MemoryLimit`.
 */
export const fullServersQuery = 160;

/** Whether a command changes something in a way that the first release does not know. */
export function isNewer(command: Uint8Array): boolean {
  return command[0]! > operation.clear && command[0]! < firstQuery;
}

/** Longer queries name many keys, whose values every server would put together for nothing. */
const loggedQueryBytesMax = 256;

/**
 * Whether a query may stand in the log as an entry that changes nothing, so that it is answered in
 * the order of the writes around it: it is short, and takes little time.
 */
export function mayBeLogged(query: Uint8Array): boolean {
  return query[0]! < operation.count && query.length <= loggedQueryBytesMax;
}

/**
 * Whether a command is on its way alone among the writes of its connection: all keys may be in
 * several logs, and none of them has an order with what is in the others.
 */
export const goesAlone = (command: Uint8Array) =>
  command[0] === operation.clear || command[0] === operation.clearSlots;

/** Flags of `set`. */
export const setFlag = {
  ifAbsent: 1,
  ifPresent: 2,
  returnOld: 4,
  keepExpiry: 8,
  /** The expiry is absolute, in ms since 1970. */
  expiresAt: 16,
  /** The expiry is relative to log time. */
  expiresIn: 32,
  /** Answers 1 or 0, as SETNX does. */
  answerNumber: 64,
} as const;

/**
 * Flag of `scan`: ranges of slots follow the pattern, as of `clearSlots`. Only whoever has several
 * groups behind it is asked so; a group looks at some of its slots that follow one another.
 */
export const scanFlag = { ranges: 1 } as const;

/** Flags of `expire`. */
export const expireFlag = {
  ifNone: 1,
  ifSome: 2,
  ifLater: 4,
  ifEarlier: 8,
  relative: 16,
} as const;

/** Flags of `rename`, and of `copy`. */
export const renameFlag = { ifAbsent: 1 } as const;
export const copyFlag = { replace: 1 } as const;

/** Flags of `expiry`. */
export const expiryFlag = {
  seconds: 1,
  /** Answers the point in time, not what is left. */
  absolute: 2,
} as const;

export const headBytes = 2;

/** From this length on, an argument is worth a look at where it is. */
const longBytesMin = 64 * 1024;

/**
 * A command with the arguments from `from` up to `to` of a request: one copy, straight from the
 * socket's bytes. Where the last argument is nearly all that is in memory there, it is not even
 * copied: the rest moves next to it, and the request is of no use any more.
 */
export function encodeRequest(
  code: number,
  flags: number,
  request: Request,
  from = 1,
  to = request.count,
): Uint8Array {
  const { starts, ends } = request;
  let size = headBytes;
  for (let index = from; index < to; index++) size += pieceSize(ends[index]! - starts[index]!);
  if (size > longBytesMin && isNearlyAll(request, to - 1)) {
    return commandInPlace(code, flags, request, from, to);
  }
  const command = commandBytes(size);
  command[0] = code;
  command[1] = flags;
  let at = headBytes;
  for (let index = from; index < to; index++) {
    at = putPiece(command, at, request.bytes, starts[index], ends[index]);
  }
  return command;
}

function isNearlyAll({ bytes, starts, ends }: Request, index: number): boolean {
  const length = ends[index]! - starts[index]!;
  return length > longBytesMin && 8 * length > 7 * bytes.buffer.byteLength;
}

/** What stands before an argument in a request takes no less than what does in a command. */
function commandInPlace(
  code: number,
  flags: number,
  { bytes, starts, ends }: Request,
  from: number,
  to: number,
): Uint8Array {
  let at = ends[to - 1]!;
  for (let index = to - 1; index >= from; index--) {
    const length = ends[index]! - starts[index]!;
    bytes.copyWithin(at - length, starts[index]!, ends[index]);
    at -= pieceSize(length);
    putNumber(bytes, at, length);
  }
  bytes[at - 1] = flags;
  bytes[at - 2] = code;
  return bytes.subarray(at - headBytes, ends[to - 1]);
}

/** A command with these arguments, for those that are not what the client sent. */
export function encodeCommand(
  code: number,
  flags: number,
  ...pieces: readonly Uint8Array[]
): Uint8Array {
  let size = headBytes;
  for (const piece of pieces) size += pieceSize(piece.length);
  const command = commandBytes(size);
  command[0] = code;
  command[1] = flags;
  let at = headBytes;
  for (const piece of pieces) at = putPiece(command, at, piece);
  return command;
}

/** One command in place of several of the same kind, with the arguments of all of them. */
export function withAllArguments(commands: readonly Uint8Array[]): Uint8Array {
  const size = commands.reduce((sum, { length }) => sum + length - headBytes, headBytes);
  const whole = commandBytes(size);
  whole.set(commands[0]!.subarray(0, headBytes));
  let at = headBytes;
  for (const command of commands) at = putBytes(whole, at, command, headBytes, command.length);
  return whole;
}

/** Reads a command; every method throws `MalformedPieces` where the bytes are none. */
export class CommandReader extends PieceReader {
  readonly code: number;
  readonly flags: number;

  constructor(command: Uint8Array) {
    super(command, headBytes);
    if (command.length < headBytes) throw new MalformedPieces('a command is cut off');
    this.code = command[0]!;
    this.flags = command[1]!;
  }

  has(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }

  integer(): number | bigint {
    this.next();
    const value = parseInteger(this.bytes, this.start, this.end);
    if (value === undefined) throw new MalformedPieces('an argument is no number');
    return value;
  }
}
