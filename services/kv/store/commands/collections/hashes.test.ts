/** The commands on hashes. The transcripts were recorded with Redis 7.0. */
import { expect, it } from 'vitest';
import { slow } from '../../../../../testSupport/sampling.js';
import { TestStore } from '../../../testSupport/testStore.fixture.js';
import {
  expectTranscript,
  fill,
  numbers,
  scanAll,
  wrongType,
} from '../../../testSupport/transcript.fixture.js';

it('sets, reads and removes fields, in the order of insertion', () => {
  expectTranscript([
    ['HSET h b 1 a 2 b 3', 2],
    ['HSET h c 1 d', "-ERR wrong number of arguments for 'hset' command"],
    ['HMSET h c 4', 'OK'],
    ['HSETNX h a 9', 0],
    ['HSETNX h d 55', 1],
    ['HGETALL h', ['b', '3', 'a', '2', 'c', '4', 'd', '55']],
    ['HKEYS h', ['b', 'a', 'c', 'd']],
    ['HVALS h', ['3', '2', '4', '55']],
    ['HMGET h a x', ['2', null]],
    ['HGET h x', null],
    ['HLEN h', 4],
    ['HSTRLEN h d', 2],
    ['HEXISTS h a', 1],
    ['HSCAN h 0 MATCH [ab]', ['0', ['b', '3', 'a', '2']]],
    ['HSCAN h x', '-ERR invalid cursor'],
    ['HSCAN h 0 COUNT 0', '-ERR syntax error'],
    ['HDEL h a b c x', 3],
    ['HRANDFIELD h', 'd'],
    ['HRANDFIELD h -2 WITHVALUES', ['d', '55', 'd', '55']],
    ['HRANDFIELD h 5', ['d']],
    ['HRANDFIELD h 1 x', '-ERR syntax error'],
    ['HDEL h d', 1],
    ['EXISTS h', 0],
    ['HGETALL h', []],
    ['HRANDFIELD h', null],
    ['SET s 1', 'OK'],
    ['HSET s a 1', wrongType],
    ['HGET s a', wrongType],
  ]);
});

it('adds to fields', () => {
  expectTranscript([
    ['HINCRBY h n 5', 5],
    ['HINCRBY h n 9223372036854775807', '-ERR increment or decrement would overflow'],
    ['HINCRBY h n x', '-ERR value is not an integer or out of range'],
    ['HINCRBYFLOAT h n 0.25', '5.25'],
    ['HINCRBY h n 1', '-ERR hash value is not an integer'],
    ['HINCRBYFLOAT tiny n 5e-18', '0.00000000000000001'],
    ['HINCRBYFLOAT tiny n -5e-18', '0'],
    ['HINCRBYFLOAT h n inf', '-ERR value is NaN or Infinity'],
    ['HINCRBYFLOAT h n x', '-ERR value is not a valid float'],
    ['HSET h t x', 1],
    ['HINCRBYFLOAT h t 1', '-ERR hash value is not a float'],
    ['HINCRBYFLOAT new n x', '-ERR value is not a valid float'],
    ['EXISTS new', 0],
  ]);
});

it('finds every field while a hash grows beyond the small form and shrinks again', slow, () => {
  const store = fill(new TestStore(), 'hash', 'h', 510);
  const fields = numbers(520).map((n) => `m${n}`);
  const expectValues = (from: number, to: number) =>
    expect(store.run(['HMGET', 'h', ...fields])).toEqual(
      numbers(520).map((n) => (n >= from && n < to ? `v${n}` : null)),
    );
  expectValues(0, 510);
  fill(store, 'hash', 'h', 515);
  expectValues(0, 515);
  store.run(['HDEL', 'h', ...fields.slice(0, 10)]);
  expectValues(10, 515);
  fill(store, 'hash', 'h', 520);
  expectValues(0, 520);
});

it('finds every field when one long value makes a hash large, and a short one small', () => {
  const store = fill(new TestStore(), 'hash', 'h', 20);
  const fields = numbers(20).map((n) => `m${n}`);
  for (const value of ['x'.repeat(70_000), 'y', 'z'.repeat(70_000)]) {
    expect(store.run(['HSET', 'h', 'm7', value])).toBe(0);
    const expected = numbers(20).map((n) => (n === 7 ? value : `v${n}`));
    expect(store.run(['HMGET', 'h', ...fields])).toEqual(expected);
  }
});

it('scans every field that stays, while others come and go', () => {
  const store = fill(new TestStore(), 'hash', 'h', 1_000);
  let serial = 0;
  const pages = scanAll(store, 'HSCAN h @ COUNT 50 MATCH m*', () => {
    store.run(`HSET h new${++serial} v old${serial} v`);
    store.run(`HDEL h old${serial - 1}`);
  });
  expect(pages.length).toBeGreaterThanOrEqual(20);
  expect(pages.flat().sort()).toEqual(
    numbers(1_000)
      .flatMap((n) => [`m${n}`, `v${n}`])
      .sort(),
  );
});
