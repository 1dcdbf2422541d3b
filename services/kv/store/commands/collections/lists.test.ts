/** The commands on lists. The transcripts were recorded with Redis 7.0. */
import { expect, it } from 'vitest';
import { TestStore } from '../../../testSupport/testStore.fixture.js';
import {
  expectTranscript,
  fill,
  numbers,
  wrongType,
} from '../../../testSupport/transcript.fixture.js';

it('pushes and pops at both ends', () => {
  expectTranscript([
    ['LPUSHX l a', 0],
    ['RPUSH l c d', 2],
    ['LPUSH l b a', 4],
    ['RPUSHX l e', 5],
    ['LRANGE l 0 -1', ['a', 'b', 'c', 'd', 'e']],
    ['LPOP l', 'a'],
    ['RPOP l 2', ['e', 'd']],
    ['LPOP l 0', []],
    ['LPOP l -1', '-ERR value is out of range, must be positive'],
    ['LPOP l 1 1', "-ERR wrong number of arguments for 'lpop' command"],
    ['LMPOP 2 none l RIGHT COUNT 9', ['l', ['c', 'b']]],
    ['EXISTS l', 0],
    ['LPOP l', null],
    ['LPOP l 1', null],
    ['LMPOP 1 l LEFT', null],
    ['LMPOP 0 l LEFT', '-ERR numkeys should be greater than 0'],
    ['LMPOP 1 l UP', '-ERR syntax error'],
    ['LMPOP 1 l LEFT COUNT 0', '-ERR count should be greater than 0'],
  ]);
});

it('moves an element, unless the destination has another type', () => {
  expectTranscript([
    ['RPUSH l a b c', 3],
    ['RPOPLPUSH l l', 'c'],
    ['LMOVE l m LEFT RIGHT', 'c'],
    ['SET s 1', 'OK'],
    ['RPOPLPUSH l s', wrongType],
    ['RPOPLPUSH none s', null],
    ['LMOVE l m UP LEFT', '-ERR syntax error'],
    ['LRANGE l 0 -1', ['a', 'b']],
    ['LRANGE m 0 -1', ['c']],
  ]);
});

it('finds and changes elements by index and by value', () => {
  expectTranscript([
    ['RPUSH l a b a c a', 5],
    ['LINDEX l -2', 'c'],
    ['LINDEX l 5', null],
    ['LRANGE l -100 1', ['a', 'b']],
    ['LRANGE l 3 1', []],
    ['LPOS l a RANK -2', 2],
    ['LPOS l a COUNT 0', [0, 2, 4]],
    ['LPOS l a RANK 2 COUNT 5 MAXLEN 3', [2]],
    ['LPOS l x', null],
    [
      'LPOS l a RANK 0',
      "-ERR RANK can't be zero: use 1 to start from the first match, 2 from t" +
        'he second ... or use negative to start from the end of the list',
    ],
    ['LSET l -1 z', 'OK'],
    ['LSET l 5 z', '-ERR index out of range'],
    ['LSET none 0 z', '-ERR no such key'],
    ['LINSERT l AFTER a a', 6],
    ['LINSERT l BEFORE x y', -1],
    ['LREM l -2 a', 2],
    ['LRANGE l 0 -1', ['a', 'b', 'c', 'z']],
    ['LREM l 0 a', 1],
    ['LTRIM l 1 -1', 'OK'],
    ['LRANGE l 0 -1', ['c', 'z']],
    ['LLEN l', 2],
    ['LTRIM l 1 0', 'OK'],
    ['EXISTS l', 0],
  ]);
});

it('removes and trims across the blocks of a long list', () => {
  const store = fill(new TestStore(), 'list', 'l', 3_000);
  fill(store, 'list', 'l', 3_000);
  expect(store.run('LPOS l m2999 COUNT 0')).toEqual([2_999, 5_999]);
  expect(store.run('LREM l 0 m1500')).toBe(2);
  store.run('LTRIM l 1000 2998');
  const expected = numbers(3_000).flatMap((n) => (n < 1_000 || n === 1_500 ? [] : `m${n}`));
  expect(store.run('RPOP l 5000')).toEqual(expected.toReversed());
});
