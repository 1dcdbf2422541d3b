/** The `struct` library, with the sizes and byte order of x86-64 on every server. */
import { fail } from '../callStack.js';
import { allocateString, charge, StringBuilder } from '../meter.js';
import { toNumber } from '../operators.js';
import type { Results, Table, Value } from '../values.js';
import { packFloat, packInteger, unpackFloat, unpackInteger } from './binary.js';
import {
  failOnArgument,
  integerAt,
  library,
  numberAt,
  stackSlotsMax,
  stringAt,
  untilZero,
} from './builtin.js';

interface Field {
  readonly letter: string;
  /** The field's size in bytes, or 0 for a string of variable length. */
  readonly size: number;
  readonly alignment: number;
  readonly isLittleEndian: boolean;
}

const integerBytesMax = 32;
/** The size in bytes of each format letter. A number after `c`, `i` or `I` overrides the size. */
const sizes = new Map(
  Object.entries({ b: 1, B: 1, h: 2, H: 2, i: 4, I: 4, l: 8, L: 8, T: 8, f: 4, d: 8, x: 1, c: 1 }),
).set('s', 0);

function* fieldsOf(args: readonly Value[]): Generator<Field> {
  const format = untilZero(stringAt(args, 0));
  let isLittleEndian = true;
  let alignmentMax = 1;
  for (const [option] of format.matchAll(/[ciI!]\d*|[^]/gu)) {
    charge(60 + option.length);
    const letter = option[0]!;
    const number = option.length > 1 ? Number(option.slice(1)) : undefined;
    if (number !== undefined && number > 0x7fff_ffff) fail('integral size overflow');
    const size = number ?? sizes.get(letter);
    if (letter === '<' || letter === '>') {
      isLittleEndian = letter === '<';
    } else if (letter === '!') {
      alignmentMax = number ?? 8;
      if (alignmentMax === 0 || (alignmentMax & (alignmentMax - 1)) !== 0) {
        fail(`alignment ${alignmentMax} is not a power of 2`);
      }
    } else if (size !== undefined) {
      if (letter !== 'c' && size > integerBytesMax) {
        fail(`integral size ${size} is larger than limit of ${integerBytesMax}`);
      }
      const alignment = letter === 'c' || size === 0 ? 1 : Math.min(size, alignmentMax);
      yield { letter, size, alignment, isLittleEndian };
    } else if (letter !== ' ') {
      failOnArgument(0, `invalid format option '${letter}'`);
    }
  }
}

const paddingAt = (offset: number, { alignment }: Field): number =>
  (alignment - (offset & (alignment - 1))) & (alignment - 1);

const isFloat = ({ letter }: Field): boolean => letter === 'f' || letter === 'd';

/** Converts between big-endian bytes and the field's byte order. */
const inFieldByteOrder = (text: string, { isLittleEndian }: Field): string =>
  isLittleEndian ? text.split('').toReversed().join('') : text;

function pack(args: Value[]): string {
  const output = new StringBuilder();
  // The reference implementation reports a missing argument as nil.
  const values = [...args, undefined];
  let index = 1;
  for (const field of fieldsOf(args)) {
    const { letter, size } = field;
    output.add('\0'.repeat(paddingAt(output.length, field)));
    if (letter === 'x') {
      output.add('\0');
    } else if (letter === 'c' || letter === 's') {
      const text = stringAt(values, index++);
      if (text.length < size) failOnArgument(index, 'string too short');
      output.add(letter === 's' ? `${text}\0` : text.slice(0, size || undefined));
    } else {
      const value = numberAt(values, index++);
      output.add(inFieldByteOrder((isFloat(field) ? packFloat : packInteger)(value, size), field));
    }
  }
  return output.build();
}

function unpack(args: Value[]): Results {
  stringAt(args, 0);
  const data = stringAt(args, 1);
  let offset = integerAt(args, 2, 1) - 1;
  if (offset === -1) failOnArgument(2, 'offset must be 1 or greater');
  const take = (size: number): string => {
    if (offset < 0 || !(size >= 0 && offset + size <= data.length)) {
      failOnArgument(1, 'data string too short');
    }
    allocateString(size);
    offset += size;
    return data.slice(offset - size, offset);
  };
  const values: Value[] = [];
  for (const field of fieldsOf(args)) {
    const { letter, size } = field;
    offset += paddingAt(offset, field);
    const text = take(size);
    if (values.length >= stackSlotsMax) fail('stack overflow (too many results)');
    if (letter === 's') {
      const end = data.indexOf('\0', offset);
      if (end < 0) fail('unfinished string in data');
      values.push(take(end + 1 - offset).slice(0, -1));
    } else if (letter === 'c' && size === 0) {
      const length = toNumber(values.pop()) ?? fail("format 'c0' needs a previous size");
      values.push(take(Math.trunc(length)));
    } else if (letter === 'c') {
      values.push(text);
    } else if (letter !== 'x') {
      const bytes = inFieldByteOrder(text, field);
      values.push(isFloat(field) ? unpackFloat(bytes) : unpackInteger(bytes, letter >= 'a'));
    }
  }
  return [...values, offset + 1];
}

function sizeOf(args: Value[]): number {
  let total = 0;
  for (const field of fieldsOf(args)) {
    if (field.letter === 's') failOnArgument(0, "option 's' has no fixed size");
    if (field.letter === 'c' && field.size === 0)
      failOnArgument(0, "option 'c0' has no fixed size");
    total += paddingAt(total, field) + field.size;
  }
  return total;
}

export const structLibrary = (): Table => library({ pack, size: sizeOf, unpack });
