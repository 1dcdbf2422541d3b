/** The commands on the bits of strings. Bit 0 is the highest bit of the first byte. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { stringTooLong, syntaxError } from '../../../platform/redis/protocol/errors.js';
import { parseInteger } from '../../../platform/redis/protocol/integer.js';
import { errorReply, integer, type Reply } from '../../../platform/redis/protocol/reply.js';
import { chargeScan, isPauseDue } from '../../../platform/redis/protocol/workMeter.js';
import { type ByteSpan, spanOf } from '../byteSpan.js';
import type { StoredValue, Value } from '../record.js';
import type { Arguments } from './arguments.js';
import { defineCommands } from './collections/access.js';
import { fail, integerAt, isSecondKeyword } from './collections/parsing.js';
import {
  type CommandContext,
  constantWork,
  oneKey,
  type StoreCommand,
  stringBytesMax,
  valueCopyWork,
  type Work,
  zeroReply,
} from './command.js';
import { stringAt } from './stringOperations.js';
import { logOverwrite, writableString } from './writableString.js';

export const noBits: ByteSpan = spanOf(new Uint8Array(0));

/** Returns a bit of a string, which is followed by zeros. */
export function bitAt({ bytes, start, end }: ByteSpan, offset: number): number {
  const index = start + Math.floor(offset / 8);
  return index < end ? (bytes[index]! >> (7 - (offset & 7))) & 1 : 0;
}

export function setBit({ bytes, start }: ByteSpan, offset: number, bit: number): void {
  const [index, mask] = [start + (offset >>> 3), 0x80 >> (offset & 7)];
  bytes[index] = bit === 0 ? bytes[index]! & ~mask : bytes[index]! | mask;
}

const invalidOffset = errorReply('ERR bit offset is not an integer or out of range');
/** Redis accepts offsets below this. A write is also bound by `stringBytesMax`. */
const offsetsEnd = 2 ** 32;

/** Parses a bit offset. If a field's `width` is given, `#n` stands for the offset of field n. */
export function offsetAt({ bytes, starts, ends }: Arguments, index: number, width = 0): number {
  const isIndex = width > 0 && bytes[starts[index]!] === 0x23 && ends[index]! > starts[index]!;
  const number = parseInteger(bytes, starts[index]! + Number(isIndex), ends[index]);
  const offset = Number(number ?? -1) * (isIndex ? width : 1);
  return offset < 0 || offset >= offsetsEnd ? fail(invalidOffset) : offset;
}

export const lengthOf = ({ start, end }: ByteSpan = noBits): number => end - start;

/** Returns a string that may be changed, and has at least `bitCount` bits. Throws if too long. */
export function writableBits(
  context: CommandContext,
  item: StoredValue | undefined,
  bitCount: number,
): Value {
  const length = Math.ceil(bitCount / 8);
  if (length > stringBytesMax) fail(stringTooLong);
  return writableString(context, item, Math.max(length, lengthOf(item)));
}

const invalidBit = errorReply('ERR bit is not an integer or out of range');

function setBitCommand(args: Arguments, context: CommandContext): Reply {
  const { keyspace, version } = context;
  const offset = offsetAt(args, 2);
  const bit = args.integer(3);
  if (bit !== 0 && bit !== 1) return invalidBit;
  const item = stringAt(keyspace, args.span(1));
  const oldBit = bitAt(item ?? noBits, offset);
  if (oldBit !== bit || offset >= 8 * lengthOf(item)) {
    const value = writableBits(context, item, offset + 1);
    logOverwrite(context, value, offset >>> 3, (offset >>> 3) + 1);
    setBit(value, offset, bit);
    keyspace.put(args.span(1), value, version, item?.expiresAt);
  }
  return integer(oldBit);
}

/** A long string is processed in runs of this many bytes, between which a command may pause. */
const runBytes = 32 * 1024;

/** Calls `visit` for runs of the bytes `[from, to)`, until it returns true. */
function* visitRuns(
  from: number,
  to: number,
  visit: (start: number, end: number) => boolean | void,
): Steps<void> {
  for (let start = from; start < to; start += runBytes) {
    const end = Math.min(to, start + runBytes);
    chargeScan(end - start);
    if (visit(start, end) === true) return;
    if (isPauseDue()) yield;
  }
}

/** Inclusive bounds in bytes or bits. Negative bounds count from the end. */
interface Bounds {
  readonly first: number;
  readonly last: number;
  readonly unitBits: number;
}

/** Parses `[start [end [BYTE|BIT]]]` from argument `index` on. */
function parseBounds(args: Arguments, index: number): Bounds {
  if (args.count > index + 3) fail(syntaxError);
  const first = index < args.count ? integerAt(args, index) : 0;
  const countsBits = index + 2 < args.count && isSecondKeyword(['byte', 'bit'], args, index + 2);
  const last = index + 1 < args.count ? integerAt(args, index + 1) : -1;
  return { first, last, unitBits: countsBits ? 1 : 8 };
}

/** Returns the bits `[from, to)` of a string that lie within the bounds. */
function bitRange({ first, last, unitBits }: Bounds, item: ByteSpan): [from: number, to: number] {
  const size = (8 * lengthOf(item)) / unitBits;
  const resolve = (bound: number) => (bound < 0 ? Math.max(0, size + bound) : bound);
  const to = Math.min(size, resolve(last) + 1);
  return [Math.min(resolve(first), to) * unitBits, to * unitBits];
}

const onesByByte = Uint8Array.from({ length: 256 }, (_, byte) =>
  [0, 1, 2, 3, 4, 5, 6, 7].reduce((sum, shift) => sum + ((byte >> shift) & 1), 0),
);

function* countBits(args: Arguments, { keyspace }: CommandContext): Steps<Reply> {
  if (args.count === 3) return syntaxError;
  const bounds = parseBounds(args, 2);
  const item = stringAt(keyspace, args.span(1));
  if (item === undefined || (bounds.first < 0 && bounds.last < bounds.first)) return zeroReply;
  let [from, to] = bitRange(bounds, item);
  let count = 0;
  while (from < to && from % 8 !== 0) count += bitAt(item, from++);
  while (from < to && to % 8 !== 0) count += bitAt(item, --to);
  const { bytes, start: base } = item;
  yield* visitRuns(base + from / 8, base + to / 8, (start, end) => {
    let sum = 0;
    for (let index = start; index < end; index++) sum += onesByByte[bytes[index]!]!;
    count += sum;
  });
  return integer(count);
}

const invalidSoughtBit = errorReply('ERR The bit argument must be 1 or 0.');

function* findBit(args: Arguments, { keyspace }: CommandContext): Steps<Reply> {
  const bit = integerAt(args, 2);
  if (bit !== 0 && bit !== 1) return invalidSoughtBit;
  const bounds = parseBounds(args, 3);
  const item = stringAt(keyspace, args.span(1));
  if (item === undefined) return integer(bit === 0 ? 0 : -1);
  const [from, to] = bitRange(bounds, item);
  let offset = from;
  const skipUpTo = (end: number): void => {
    while (offset < end && bitAt(item, offset) !== bit) offset++;
  };
  skipUpTo(Math.min(to, 8 * Math.ceil(from / 8)));
  if (offset % 8 === 0) {
    const { bytes, start: base } = item;
    const skipped = bit === 0 ? 0xff : 0;
    yield* visitRuns(base + offset / 8, base + Math.floor(to / 8), (start, end) => {
      let index = start;
      while (index < end && bytes[index] === skipped) index++;
      offset = 8 * (index - base);
      return index < end;
    });
  }
  skipUpTo(to);
  // Without an end, the search goes on into the zeros that follow the string.
  const findsPadding = bit === 0 && args.count < 5 && from < to;
  return integer(offset < to || findsPadding ? offset : -1);
}

/** Combines the bytes `[start, end)` of `target` with those of `source` that lie `shift` later. */
type Combine = (
  target: Uint8Array,
  source: Uint8Array,
  shift: number,
  start: number,
  end: number,
) => void;

const xor: Combine = (target, source, shift, start, end) => {
  for (let index = start; index < end; index++) target[index]! ^= source[index + shift]!;
};

/** Each operation has its own loop, so that the compiler can optimize it. */
const combineByName = new Map<string, Combine>([
  [
    'and',
    (target, source, shift, start, end) => {
      for (let index = start; index < end; index++) target[index]! &= source[index + shift]!;
    },
  ],
  [
    'or',
    (target, source, shift, start, end) => {
      for (let index = start; index < end; index++) target[index]! |= source[index + shift]!;
    },
  ],
  ['xor', xor],
  ['not', xor],
]);

const severalSourcesError = errorReply('ERR BITOP NOT must be called with a single source key.');

function* combineBits(args: Arguments, context: CommandContext): Steps<Reply> {
  const { keyspace, version } = context;
  const name = args.keyword(1);
  const combine = combineByName.get(name) ?? fail(syntaxError);
  if (name === 'not' && args.count > 4) return severalSourcesError;
  const sources: ByteSpan[] = [];
  let [lengthMin, lengthMax] = [Infinity, 0];
  for (let index = 3; index < args.count; index++) {
    const source = stringAt(keyspace, args.span(index)) ?? noBits;
    sources.push(source);
    lengthMin = Math.min(lengthMin, lengthOf(source));
    lengthMax = Math.max(lengthMax, lengthOf(source));
    if (isPauseDue()) yield;
  }
  if (lengthMax === 0) {
    keyspace.remove(args.span(2));
    return zeroReply;
  }
  const result = writableString(context, undefined, lengthMax);
  const { bytes, start: base } = result;
  if (name === 'and' || name === 'not') bytes.fill(0xff, base, base + lengthMin);
  for (const source of sources) {
    yield* visitRuns(base, base + lengthOf(source), (start, end) =>
      combine(bytes, source.bytes, source.start - base, start, end),
    );
  }
  keyspace.put(args.span(2), result, version);
  return integer(lengthMax);
}

/** Scanning this many bytes takes about one unit of `Work`. */
const bytesPerWork = 200;

const scanWork: Work = (args, keyspace) => lengthOf(keyspace.get(args.span(1))) / bytesPerWork;

const defaults = { isOfLevel5: true, flags: 'readonly', keys: oneKey, reply: 'short' } as const;

export const bitCommands: readonly StoreCommand[] = defineCommands('bitmap', [
  {
    ...defaults,
    name: 'setbit',
    opcode: 24,
    arity: 4,
    flags: 'write denyoom',
    work: valueCopyWork,
    syntax: 'key offset bit',
    summary: 'Sets a bit of a string, and returns its old value.',
    run: setBitCommand,
  },
  {
    ...defaults,
    name: 'getbit',
    opcode: 223,
    arity: 3,
    flags: 'readonly fast',
    work: constantWork,
    syntax: 'key offset',
    summary: 'Returns a bit of a string.',
    run(args, { keyspace }) {
      const offset = offsetAt(args, 2);
      return integer(bitAt(stringAt(keyspace, args.span(1)) ?? noBits, offset));
    },
  },
  {
    ...defaults,
    name: 'bitcount',
    opcode: 224,
    arity: -2,
    work: scanWork,
    syntax: 'key [start end [BYTE|BIT]]',
    summary: 'Counts the set bits of a string.',
    run: countBits,
  },
  {
    ...defaults,
    name: 'bitpos',
    opcode: 225,
    arity: -3,
    work: scanWork,
    syntax: 'key bit [start [end [BYTE|BIT]]]',
    summary: 'Finds the first set or clear bit of a string.',
    run: findBit,
  },
  {
    ...defaults,
    name: 'bitop',
    opcode: 25,
    arity: -4,
    flags: 'write denyoom',
    keys: [2, -1, 1],
    work: (args) => (args.count * stringBytesMax) / bytesPerWork,
    syntax: '{AND|OR|XOR|NOT} destination key...',
    summary: 'Combines strings bit by bit, and stores the result.',
    run: combineBits,
  },
]);
