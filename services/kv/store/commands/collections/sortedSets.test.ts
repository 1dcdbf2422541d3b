/** The commands on sorted sets. The transcripts were recorded with Redis 7.0. */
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

it('adds members under conditions', () => {
  expectTranscript([
    ['ZADD z 1 a 0.1 b -inf c', 3],
    ['ZADD z NX 5 a 7.4e15 d', 1],
    ['ZADD z XX CH 2 a 2 x', 1],
    ['ZADD z GT CH 1 a 3 b', 1],
    ['ZADD z LT INCR 1 a', null],
    ['ZINCRBY z 0.1 e', '0.10000000000000001'],
    ['ZINCRBY z inf c', '-ERR resulting score is not a number (NaN)'],
    ['ZADD z NX XX 1 a', '-ERR XX and NX options at the same time are not compatible'],
    ['ZADD z GT LT 1 a', '-ERR GT, LT, and/or NX options at the same time are not compatible'],
    ['ZADD z INCR 1 a 1 b', '-ERR INCR option supports a single increment-element pair'],
    ['ZADD z 1 y nan x', '-ERR value is not a valid float'],
    ['ZADD z 1e400 x', '-ERR value is not a valid float'],
    ['ZADD z CH 1', '-ERR syntax error'],
    [
      'ZRANGE z 0 -1 WITHSCORES',
      ['c', '-inf', 'e', '0.10000000000000001', 'a', '2', 'b', '3', 'd', '7400000000000000'],
    ],
    ['ZMSCORE z a y', ['2', null]],
    ['ZRANK z a', 2],
    ['ZREVRANK z c', 4],
    ['ZRANK z y', null],
    ['ZREM z a y', 1],
    ['ZCARD z', 4],
    ['ZADD none XX 1 a', 0],
    ['EXISTS none', 0],
  ]);
});

it('selects ranges by rank and score', () => {
  expectTranscript([
    ['ZADD z -1 a 2 b 2 c 3 d inf e', 5],
    ['ZREVRANGE z 1 2', ['d', 'c']],
    ['ZRANGEBYSCORE z (-1 3', ['b', 'c', 'd']],
    ['ZRANGEBYSCORE z -inf (inf LIMIT 1 2 WITHSCORES', ['b', '2', 'c', '2']],
    ['ZREVRANGEBYSCORE z +inf 2 LIMIT 1 -1', ['d', 'c', 'b']],
    ['ZRANGE z (3 -1 BYSCORE REV', ['c', 'b', 'a']],
    ['ZRANGEBYSCORE z 0 9 LIMIT -1 1', []],
    ['ZCOUNT z 2 2', 2],
    ['ZCOUNT z 3 2', 0],
    ['ZCOUNT z x 2', '-ERR min or max is not a float'],
    [
      'ZRANGE z 0 1 LIMIT 0 1',
      '-ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
    ],
    ['ZRANGESTORE y z 2 3 BYSCORE', 3],
    ['ZSCAN y 0', ['0', ['b', '2', 'c', '2', 'd', '3']]],
    ['ZREMRANGEBYSCORE z 2 (3', 2],
    ['ZREMRANGEBYRANK z -1 -1', 1],
    ['ZRANGE z 0 -1', ['a', 'd']],
    ['ZREMRANGEBYRANK z 0 -1', 2],
    ['EXISTS z', 0],
  ]);
});

it('selects ranges by member', () => {
  expectTranscript([
    ['ZADD z 0 a 0 ab 0 b 0 c', 4],
    ['ZRANGEBYLEX z (a [b', ['ab', 'b']],
    ['ZREVRANGEBYLEX z + (ab LIMIT 0 1', ['c']],
    ['ZLEXCOUNT z - (b', 2],
    ['ZLEXCOUNT z + -', 0],
    ['ZLEXCOUNT z a b', '-ERR min or max not valid string range item'],
    [
      'ZRANGE z - + BYLEX WITHSCORES',
      '-ERR syntax error, WITHSCORES not supported in combination with BYLEX',
    ],
    ['ZREMRANGEBYLEX z [ab (c', 2],
    ['ZRANGE z - + BYLEX', ['a', 'c']],
  ]);
});

it('pops the lowest and the highest members', () => {
  expectTranscript([
    ['ZADD z 1 a 2 b 3 c 4 d 5 e', 5],
    ['ZPOPMIN z', ['a', '1']],
    ['ZPOPMAX z 2', ['e', '5', 'd', '4']],
    ['ZPOPMIN z -1', '-ERR value is out of range, must be positive'],
    ['ZMPOP 2 none z MAX', ['z', [['c', '3']]]],
    ['ZRANDMEMBER z -2 WITHSCORES', ['b', '2', 'b', '2']],
    ['ZMPOP 1 z MIN COUNT 5', ['z', [['b', '2']]]],
    ['ZMPOP 1 z MIN', null],
    ['ZPOPMIN z', []],
  ]);
});

it('combines sorted sets and sets', () => {
  expectTranscript([
    ['ZADD a 1 x 2 y inf i', 3],
    ['ZADD b 5 y 7 z -inf i', 3],
    ['SADD s y', 1],
    ['ZUNION 2 a b WITHSCORES', ['i', '0', 'x', '1', 'y', '7', 'z', '7']],
    ['ZINTER 3 a b s WEIGHTS 1 2 100 WITHSCORES', ['y', '112']],
    ['ZINTER 2 a b AGGREGATE MAX WITHSCORES', ['y', '5', 'i', 'inf']],
    ['ZUNION 1 a WEIGHTS 0 WITHSCORES', ['i', '0', 'x', '0', 'y', '0']],
    ['ZDIFF 2 a s WITHSCORES', ['x', '1', 'i', 'inf']],
    ['ZINTERCARD 2 a b LIMIT 1', 1],
    ['ZUNIONSTORE a 2 a b AGGREGATE MIN', 4],
    ['ZINTERSTORE c 2 a s', 1],
    ['ZDIFFSTORE c 2 c a', 0],
    ['EXISTS c', 0],
    ['ZUNION 0 a', "-ERR at least 1 input key is needed for 'zunion' command"],
    ['ZUNION 2 a', '-ERR syntax error'],
    ['ZUNION 1 a WEIGHTS x', '-ERR weight value is not a float'],
    ['ZDIFF 1 a WEIGHTS 1', '-ERR syntax error'],
    ['SET t 1', 'OK'],
    ['ZINTER 2 none t', wrongType],
  ]);
});

it('keeps the index by member in step with the scores of a large set', slow, () => {
  const store = fill(new TestStore(), 'zset', 'z', 1_000);
  expectTranscript(
    [
      ['ZINCRBY z -2000 m900', '-1100'],
      ['ZRANK z m900', 0],
      ['ZREMRANGEBYSCORE z 100 (800', 700],
      ['ZPOPMAX z 2', ['m999', '999', 'm998', '998']],
      ['ZMSCORE z m99 m100 m999', ['99', null, null]],
      ['ZREVRANGE z -2 -1', ['m0', 'm900']],
    ],
    store,
  );
  const scanned = scanAll(store, 'ZSCAN z @');
  expect(scanned.length).toBeGreaterThan(10);
  expect(scanned.flat().sort()).toEqual((store.run('ZRANGE z 0 -1 WITHSCORES') as string[]).sort());
});

it('treats negative zero as zero', () => {
  expectTranscript([
    ['ZADD z 0 a -0 b', 2],
    ['ZRANGEBYSCORE z -0 0 WITHSCORES', ['a', '0', 'b', '0']],
  ]);
});

it('ranks all members while it grows beyond the small form', () => {
  const store = fill(new TestStore(), 'zset', 'z', 130);
  expect(numbers(130).map((n) => store.run(`ZRANK z m${n}`))).toEqual(numbers(130));
});
