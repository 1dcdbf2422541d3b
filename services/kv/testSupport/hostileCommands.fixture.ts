/**
 * Generates expensive calls of any command of the table, and the data that makes them expensive.
 * The calls come from the command's syntax, so a new command needs no change here.
 */
import * as fc from 'fast-check';
import { callsOf, weighted } from '../redis/differentialTests/commands.fixture.js';
import type { StoreCommand } from '../store/commands/command.js';
import { encodeUpdate } from '../store/commands/pubSubCommands.js';
import type { TestStore } from './testStore.fixture.js';

type Words = readonly string[];

/** The length of a long key, value or element, and the size of a large collection. */
export const longLength = 100_000;
const largeSize = 2_000;

const long = 'a'.repeat(longLength);

/** For each type, key 0 has many elements, key 1 has long ones, and key 2 is missing. */
export function fillWithHostileData(store: TestStore): void {
  const many = Array.from({ length: largeSize }, (_, i) => String(i));
  for (const [key, elements] of [many, [long, '1']].entries()) {
    store.run(['RPUSH', `l${key}`, ...elements]);
    store.run(['SADD', `s${key}`, ...elements]);
    store.run(['HSET', `h${key}`, ...elements.flatMap((element) => [element, element])]);
    store.run(['ZADD', `z${key}`, ...elements.flatMap((element, i) => [String(i % 7), element])]);
    for (const element of elements.slice(0, 300))
      store.run(['XADD', `x${key}`, '1-*', 'f', element]);
    store.run(`XGROUP CREATE x${key} g 0`);
    store.run(`XREADGROUP GROUP g b COUNT ${key === 0 ? 150 : 1} STREAMS x${key} >`);
  }
  store.run(['ZADD', 'lexical', '0', long, '0', `${long}b`, '0', 'b']);
  store.run(['MSET', 't0', '9'.repeat(2_000), 't1', long, long, '1']);
  store.run(['MSET', ...many.slice(0, 500).flatMap((key) => [key, key])]);
  const topics = many
    .slice(0, 20)
    .flatMap((n) => [`1*${'?'.repeat(500)}${n}*`, `0${long.slice(0, 4_000)}${n}`]);
  const changes = topics.map((topic) => [topic, 1] as const);
  store.submit(encodeUpdate({ id: 'p', sequence: 1, isFirst: true, receivedIndex: 0, changes }));
}

const pattern = fc.constantFrom(
  `*${long.slice(0, 50_000)}b*`,
  `*${'?'.repeat(100)}b*`,
  `*[${'bc'.repeat(50)}]*`,
  '*a'.repeat(20_000),
  '*',
  't*',
);

const hostileWord = fc.constantFrom(
  long,
  `[${long}`,
  long.slice(0, 4_096),
  '9'.repeat(5_000),
  `${'9'.repeat(5_000)}x`,
  '0'.repeat(longLength),
  ...'1e4900 1e-4900 0 -1 - + -inf +inf * t1 400000 -400000 9007199254740993'.split(' '),
  'while true do end',
  'return ARGV',
  "return redis.call('KEYS', '*')",
);

/** Generates calls in which some arguments are repeated often, or replaced by hostile ones. */
export function hostileCallsOf(command: StoreCommand): fc.Arbitrary<Words> {
  const firstArgument = command.name.split('|').length;
  const calls = weighted(
    [7, callsOf(command, [1, 2], { pattern })],
    [1, callsOf(command, [300], { pattern })],
  );
  const edits = fc.array(fc.tuple(fc.nat(7), hostileWord), { maxLength: 2 });
  return fc.tuple(calls, edits).map(([call, replacements]) => {
    const words = [...call];
    // Count from the end, because the first argument is usually the key with the hostile data.
    for (const [distance, word] of replacements) {
      const index = words.length - 1 - (distance % Math.max(1, words.length - firstArgument - 1));
      if (index >= firstArgument) words[index] = word;
    }
    return words;
  });
}
