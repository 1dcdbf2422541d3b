/** The `cmsgpack` library: MessagePack without its binary and extension types, as in Redis. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { fail, failInLibrary } from '../callStack.js';
import { allocateString, charge, descend, meter, StringBuilder } from '../meter.js';
import { toInt64 } from '../numbers.js';
import { rawSet } from '../operators.js';
import { isCodecPauseDue, runSteps } from '../pausing.js';
import { type Results, Table, type Value } from '../values.js';
import { packFloat, packInteger, unpackFloat, unpackInteger } from './binary.js';
import { failOnArgument, int32At, library, stackSlotsMax, stringAt } from './builtin.js';

/** The maximum nesting depth of tables. A deeper table is packed as nil. */
const nestingMax = 16;
const byte = (code: number): string => String.fromCharCode(code);

function packNumber(value: number): string {
  if (toInt64(value) !== value) {
    return Math.fround(value) === value
      ? `\xca${packFloat(value, 4)}`
      : `\xcb${packFloat(value, 8)}`;
  }
  if (value >= -32 && value < 128) return byte(value & 255);
  const magnitude = value < 0 ? -2 * value - 1 : value;
  const sizeClass = [0x100, 0x1_0000, 0x1_0000_0000, Infinity].findIndex((end) => magnitude < end);
  return byte((value < 0 ? 0xd0 : 0xcc) + sizeClass) + packInteger(value, 1 << sizeClass);
}

/** Encodes a header: type `code` with a 16-bit length, or type `code + 1` with a 32-bit length. */
function longHeader(code: number, length: number): string {
  const isShort = length < 0x1_0000;
  return byte(isShort ? code : code + 1) + packInteger(length, isShort ? 2 : 4);
}

function packValue(output: StringBuilder, value: Value, nesting: number): void {
  if (typeof value === 'number') return output.add(packNumber(value));
  if (typeof value === 'boolean') return output.add(value ? '\xc3' : '\xc2');
  if (typeof value === 'string') {
    const { length } = value;
    if (length < 256) output.add(length < 32 ? byte(0xa0 | length) : `\xd9${byte(length)}`);
    else output.add(longHeader(0xda, length));
    return output.add(value);
  }
  if (!(value instanceof Table) || nesting === nestingMax) return output.add('\xc0');
  let count = 0;
  let largestKey = 0;
  for (let position = value.seek(0); position >= 0; position = value.seek(position + 1)) {
    const key = value.keyAt(position);
    const isIndex = typeof key === 'number' && Number.isInteger(key) && key > 0;
    largestKey = Math.max(largestKey, isIndex ? key : Infinity);
    count++;
  }
  if (largestKey === count) {
    output.add(count < 16 ? byte(0x90 | count) : longHeader(0xdc, count));
    for (let i = 1; i <= count; i++) packValue(output, value.get(i), nesting + 1);
    return;
  }
  output.add(count < 16 ? byte(0x80 | count) : longHeader(0xde, count));
  for (let position = value.seek(0); position >= 0; position = value.seek(position + 1)) {
    packValue(output, value.keyAt(position), nesting + 1);
    packValue(output, value.valueAt(position), nesting + 1);
  }
}

function pack(args: Value[]): string {
  if (args.length === 0) failOnArgument(-1, 'MessagePack pack needs input.');
  const output = new StringBuilder();
  for (const value of args) packValue(output, value, 0);
  return output.build();
}

class Unpacker {
  constructor(
    private readonly data: string,
    public offset: number,
  ) {}

  value(): Value {
    charge(4);
    const code = this.#take(1).charCodeAt(0);
    if (code < 0x80) return code;
    if (code < 0x90) return this.#map(code & 15);
    if (code < 0xa0) return this.#array(code & 15);
    if (code < 0xc0) return this.#string(code & 31);
    if (code >= 0xe0) return code - 256;
    if (code === 0xc0) return undefined;
    if (code === 0xc2 || code === 0xc3) return code === 0xc3;
    if (code === 0xca || code === 0xcb) return unpackFloat(this.#take(4 << (code & 1)));
    if (code >= 0xcc && code <= 0xd3) return this.#integer(1 << (code & 3), code >= 0xd0);
    if (code >= 0xd9 && code <= 0xdb) return this.#string(this.#integer(1 << (code - 0xd9)));
    if (code < 0xdc) fail('Bad data format in input.');
    const count = this.#integer(2 << (code & 1));
    return code < 0xde ? this.#array(count) : this.#map(count);
  }

  #take(length: number): string {
    if (length > this.data.length - this.offset) fail('Missing bytes in input.');
    this.offset += length;
    return this.data.slice(this.offset - length, this.offset);
  }

  #integer(size: number, isSigned = false): number {
    return unpackInteger(this.#take(size), isSigned);
  }

  #string(length: number): string {
    const text = this.#take(length);
    allocateString(length);
    return text;
  }

  #array(count: number): Table {
    const table = new Table();
    descend(2);
    for (let i = 1; i <= count; i++) table.set(i, this.value());
    meter.depth -= 2;
    return table;
  }

  #map(count: number): Table {
    const table = new Table();
    descend(2);
    for (let i = 0; i < count; i++) {
      rawSet(table, this.value(), this.value(), failInLibrary);
    }
    meter.depth -= 2;
    return table;
  }
}

/**
 * Decodes up to `limit` values from `offset`, and returns the next offset followed by the values.
 * If `limit` and `offset` are both 0, returns all values and no offset.
 */
function unpack(data: string, limit: number, offset: number): Results {
  const { length } = data;
  if (offset < 0 || limit < 0) {
    fail(`Invalid request to unpack with offset of ${offset} and limit of ${length}.`);
  }
  if (offset > length) fail(`Start offset ${offset} greater than input length ${length}.`);
  const unpacksAll = limit === 0 && offset === 0;
  const unpacker = new Unpacker(data, offset);
  const values: Value[] = [];
  while (unpacker.offset < length && (unpacksAll || values.length < limit)) {
    if (values.push(unpacker.value()) < stackSlotsMax) continue;
    const advice = 'use unpack_one or unpack_limit instead.';
    fail(`stack overflow (too many return values at once; ${advice})`);
  }
  return unpacksAll ? values : [unpacker.offset === length ? -1 : unpacker.offset, ...values];
}

/** Pauses if that is due, so that the steps of several long calls do not add up. */
function afterPause(results: Results): Results {
  return isCodecPauseDue() ? runSteps(yieldBefore(results)) : results;
}

function* yieldBefore(results: Results): Steps<Results> {
  yield;
  return results;
}

export const cmsgpackLibrary = (): Table =>
  library({
    pack: (args) => afterPause(pack(args)),
    unpack: (args) => afterPause(unpack(stringAt(args, 0), 0, 0)),
    unpack_one: (args) => unpack(stringAt(args, 0), 1, int32At(args, 1, 0)),
    unpack_limit: (args) => unpack(stringAt(args, 0), int32At(args, 1), int32At(args, 2, 0)),
  });
