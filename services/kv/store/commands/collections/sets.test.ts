/** The commands on sets. The transcripts were recorded with Redis 7.0. */
import { expect, it } from 'vitest';
import { TestStore } from '../../../testSupport/testStore.fixture.js';
import {
  expectTranscript,
  fill,
  numbers,
  scanAll,
  wrongType,
} from '../../../testSupport/transcript.fixture.js';

it('adds, moves and removes members, and lists integers in order', () => {
  expectTranscript([
    ['SADD s 10 -1 2 10', 3],
    ['SMEMBERS s', ['-1', '2', '10']],
    ['SSCAN s 0', ['0', ['-1', '2', '10']]],
    ['SCARD s', 3],
    ['SISMEMBER s 2', 1],
    ['SMISMEMBER s 2 3', [1, 0]],
    ['SMOVE s t 2', 1],
    ['SMOVE s t 2', 0],
    ['SMOVE s s 10', 1],
    ['SET x 1', 'OK'],
    ['SMOVE s x 10', wrongType],
    ['SREM s 10 7', 1],
    ['SRANDMEMBER s -2', ['-1', '-1']],
    ['SPOP s 0', []],
    ['SPOP s -1', '-ERR value is out of range, must be positive'],
    ['SPOP s', '-1'],
    ['EXISTS s', 0],
    ['SPOP s', null],
    ['SPOP s 1', []],
    ['SMEMBERS t', ['2']],
  ]);
});

it('combines sets', () => {
  expectTranscript([
    ['SADD a 1 2 3 4', 4],
    ['SADD b 3 4 5', 3],
    ['SUNION a b none', ['1', '2', '3', '4', '5']],
    ['SINTER a b', ['3', '4']],
    ['SINTER a none', []],
    ['SDIFF a b', ['1', '2']],
    ['SDIFF a a', []],
    ['SINTERCARD 2 a b', 2],
    ['SINTERCARD 2 a b LIMIT 1', 1],
    ['SINTERCARD 3 a b', "-ERR Number of keys can't be greater than number of args"],
    ['SINTERCARD 1 a LIMIT -1', "-ERR LIMIT can't be negative"],
    ['SET x 1 EX 100', 'OK'],
    ['SINTER none x', wrongType],
    ['SUNIONSTORE x a b', 5],
    ['TTL x', -1],
    ['SDIFFSTORE a a b', 2],
    ['SMEMBERS a', ['1', '2']],
    ['SINTERSTORE x a b', 0],
    ['EXISTS x', 0],
  ]);
});

it.each([3, 500])('pops %i distinct members of a large set', (count) => {
  const store = fill(new TestStore(), 'set', 's', 1_000);
  const popped = store.run(`SPOP s ${count}`) as string[];
  expect(popped).toHaveLength(count);
  const rest = scanAll(store, 'SSCAN s @ COUNT 100').flat();
  expect([...popped, ...rest].sort()).toEqual(
    numbers(1_000)
      .map((n) => `m${n}`)
      .sort(),
  );
});

it.each(['', ' 2', ' -2'])('draws every member about equally often: SRANDMEMBER%s', (count) => {
  const store = fill(new TestStore(), 'set', 's', 5);
  const drawn = numbers(500).flatMap(() => store.run(`SRANDMEMBER s${count}`));
  const shares = numbers(5).map((n) => drawn.filter((m) => m === `m${n}`).length / drawn.length);
  expect(shares.filter((share) => share < 0.14 || share > 0.26)).toEqual([]);
});

it('refuses at once more repetitions than a reply can hold', () => {
  const store = fill(new TestStore(), 'set', 's', 1);
  expect(store.run('SRANDMEMBER s -9223372036854775807')).toMatch(/^-ERR the reply is longer/u);
});
