/** Lua's `string` library, in the C locale. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { fail } from '../callStack.js';
import { allocate, allocateString, charge, meter, StringBuilder } from '../meter.js';
import { callFromLibrary, index, toText } from '../operators.js';
import { isPauseDue } from '../pausing.js';
import {
  firstOf,
  isTrue,
  LuaFunction,
  type Results,
  Table,
  typeOf,
  type Value,
} from '../values.js';
import {
  Builtin,
  failOnArgument,
  functionAt,
  int32At,
  integerAt,
  library,
  pausable,
  stackSlotsMax,
  stringAt,
  untilZero,
} from './builtin.js';
import { format } from './format.js';
import { Matcher } from './patterns.js';

/** Returns an argument as a 1-based string position. Negative positions count from the end. */
function positionAt(
  args: Value[],
  argumentIndex: number,
  { length }: string,
  fallback?: number,
): number {
  const position = integerAt(args, argumentIndex, fallback);
  return position < 0 ? Math.max(length + position + 1, 0) : position;
}

function transformBytes(text: string, transform: (bytes: Uint8Array) => Uint8Array): string {
  allocateString(text.length);
  charge(40 + 2 * text.length);
  return latin1(transform(latin1Bytes(text)));
}

/** Returns a function that changes the case of the 26 letters whose codes start at `first`. */
const caseConverter = (first: number) => (args: Value[]) =>
  transformBytes(stringAt(args, 0), (bytes) =>
    bytes.map((code) => (code >= first && code < first + 26 ? code ^ 32 : code)),
  );

function byte(args: Value[]): Results {
  const text = stringAt(args, 0);
  const start = positionAt(args, 1, text, 1);
  const first = Math.max(start, 1);
  const last = Math.min(positionAt(args, 2, text, start), text.length);
  if (last - first + 1 + args.length > stackSlotsMax) {
    fail('stack overflow (string slice too long)');
  }
  const codes: Value[] = [];
  for (let i = first; i <= last; i++) codes.push(text.charCodeAt(i - 1));
  charge(codes.length);
  return codes;
}

function char(args: Value[]): string {
  let text = '';
  allocateString(32 * args.length);
  for (let i = 0; i < args.length; i++) {
    const code = int32At(args, i);
    text +=
      code >= 0 && code < 256 ? String.fromCharCode(code) : failOnArgument(i, 'invalid value');
  }
  return text;
}

/** Searches for plain text. JavaScript's own search is unmetered, and may take quadratic time. */
function findText(subject: string, text: string, start: number): number {
  if (text === '') return start;
  for (let from = start; ;) {
    const candidate = subject.indexOf(text[0]!, from);
    charge(4 + (((candidate < 0 ? subject.length : candidate) - from) >> 5));
    if (candidate < 0) return -1;
    let length = 1;
    while (length < text.length && subject[candidate + length] === text[length]) length++;
    charge(length);
    if (length === text.length) return candidate;
    from = candidate + 1;
  }
}

function* search(args: Value[], isFind: boolean): Steps<Results> {
  const subject = stringAt(args, 0);
  const text = stringAt(args, 1);
  const from = Math.min(Math.max(positionAt(args, 2, subject, 1) - 1, 0), subject.length);
  const pattern = untilZero(text);
  charge(pattern.length >> 1);
  if (isFind && (isTrue(args[3]) || !/[$%(*+.?[^-]/u.test(pattern))) {
    const start = findText(subject, text, from);
    return start < 0 ? undefined : [start + 1, start + text.length];
  }
  const isAnchored = pattern.startsWith('^');
  const matcher = new Matcher(subject, isAnchored ? pattern.slice(1) : pattern);
  for (let start = from; start <= (isAnchored ? from : subject.length); start++) {
    if (isPauseDue()) yield;
    const end = matcher.matchAt(start);
    if (end < 0) continue;
    if (!isFind) return matcher.captures(start, end);
    return [start + 1, end, ...matcher.captures(start, end, 0)];
  }
  return undefined;
}

function gmatch(args: Value[]): Results {
  const subject = stringAt(args, 0);
  const matcher = new Matcher(subject, untilZero(stringAt(args, 1)));
  let from = 0;
  allocate(512);
  return new Builtin(() => {
    meter.hiddenStateUses++;
    for (let start = from; start <= subject.length; start++) {
      const end = matcher.matchAt(start);
      if (end < 0) continue;
      from = Math.max(end, start + 1);
      return matcher.captures(start, end);
    }
    return [];
  });
}

/** Expands a replacement template: `%0` becomes the match, and `%1` to `%9` its captures. */
function expand(template: string, capture: (digit: number) => Value): string {
  const output = new StringBuilder();
  for (let offset = 0; ;) {
    const percent = template.indexOf('%', offset);
    output.add(template.slice(offset, percent < 0 ? undefined : percent));
    if (percent < 0) return output.build();
    const next = template[percent + 1] ?? '\0';
    output.add(next >= '0' && next <= '9' ? toText(capture(Number(next)))! : next);
    offset = percent + 2;
  }
}

function* gsub(args: Value[]): Steps<Results> {
  const subject = stringAt(args, 0);
  const pattern = untilZero(stringAt(args, 1));
  const countMax = int32At(args, 3, subject.length + 1);
  const source = toText(args[2]) ?? args[2];
  if (!(typeof source === 'string' || source instanceof Table || source instanceof LuaFunction)) {
    failOnArgument(2, 'string/function/table expected');
  }
  const isAnchored = pattern.startsWith('^');
  const matcher = new Matcher(subject, isAnchored ? pattern.slice(1) : pattern);
  const isLiteral = typeof source === 'string' && findText(source, '%', 0) < 0;
  const replacement = (start: number, end: number): Value => {
    if (source instanceof Table) return index(source, matcher.capture(0, start, end));
    if (typeof source !== 'string') {
      return firstOf(callFromLibrary(source, matcher.captures(start, end)));
    }
    if (isLiteral) return source;
    return expand(source, (digit) =>
      digit === 0 ? subject.slice(start, end) : matcher.capture(digit - 1, start, end),
    );
  };
  const output = new StringBuilder();
  let copiedEnd = 0;
  let count = 0;
  for (let start = 0; count < countMax && start <= (isAnchored ? 0 : subject.length);) {
    const end = matcher.matchAt(start);
    const value = end < 0 ? undefined : replacement(start, end);
    if (end >= 0) count++;
    if (isTrue(value)) {
      output.add(subject.slice(copiedEnd, start));
      output.add(toText(value) ?? fail(`invalid replacement value (a ${typeOf(value)})`));
      copiedEnd = end;
    }
    start = Math.max(end, start + 1);
    if (isPauseDue()) yield;
  }
  output.add(subject.slice(copiedEnd));
  return [output.build(), count];
}

export function stringLibrary(): Table {
  const iterate = new Builtin(gmatch);
  return library({
    byte,
    char,
    // Return only a bytecode header. The rest is not needed, as Redis cannot load bytecode either.
    dump: (args) => functionAt(args, 0) && '\x1bLuaQ',
    find: pausable((args) => search(args, true)),
    format,
    gfind: iterate,
    gmatch: iterate,
    gsub: pausable(gsub),
    len: (args) => stringAt(args, 0).length,
    lower: caseConverter(65),
    match: pausable((args) => search(args, false)),
    rep(args) {
      const text = stringAt(args, 0);
      const count = Math.max(int32At(args, 1), 0);
      allocateString(text.length * count);
      charge(20);
      return text.repeat(count);
    },
    reverse: (args) => transformBytes(stringAt(args, 0), (bytes) => bytes.toReversed()),
    sub(args) {
      const text = stringAt(args, 0);
      const start = Math.max(positionAt(args, 1, text), 1) - 1;
      const part = text.slice(start, positionAt(args, 2, text, -1));
      // Charge at most 16 bytes, because JavaScript does not copy a longer substring.
      allocateString(Math.min(part.length, 16));
      return part;
    },
    upper: caseConverter(97),
  });
}
