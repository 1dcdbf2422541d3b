/** The `cjson` library: its encoder and its settings. Each script starts with default settings. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { fail } from '../callStack.js';
import { charge, descend, meter, StringBuilder } from '../meter.js';
import { numberToString } from '../numbers.js';
import { isCodecPauseDue, runSteps, yieldAtDepth } from '../pausing.js';
import { Table, typeOf, type Value } from '../values.js';
import { failOnArgument, type Implementation, int32At, library, stringAt } from './builtin.js';
import { JsonDecoder, jsonNull } from './jsonDecoder.js';

export class JsonSettings {
  convertsSparseArrays: boolean | 'null' = false;
  sparseRatio = 2;
  sparseLengthMin = 10;
  encodeNestingMax = 1000;
  decodeNestingMax = 1000;
  precision = 14;
  keepsBuffer: boolean | 'null' = true;
  encodesInvalidNumbers: boolean | 'null' = false;
  decodesInvalidNumbers: boolean | 'null' = true;
}

const escapes = new Map(
  Object.entries({ '"': '"', '\\': '\\', '/': '/', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r' }),
).set('\t', 't');
const needsEscape = /[^ !#-.0-[\]-~\x80-\xff]/g;

function escape(character: string): string {
  charge(16);
  const letter = escapes.get(character);
  return `\\${letter ?? `u${character.charCodeAt(0).toString(16).padStart(4, '0')}`}`;
}

function failOnValue(value: Value, reason: string): never {
  return fail(`Cannot serialise ${typeOf(value)}: ${reason}`);
}

class JsonEncoder {
  readonly output = new StringBuilder();

  constructor(private readonly settings: JsonSettings) {}

  *encode(value: Value): Steps<string> {
    if (value instanceof Table) yield* this.#addTable(value, 1);
    else this.#addScalar(value);
    return this.output.build();
  }

  #addScalar(value: Value): void {
    const { output } = this;
    if (typeof value === 'string') return output.add(quote(value));
    if (typeof value === 'number') return output.add(this.#number(value));
    if (typeof value === 'boolean') return output.add(String(value));
    if (value === undefined || value === jsonNull) return output.add('null');
    failOnValue(value, 'type not supported');
  }

  *#addTable(table: Table, nesting: number): Steps<void> {
    const { output } = this;
    if (nesting > this.settings.encodeNestingMax) {
      fail(`Cannot serialise, excessive nesting (${nesting})`);
    }
    descend(2);
    const length = this.#arrayLength(table);
    for (let i = 1; i <= length; i++) {
      output.add(i === 1 ? '[' : ',');
      const value = table.get(i);
      if (value instanceof Table) yield* this.#addTable(value, nesting + 1);
      else this.#addScalar(value);
      if (isCodecPauseDue()) yield* yieldAtDepth();
    }
    if (length === 0) output.add('{');
    let position = length === 0 ? table.seek(0) : -1;
    for (let separator = ''; position >= 0; position = table.seek(position + 1), separator = ',') {
      const key = table.keyAt(position);
      const name = typeof key === 'number' ? this.#number(key) : key;
      if (typeof name !== 'string') failOnValue(key, 'table key must be a number or string');
      output.add(`${separator}${quote(name)}:`);
      const value = table.valueAt(position);
      if (value instanceof Table) yield* this.#addTable(value, nesting + 1);
      else this.#addScalar(value);
      if (isCodecPauseDue()) yield* yieldAtDepth();
    }
    output.add(length === 0 ? '}' : ']');
    meter.depth -= 2;
  }

  #number(value: number): string {
    const { encodesInvalidNumbers, precision } = this.settings;
    if (Number.isFinite(value)) return numberToString(value, precision);
    if (encodesInvalidNumbers === false) failOnValue(value, 'must not be NaN or Inf');
    if (encodesInvalidNumbers === 'null') return 'null';
    return Number.isNaN(value) ? 'nan' : numberToString(value);
  }

  /** Returns the length of a table that is to be encoded as a JSON array, or 0 for an object. */
  #arrayLength(table: Table): number {
    let length = 0;
    let count = 0;
    for (
      let position = table.seek(0);
      position >= 0;
      position = table.seek(position + 1), count++
    ) {
      const key = table.keyAt(position);
      if (typeof key !== 'number' || !Number.isInteger(key) || key < 1) return 0;
      length = Math.max(length, key);
    }
    const { sparseRatio, sparseLengthMin, convertsSparseArrays } = this.settings;
    if (sparseRatio === 0 || length <= Math.max(count * sparseRatio, sparseLengthMin))
      return length;
    return convertsSparseArrays ? 0 : failOnValue(table, 'excessively sparse array');
  }
}

function quote(text: string): string {
  charge(10 + (text.length >> 2));
  return `"${text.replace(needsEscape, escape)}"`;
}

type SettingName<T> = {
  [Name in keyof JsonSettings]: JsonSettings[Name] extends T ? Name : never;
}[keyof JsonSettings];
/** Changes a setting to the argument at `index`, unless that is nil. Returns the setting. */
type OptionAccessor = (settings: JsonSettings, args: Value[], index: number) => Value;

function integerOption(name: SettingName<number>, min: number, max = 0x7fff_ffff): OptionAccessor {
  return (settings, args, index) => {
    const value = int32At(args, index, settings[name]);
    if (value < min || value > max) failOnArgument(0, `expected integer between ${min} and ${max}`);
    return (settings[name] = value);
  };
}

function switchOption(name: SettingName<boolean | 'null'>, allowsNull = false): OptionAccessor {
  return (settings, args, index) => {
    const value = args[index];
    if (value === undefined) return settings[name];
    if (typeof value === 'boolean') return (settings[name] = value);
    const word = stringAt(args, index);
    if (word === 'on' || word === 'off') return (settings[name] = word === 'on');
    if (word === 'null' && allowsNull) return (settings[name] = word);
    return failOnArgument(index, `invalid option '${word}'`);
  };
}

function onlyArgument(args: Value[]): Value[] {
  return args.length === 1 ? args : failOnArgument(0, 'expected 1 argument');
}

/** Builds the `cjson` table. `settings` returns the running script's JSON settings. */
export function cjsonLibrary(settings: () => JsonSettings): Table {
  const configFunction =
    (options: readonly OptionAccessor[]): Implementation =>
    (args) => {
      if (args.length > options.length) failOnArgument(options.length, 'found too many arguments');
      return options.map((option, index) => option(settings(), args, index));
    };
  return library({
    _NAME: 'cjson',
    _VERSION: '2.1.0',
    decode(args) {
      const { decodeNestingMax, decodesInvalidNumbers } = settings();
      const text = stringAt(onlyArgument(args), 0);
      const decoder = new JsonDecoder(text, decodeNestingMax, decodesInvalidNumbers === true);
      return runSteps(decoder.decode());
    },
    decode_invalid_numbers: configFunction([switchOption('decodesInvalidNumbers')]),
    decode_max_depth: configFunction([integerOption('decodeNestingMax', 1)]),
    encode: (args) => runSteps(new JsonEncoder(settings()).encode(onlyArgument(args)[0])),
    encode_invalid_numbers: configFunction([switchOption('encodesInvalidNumbers', true)]),
    encode_keep_buffer: configFunction([switchOption('keepsBuffer')]),
    encode_max_depth: configFunction([integerOption('encodeNestingMax', 1)]),
    encode_number_precision: configFunction([integerOption('precision', 1, 14)]),
    encode_sparse_array: configFunction([
      switchOption('convertsSparseArrays'),
      integerOption('sparseRatio', 0),
      integerOption('sparseLengthMin', 0),
    ]),
    new() {
      const ownSettings = new JsonSettings();
      charge(500);
      return cjsonLibrary(() => ownSettings);
    },
    null: jsonNull,
  });
}
