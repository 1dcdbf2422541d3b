/** SORT. The transcripts were recorded with Redis 7.0. */
import { expect, it } from 'vitest';
import { TestStore } from '../../../testSupport/testStore.fixture.js';
import { expectTranscript, wrongType } from '../../../testSupport/transcript.fixture.js';

it('sorts by number or by text', () => {
  expectTranscript([
    ['RPUSH l 10 9 1e1 -2', 4],
    ['SORT l', ['-2', '9', '10', '1e1']],
    ['SORT_RO l DESC LIMIT 1 2', ['10', '9']],
    ['SORT l ALPHA', ['-2', '10', '1e1', '9']],
    ['SORT l BY nosort DESC', ['-2', '1e1', '9', '10']],
    ['SORT l LIMIT 0 1 STORE out', 1],
    ['LRANGE out 0 -1', ['-2']],
    ['SORT_RO l STORE out', '-ERR syntax error'],
    ['SORT none STORE out', 0],
    ['EXISTS out', 0],
    ['ZADD z 1 b 2 a', 2],
    ['SORT z', "-ERR One or more scores can't be converted into double"],
    ['SORT z ALPHA', ['a', 'b']],
    ['SORT z BY nosort', ['b', 'a']],
    ['SADD s b a c', 3],
    ['SORT s BY nosort STORE out', 3],
    ['LRANGE out 0 -1', ['a', 'b', 'c']],
    ['HSET h f v', 1],
    ['SORT h', wrongType],
  ]);
});

it('sorts a set for a script, even if BY asks for the stored order', () => {
  const store = new TestStore();
  store.run('SADD s b a c');
  const script = 'return redis.call("sort", "s", "by", "nosort")';
  expect(store.run(['EVAL', script, '0'])).toEqual(['a', 'b', 'c']);
});

it('looks up weights and values in other keys', () => {
  expectTranscript([
    ['RPUSH l a b c', 3],
    ['MSET w_a 30 w_b 4', 'OK'],
    ['HSET u_a name x', 1],
    ['SORT l BY w_*', ['c', 'b', 'a']],
    ['SORT l BY w_* ALPHA', ['c', 'a', 'b']],
    [
      'SORT l BY w_* DESC GET # GET u_*->name GET u_*',
      ['a', 'x', null, 'b', null, null, 'c', null, null],
    ],
    ['SORT l ALPHA GET w_* STORE out', 3],
    ['LRANGE out 0 -1', ['30', '4', '']],
  ]);
});

it('looks up only the slots of its keys if the group does not serve all slots', () => {
  const store = new TestStore();
  store.run('RPUSH {t}l a b');
  store.run('MSET {t}a 2 {t}b 1');
  store.machine.whenServing!(
    () => true,
    () => false,
  );
  expect(store.run('SORT {t}l BY {t}*')).toEqual(['b', 'a']);
  expect(store.run('SORT {t}l BY other* STORE {t}out')).toMatch(/^-ERR .* non local key/u);
  expect(store.run('EXISTS {t}out')).toBe(0);
});

it('orders texts with zero bytes by their bytes', () => {
  const store = new TestStore();
  const weights = ['', '\0', '\0\0', '\0\x01', 'a', 'a\0', 'a\x01'];
  for (const [rank, weight] of weights.entries()) {
    store.run(`LPUSH l ${rank}`);
    store.run(['SET', `w${rank}`, weight]);
  }
  expect(store.run('SORT l BY w* ALPHA')).toEqual([...weights.keys()].map(String));
});
