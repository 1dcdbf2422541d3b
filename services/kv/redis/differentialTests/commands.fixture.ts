/**
 * Generates single commands from the syntax in the command table, so that a new command or option
 * is tested without a change here. Keys and members come from small pools, so that commands meet.
 */
import * as fc from 'fast-check';
import {
  type ArgumentSpec,
  commandArguments,
} from '../../../platform/redis/commands/commandSyntax.js';
import type { CommandInfo } from '../../../platform/redis/protocol/commandInfo.js';

export type Words = readonly string[];

type Word = fc.Arbitrary<string>;

const oneOf = (words: string): Word => fc.constantFrom(...words.split(' '));
const between = (min: number, max: number): Word => fc.integer({ min, max }).map(String);
const joined = (...parts: Word[]): Word => fc.tuple(...parts).map((words) => words.join(''));

/** Chooses among arbitraries in proportion to their weights. */
export function weighted<T>(...choices: [number, fc.Arbitrary<T>][]): fc.Arbitrary<T> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

/** The first letter of the keys that usually have a type. */
const prefixByGroup: Readonly<Record<string, string>> = {
  string: 't',
  bitmap: 't',
  hash: 'h',
  list: 'l',
  set: 's',
  'sorted-set': 'z',
  stream: 'x',
};
export const keyWithPrefix = (prefixes: string): Word => joined(oneOf(prefixes), oneOf('0 1 2'));
export const anyKey: Word = weighted(
  [20, keyWithPrefix('t h l s z x')],
  [1, fc.constantFrom('', '\xff\0\r\n')],
);
/** A sorted set whose scores are all 0, without which Redis leaves lexical ranges unspecified. */
export const lexicalKey = 'lexical';

/** The number of members that a large collection has. */
export const largeSize = 600;
export const member: Word = weighted(
  [10, between(-3, 12)],
  [8, fc.constantFrom('a', 'b', 'c', 'ab', '', '\xff\0', 'a\r\nb', '1.5', '9223372036854775807')],
  [3, joined(oneOf('m'), between(0, largeSize))],
  [1, fc.uint8Array({ maxLength: 8 }).map((bytes) => String.fromCharCode(...bytes))],
  [1, fc.constantFrom(70, 1500, 3000).map((length) => 'long'.padEnd(length, '.'))],
);
const score = weighted([7, between(-3, 6)], [3, oneOf('1.5 0.1 -inf +inf 1e17 7.4e15 -2.25 1e-7')]);
const smallInteger = weighted([14, between(0, 4)], [5, between(-6, 8)], [1, between(-700, 700)]);
const streamId = fc.oneof(between(0, 30), joined(between(0, 30), oneOf('-0 -1 -2')));
const maybeExclusive = fc.constantFrom('', '', '(');
const lexicalBound = weighted([3, oneOf('- +')], [7, joined(oneOf('( ['), member)]);

/**
 * An expiry that has passed, or is too far away to pass during a test. Two of them are hardly ever
 * so close that the servers' clocks decide which is later.
 */
function expiry(secondsMin: number, unitsPerSecond: number): Word {
  const [min, max] = [secondsMin * unitsPerSecond, (secondsMin + 1e9) * unitsPerSecond];
  return weighted([9, fc.noShrink(fc.noBias(between(min, max)))], [1, oneOf('0 -1')]);
}

const wordByPlaceholder: Readonly<Record<string, Word>> = {
  field: member,
  member,
  element: member,
  pivot: member,
  value: member,
  message: member,
  channel: member,
  score,
  weight: score,
  amount: oneOf('1.5 2 -0.25 1e3 .5'),
  cursor: oneOf('0'),
  timeout: oneOf('0 1 0.01'),
  threshold: between(0, 20),
  seconds: expiry(1e4, 1),
  milliseconds: expiry(1e4, 1000),
  'unix-time-seconds': expiry(8e9, 1),
  'unix-time-milliseconds': expiry(8e9, 1000),
  'destination-db': oneOf('0 0 1'),
  group: fc.constantFrom('g', 'g', 'g', 'g', 'g\0', ''),
  consumer: fc.constantFrom('a', 'b', 'b', '\0\xff', ''),
  'min-idle-time': oneOf('0 0 0 -1 100000000'),
  bit: oneOf('0 1'),
  encoding: joined(oneOf('i u'), oneOf('1 2 5 8 16 33 63 64')),
  integer: weighted(
    [6, between(-130, 260)],
    [1, oneOf('9223372036854775807 -9223372036854775808')],
  ),
  type: oneOf('string hash list set zset stream'),
};

function keyFor({ name, group }: CommandInfo): Word {
  if (name.includes('lex')) return weighted([15, oneOf(lexicalKey)], [1, keyWithPrefix('t l s')]);
  if (name.startsWith('sort')) return keyWithPrefix('l l s z t');
  const prefix = /^z(union|inter|diff)/u.test(name) ? 'z z z s' : prefixByGroup[group];
  return prefix === undefined ? anyKey : weighted([15, keyWithPrefix(prefix)], [1, anyKey]);
}

function wordFor(placeholder: string, command: CommandInfo): Word {
  const { name, group } = command;
  if (/^(key\d?|newkey|source|destination|src|dst)$/u.test(placeholder)) return keyFor(command);
  if (placeholder === 'pattern' && name.startsWith('sort'))
    return oneOf('t* h*->a h*->1 # nosort h*->');
  if (placeholder === 'pattern') return oneOf('* a* 1* [ab] ?0 [^h-s]* m1?? \\a');
  if (placeholder === 'increment' && name === 'zincrby') return score;
  if (placeholder === 'increment' && name === 'hincrbyfloat') return wordByPlaceholder.amount!;
  if (placeholder === 'increment' && name === 'bitfield') return wordByPlaceholder.integer!;
  if (placeholder === 'offset' && group === 'bitmap')
    return weighted(
      [8, between(0, 70)],
      [2, joined(oneOf('#'), between(0, 4))],
      [1, oneOf('40000')],
    );
  if (placeholder === 'id' && name === 'xreadgroup')
    return weighted([3, oneOf('> > 0')], [1, streamId]);
  if (placeholder === 'min' || placeholder === 'max')
    return name.includes('lex') ? lexicalBound : joined(maybeExclusive, score);
  if (placeholder === 'count' && name.endsWith('scan')) return oneOf('1 10000 10000');
  if (group === 'stream' && (placeholder === 'start' || placeholder === 'end'))
    return fc.oneof(oneOf('- +'), joined(maybeExclusive, streamId));
  if (group === 'stream' && placeholder.endsWith('id'))
    return weighted(
      [4, streamId],
      [1, name === 'xadd' ? joined(between(0, 30), oneOf('-*')) : oneOf('$')],
    );
  return wordByPlaceholder[placeholder] ?? smallInteger;
}

/** The words for some placeholders, in place of the usual ones. */
type WordOverrides = Readonly<Record<string, Word>>;

const concatenated = (parts: readonly fc.Arbitrary<Words>[]): fc.Arbitrary<Words> =>
  fc.tuple(...parts).map((lists) => lists.flat());

/** Generates an argument. Every repeated argument of a command occurs `count` times. */
function argumentOf(
  spec: ArgumentSpec,
  command: CommandInfo,
  count: number,
  overrides: WordOverrides,
): fc.Arbitrary<Words> {
  const { name, type, token, isOptional, isMultiple } = spec;
  const parts = spec.parts?.map((part) => argumentOf(part, command, count, overrides));
  const keyword = token === undefined ? [] : [fc.constantFrom([token], [token.toLowerCase()])];
  let value: fc.Arbitrary<Words>;
  if (parts !== undefined) value = type === 'oneof' ? fc.oneof(...parts) : concatenated(parts);
  else if (type === 'pure-token') value = fc.constant([]);
  else if (name === 'numkeys') value = fc.constant([String(count)]);
  else value = (overrides[name] ?? wordFor(name, command)).map((word) => [word]);
  const values = Array.from({ length: isMultiple ? count : 1 }, () => value);
  if (!isOptional) return concatenated([...keyword, ...values]);
  const present = concatenated(values.flatMap((each) => [...keyword, each]));
  return weighted<Words>([2, fc.constant([])], [1, present]);
}

const oddWords: Words = [
  ...', 1,1 ,\xff,1\0'.split(','),
  ...'abc -1 0 -0 +1 01 1.5 .5 5. 1e2 0x10 1e400 1e-400 inf -inf nan 4294967296'.split(' '),
  ...'9223372036854775807 9223372036854775808 -9223372036854775807 -9223372036854775808'.split(' '),
  ...'( (1 (- [a - + * $ > ~ = 1- 1-* 0-0 18446744073709551615-18446744073709551615'.split(' '),
  ...'count limit withscores withvalues rev nx xx gt get keepttl persist streams left min'.split(
    ' ',
  ),
];

/** Replaces, removes or inserts one argument. */
function damaged(valid: fc.Arbitrary<Words>): fc.Arbitrary<Words> {
  const edit = fc.constantFrom('replace', 'replace', 'replace', 'remove', 'insert');
  return fc
    .tuple(valid, fc.nat(100), edit, fc.constantFrom(...oddWords))
    .map(([words, position, kind, word]) => {
      const index = position % (words.length + (kind === 'insert' ? 1 : 0)) || 0;
      const rest = words.slice(kind === 'insert' ? index : index + 1);
      return [...words.slice(0, index), ...(kind === 'remove' ? [] : [word]), ...rest];
    });
}

/**
 * Generates calls of a command. A repeated argument occurs as often as one of `counts` says. About
 * one call in seven has a damaged argument.
 */
export function callsOf(
  command: CommandInfo,
  counts = [1, 2, 3],
  overrides: WordOverrides = {},
): fc.Arbitrary<Words> {
  const specs = commandArguments(command.syntax);
  const valid = fc.oneof(
    ...counts.map((count) =>
      concatenated(specs.map((spec) => argumentOf(spec, command, count, overrides))),
    ),
  );
  return weighted([6, valid], [1, damaged(valid)]).map((words) => [
    ...command.name.split('|'),
    ...words,
  ]);
}
