/** Parses JSON as `cjson.decode` does, with the same syntax extensions and error messages. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import { latin1 } from '../../../platform/redis/protocol/latin1.js';
import { fail } from '../callStack.js';
import { allocateString, charge, descend, meter, StringBuilder } from '../meter.js';
import { readNumber } from '../numbers.js';
import { isCodecPauseDue, yieldAtDepth } from '../pausing.js';
import { Table, Userdata, type Value } from '../values.js';

export const jsonNull = new Userdata();

const punctuation = new Map(
  Object.entries({
    '{': 'T_OBJ_BEGIN',
    '}': 'T_OBJ_END',
    '[': 'T_ARR_BEGIN',
    ']': 'T_ARR_END',
    ':': 'T_COLON',
    ',': 'T_COMMA',
    '\0': 'T_END',
  }),
);
const literals = [
  ['true', 'T_BOOLEAN', true],
  ['false', 'T_BOOLEAN', false],
  ['null', 'T_NULL', jsonNull],
] as const;
const escapes = new Map(
  Object.entries({ '"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' }),
);
const plainText = /[^"\\\0]*/y;
const unicodeEscape = /\\u(?!d[89a-f])[\da-f]{4}|\\ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}/iy;
const nonstandardNumber = /\+|-?(?:0[x\d]|inf|nan)/iy;

export class JsonDecoder {
  #offset = 0;
  #nesting = 0;
  /** The current token's type, or an error description if the token is invalid. */
  #type = '';
  #start = 0;
  #value: Value;

  constructor(
    private readonly text: string,
    private readonly nestingMax: number,
    private readonly allowsNonstandardNumbers: boolean,
  ) {}

  *decode(): Steps<Value> {
    const { text } = this;
    if (text.length >= 2 && (text[0] === '\0' || text[1] === '\0')) {
      fail('JSON parser does not support UTF-16 or UTF-32');
    }
    charge(text.length >> 1);
    this.#next();
    const value = this.#value ?? (yield* this.#table());
    if (this.#next() !== 'T_END') this.#fail('the end');
    return value;
  }

  #fail(expected: string): never {
    return fail(`Expected ${expected} but found ${this.#type} at character ${this.#start + 1}`);
  }

  /** Parses the object or array that begins with the current token. */
  *#table(): Steps<Table> {
    const isObject = this.#type === 'T_OBJ_BEGIN';
    if (!isObject && this.#type !== 'T_ARR_BEGIN') this.#fail('value');
    if (++this.#nesting > this.nestingMax) {
      fail(`Found too many nested data structures (${this.#nesting}) at character ${this.#offset}`);
    }
    descend(2);
    const table = new Table();
    const end = isObject ? 'T_OBJ_END' : 'T_ARR_END';
    for (let count = 1, isOpen = this.#next() !== end; isOpen; count++) {
      const key = isObject ? this.#key() : count;
      table.set(key, this.#value ?? (yield* this.#table()));
      if (isCodecPauseDue()) yield* yieldAtDepth();
      isOpen = this.#next() !== end;
      if (isOpen && this.#type !== 'T_COMMA') {
        this.#fail(`comma or ${isObject ? 'object' : 'array'} end`);
      }
      if (isOpen) this.#next();
    }
    meter.depth -= 2;
    this.#nesting--;
    return table;
  }

  #key(): Value {
    if (this.#type !== 'T_STRING') this.#fail('object key string');
    const key = this.#value;
    if (this.#next() !== 'T_COLON') this.#fail('colon');
    this.#next();
    return key;
  }

  #next(): string {
    const { text } = this;
    charge(8);
    while (' \t\n\r'.includes(text[this.#offset] ?? '\0')) this.#offset++;
    this.#start = this.#offset;
    this.#value = undefined;
    const first = text[this.#offset] ?? '\0';
    const type = punctuation.get(first);
    if (type !== undefined) this.#offset++;
    return (this.#type = type ?? (first === '"' ? this.#string() : this.#word(first)));
  }

  /** Returns the end offset of a sticky pattern's match at the current offset, or -1 if none. */
  #endOf(pattern: RegExp): number {
    pattern.lastIndex = this.#offset;
    return pattern.test(this.text) ? pattern.lastIndex : -1;
  }

  #word(first: string): string {
    for (const [word, type, value] of literals) {
      if (first !== word[0] || !this.text.startsWith(word, this.#offset)) continue;
      this.#offset += word.length;
      this.#value = value;
      return type;
    }
    charge(30);
    const isStandard = this.#endOf(nonstandardNumber) < 0;
    const startsAsNumber = first === '-' || (first >= '0' && first <= '9');
    const isAllowed = isStandard ? startsAsNumber : this.allowsNonstandardNumbers;
    const number = isAllowed ? readNumber(this.text, this.#offset) : undefined;
    if (number === undefined) {
      return isAllowed || startsAsNumber ? 'invalid number' : 'invalid token';
    }
    [this.#value, this.#offset] = number;
    return 'T_NUMBER';
  }

  #string(): string {
    const { text } = this;
    let output: StringBuilder | undefined;
    for (this.#offset++; ;) {
      const part = text.slice(this.#offset, this.#endOf(plainText));
      this.#offset += part.length;
      allocateString(part.length);
      if (text[this.#offset] === '"') {
        this.#offset++;
        this.#value = output === undefined ? part : output.build() + part;
        return 'T_STRING';
      }
      const letter = text[this.#offset] === '\\' ? (text[this.#offset + 1] ?? '') : undefined;
      const escaped = letter === undefined ? undefined : this.#escape(letter);
      if (escaped === undefined) {
        this.#start = this.#offset;
        if (letter === undefined) return 'unexpected end of string';
        return letter === 'u' ? 'invalid unicode escape code' : 'invalid escape code';
      }
      (output ??= new StringBuilder()).add(part + escaped);
    }
  }

  #escape(letter: string): string | undefined {
    if (letter !== 'u') {
      if (escapes.has(letter)) this.#offset += 2;
      return escapes.get(letter);
    }
    const end = this.#endOf(unicodeEscape);
    const sequence = this.text.slice(this.#offset, end);
    if (end < 0 || sequence.includes('U')) return undefined;
    charge(100);
    this.#offset = end;
    return latin1(encoder.encode(JSON.parse(`"${sequence}"`) as string));
  }
}
