/**
 * Binary encoding of commands, which are written to the log, and of queries.
 *
 * Layout: an opcode byte, a flags byte, then the arguments as length-prefixed fields. Numeric
 * arguments are decimal digits, as clients send them. Opcodes and flags must never be reused,
 * because old logs contain them.
 */
import {
  FieldReader,
  fieldSize,
  MalformedDataError,
  putBytes,
  putField,
  putVarint,
} from './fields.js';
import { parseInteger } from './integer.js';
import type { Request } from './request.js';
import { SlabAllocator } from './slab.js';

/** The opcodes that EXEC and WATCH submit. */
export const transactionOpcodes = { exec: 10, watch: 135 } as const;

export const firstQueryOpcode = 128;

/**
 * Opcodes of commands that are handled outside the store. They occupy the same first byte as those
 * of the store, so the two sets must not overlap.
 */
export const reservedOpcodes = {
  /** Shard control commands. `services/platform/sharding/shards` encodes them with this opcode. */
  shardControl: 120,
  /** Control commands of cross-group transactions. */
  transactionControl: 121,
  /** The query that validates a cross-group read. */
  readValidation: 122,
  /** The prefix that names the group for which a request is meant; see `identityStamp.ts`. */
  identityStamp: 123,
  /** The prefix that holds the limits of a log entry; see `entryLimits.ts`. */
  limits: 124,
  /** The commands of `groupState/groupSettings.ts`. */
  adoptLevel6: 125,
  setScriptLimit: 126,
  /**
   * The query that asks which servers are over their memory limit; see `MemoryLimit`. Its argument
   * is the sender's id, and flag 1 means that the sender is full. A sender with a limit also
   * reports its free memory for incoming slots, in bytes, and the groups that its process hosts.
   */
  fullServers: 160,
  /** The query for a group's clock, free memory and failed servers; see `groupHealth.ts`. */
  health: 161,
  /** The query for a group's shard status. */
  shardStatus: 250,
} as const;

export const commandHeaderBytes = 2;

/** An argument longer than this may stay in the request's buffer instead of being copied. */
const inPlaceBytesMin = 64 * 1024;

/**
 * Encodes a command from the request's arguments `[from, to)`, copying them once from the receive
 * buffer. If the last argument fills nearly the whole buffer, the command is built inside that
 * buffer instead. Doing so overwrites the request.
 */
export function commandFromRequest(
  opcode: number,
  flags: number,
  request: Request,
  from = 1,
  to = request.count,
): Uint8Array {
  const { starts, ends } = request;
  let size = commandHeaderBytes;
  for (let index = from; index < to; index++) size += fieldSize(ends[index]! - starts[index]!);
  if (size > inPlaceBytesMin && argumentFillsBuffer(request, to - 1)) {
    return encodeInPlace(opcode, flags, request, from, to);
  }
  const command = allocateCommand(size);
  command[0] = opcode;
  command[1] = flags;
  let offset = commandHeaderBytes;
  for (let index = from; index < to; index++) {
    offset = putField(command, offset, request.bytes, starts[index], ends[index]);
  }
  return command;
}

function argumentFillsBuffer({ bytes, starts, ends }: Request, index: number): boolean {
  const length = ends[index]! - starts[index]!;
  return length > inPlaceBytesMin && 8 * length > 7 * bytes.buffer.byteLength;
}

/**
 * Builds the command inside the request's buffer. It fits because a RESP length header is never
 * shorter than a field's length prefix.
 */
function encodeInPlace(
  opcode: number,
  flags: number,
  { bytes, starts, ends }: Request,
  from: number,
  to: number,
): Uint8Array {
  let offset = ends[to - 1]!;
  for (let index = to - 1; index >= from; index--) {
    const length = ends[index]! - starts[index]!;
    bytes.copyWithin(offset - length, starts[index]!, ends[index]);
    offset -= fieldSize(length);
    putVarint(bytes, offset, length);
  }
  bytes[offset - 1] = flags;
  bytes[offset - 2] = opcode;
  return bytes.subarray(offset - commandHeaderBytes, ends[to - 1]);
}

/** Encodes a command from a fixed number of arguments. */
export function encodeCommand(
  opcode: number,
  flags: number,
  ...fields: readonly Uint8Array[]
): Uint8Array {
  return commandFromFields(opcode, flags, fields);
}

/** Encodes a command from a list of arguments of any length. */
export function commandFromFields(
  opcode: number,
  flags: number,
  fields: readonly Uint8Array[],
): Uint8Array {
  let size = commandHeaderBytes;
  for (const field of fields) size += fieldSize(field.length);
  const command = allocateCommand(size);
  command[0] = opcode;
  command[1] = flags;
  let offset = commandHeaderBytes;
  for (const field of fields) offset = putField(command, offset, field);
  return command;
}

/** Merges commands with the same opcode and flags into one that has all their arguments. */
export function mergeCommands(commands: readonly Uint8Array[]): Uint8Array {
  const size = commands.reduce(
    (sum, { length }) => sum + length - commandHeaderBytes,
    commandHeaderBytes,
  );
  const merged = allocateCommand(size);
  merged.set(commands[0]!.subarray(0, commandHeaderBytes));
  let offset = commandHeaderBytes;
  for (const command of commands)
    offset = putBytes(merged, offset, command, commandHeaderBytes, command.length);
  return merged;
}

/** Decodes a command. Every method throws `MalformedDataError` on invalid input. */
export class CommandReader extends FieldReader {
  readonly opcode: number;
  readonly flags: number;

  constructor(command: Uint8Array) {
    super(command, commandHeaderBytes);
    if (command.length < commandHeaderBytes)
      throw new MalformedDataError('the command header is truncated');
    this.opcode = command[0]!;
    this.flags = command[1]!;
  }

  hasFlag(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }

  integer(): number | bigint {
    this.next();
    const value = parseInteger(this.bytes, this.start, this.end);
    if (value === undefined) throw new MalformedDataError('an argument is not an integer');
    return value;
  }
}

/** Commands leave the log roughly in the order they entered it, so their slabs waste little. */
const commandBytes = new SlabAllocator();

/** Returns `length` zeroed bytes for a command. */
export const allocateCommand = (length: number): Uint8Array => commandBytes.allocate(length);
