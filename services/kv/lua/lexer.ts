/** Splits the source of a Lua 5.1 chunk into tokens. */
import { isSpace, readNumber } from './numbers.js';

/** A syntax error in Lua source. The message starts with the position. */
export class LuaSyntaxError extends Error {}

export interface Token {
  /** `<name>`, `<string>`, `<number>`, `<eof>`, or the keyword or symbol itself. */
  readonly kind: string;
  /** The token's text, as it is quoted in error messages. */
  readonly text: string;
  readonly value: string | number;
  /** The line on which the token ends. */
  readonly line: number;
}

const keywords = new Set(
  (
    'and break do else elseif end false for function if in local nil not or repeat return then ' +
    'true until while'
  ).split(' '),
);
const escapes = new Map(
  Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }),
);

const namePattern = /[A-Za-z_]\w*/y;
const numeralPattern = /\.?\d[\d.]*(?:[Ee][+-]?)?\w*/y;
const symbolPattern = /\.{1,3}|[=<>~]=|[^]/y;
const longBracketPattern = /\[=*\[?/y;
const restOfLinePattern = /[^\r\n]*/y;
const plainTextPattern = /[^\r\n\\'"[\]]*/y;
const decimalEscapePattern = /\d{1,3}/y;

export class Lexer {
  #offset = 0;
  #line = 1;

  constructor(
    private readonly source: string,
    private readonly chunk: string,
  ) {}

  fail(message: string, near?: string): never {
    const suffix = near === undefined ? '' : ` near '${near.split('\0', 1)[0]}'`;
    throw new LuaSyntaxError(`${this.chunk}:${this.#line}: ${message}${suffix}`);
  }

  next(): Token {
    this.#skipSpaceAndComments();
    const first = this.source[this.#offset];
    if (first === undefined) return this.#token('<eof>');
    const name = this.#take(namePattern);
    if (name !== '') return this.#token(keywords.has(name) ? name : '<name>', name);
    if (first === '"' || first === "'") return this.#quotedString(first);
    if (first === '[') return this.#bracket();
    const numeral = this.#take(numeralPattern);
    if (numeral !== '') {
      const [value, end] = readNumber(numeral, 0)!;
      if (end < numeral.length) this.fail('malformed number', numeral);
      return this.#token('<number>', numeral, value);
    }
    const symbol = this.#take(symbolPattern);
    const code = symbol.charCodeAt(0);
    return this.#token(symbol, code < 32 || code === 127 ? `char(${code})` : symbol);
  }

  #token(kind: string, text = kind, value: string | number = text): Token {
    return { kind, text, value, line: this.#line };
  }

  /** Consumes and returns the match of a sticky pattern. Returns '' if it does not match. */
  #take(pattern: RegExp): string {
    const start = this.#offset;
    pattern.lastIndex = start;
    if (!pattern.test(this.source)) return '';
    this.#offset = pattern.lastIndex;
    return this.source.slice(start, this.#offset);
  }

  /** Consumes one of `\n`, `\r`, `\r\n` and `\n\r`, if it is next. */
  #takeLineBreak(): boolean {
    const first = this.source[this.#offset];
    if (first !== '\n' && first !== '\r') return false;
    this.#offset += this.source[this.#offset + 1] === (first === '\n' ? '\r' : '\n') ? 2 : 1;
    this.#line++;
    return true;
  }

  #skipSpaceAndComments(): void {
    for (;;) {
      if (this.#takeLineBreak()) continue;
      if (isSpace(this.source.charCodeAt(this.#offset))) {
        this.#offset++;
        continue;
      }
      if (!this.source.startsWith('--', this.#offset)) return;
      this.#offset += 2;
      const opening = this.#take(longBracketPattern);
      if (opening.length > 1 && opening.endsWith('[')) this.#longText(opening, 'comment');
      else this.#take(restOfLinePattern);
    }
  }

  #bracket(): Token {
    const opening = this.#take(longBracketPattern);
    if (opening === '[') return this.#token('[');
    if (!opening.endsWith('[')) this.fail('invalid long string delimiter', opening);
    const value = this.#longText(opening, 'string');
    return this.#token('<string>', opening + value + opening.replaceAll('[', ']'), value);
  }

  #longText(opening: string, what: 'string' | 'comment'): string {
    const closing = opening.replaceAll('[', ']');
    let text = '';
    this.#takeLineBreak();
    for (;;) {
      text += this.#take(plainTextPattern);
      if (this.#offset >= this.source.length) this.fail(`unfinished long ${what}`, '<eof>');
      if (this.source.startsWith(closing, this.#offset)) break;
      text += this.#takeLineBreak() ? '\n' : this.source[this.#offset++];
    }
    this.#offset += closing.length;
    return text;
  }

  #quotedString(quote: string): Token {
    let text = '';
    this.#offset++;
    for (;;) {
      text += this.#take(plainTextPattern);
      const next = this.source[this.#offset++];
      if (next === quote) return this.#token('<string>', quote + text + quote, text);
      if (next === undefined) this.fail('unfinished string', '<eof>');
      if (next === '\n' || next === '\r') this.fail('unfinished string', quote + text);
      text += next === '\\' ? this.#escape(quote + text) : next;
    }
  }

  #escape(textSoFar: string): string {
    if (this.#takeLineBreak()) return '\n';
    const digits = this.#take(decimalEscapePattern);
    if (Number(digits) > 255) this.fail('escape sequence too large', textSoFar);
    if (digits !== '') return String.fromCharCode(Number(digits));
    const letter = this.source[this.#offset++] ?? '';
    return escapes.get(letter) ?? letter;
  }
}
