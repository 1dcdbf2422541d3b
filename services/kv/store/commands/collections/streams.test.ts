/** The commands on streams. The transcripts were recorded with Redis 7.0. */
import { expect, it } from 'vitest';
import { TestStore } from '../../../testSupport/testStore.fixture.js';
import { expectTranscript, fill, wrongType } from '../../../testSupport/transcript.fixture.js';

it('assigns and checks ids', () => {
  expectTranscript([
    ['XADD x NOMKSTREAM * f v', null],
    ['XADD x 0-0 f v', '-ERR The ID specified in XADD must be greater than 0-0'],
    ['XADD x 0-* f v', '0-1'],
    ['XADD x 5 f v', '5-0'],
    ['XADD x 5-* f v', '5-1'],
    [
      'XADD x 5-1 f v',
      '-ERR The ID specified in XADD is equal or smaller than the target stream top item',
    ],
    [
      'XADD x 4-* f v',
      '-ERR The ID specified in XADD is equal or smaller than the target stream top item',
    ],
    ['XADD x 6-x f v', '-ERR Invalid stream ID specified as stream command argument'],
    ['XADD x 6 f v g', "-ERR wrong number of arguments for 'xadd' command"],
    ['XSETID x 4', '-ERR The ID specified in XSETID is smaller than the target stream top item'],
    ['XSETID none 4', '-ERR no such key'],
    [
      'XSETID x 9 ENTRIESADDED 1',
      '-ERR The entries_added specified in XSETID is smaller than the target stream length',
    ],
    ['XSETID x 18446744073709551615-18446744073709551615', 'OK'],
    [
      'XADD x * f v',
      '-ERR The stream has exhausted the last possible ID, unable to add more items',
    ],
    ['XLEN x', 3],
    ['SET s 1', 'OK'],
    ['XADD s * f v', wrongType],
  ]);
});

it('reads ranges and what follows an id', () => {
  expectTranscript([
    ['XADD x 1-1 a 1 b 2', '1-1'],
    ['XADD x 1-2 c 3', '1-2'],
    ['XADD x 2-0 d 4', '2-0'],
    ['XRANGE x - 1 COUNT 1', [['1-1', ['a', '1', 'b', '2']]]],
    ['XRANGE x (1-1 (2-0', [['1-2', ['c', '3']]]],
    ['XREVRANGE x + - COUNT 1', [['2-0', ['d', '4']]]],
    ['XRANGE x - + COUNT 0', null],
    ['XRANGE x - (0-0', '-ERR invalid end ID for the interval'],
    ['XREAD COUNT 1 STREAMS none x 0 1-1', ['x', [['1-2', ['c', '3']]]]],
    ['XREAD STREAMS x $', null],
    [
      'XREAD STREAMS x y 0',
      "-ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$" +
        "' must be specified.",
    ],
    ['XREAD BLOCK -1 STREAMS x 0', '-ERR timeout is negative'],
  ]);
});

it('removes entries, and keeps the key and its last id', () => {
  expectTranscript([
    ['XADD x 1 f v', '1-0'],
    ['XADD x 2 f v', '2-0'],
    ['XADD x 3 f v', '3-0'],
    ['XADD x MAXLEN 3 4 f v', '4-0'],
    ['XDEL x 3 9', 1],
    ['XDEL x 4 y', '-ERR Invalid stream ID specified as stream command argument'],
    ['XTRIM x MINID 3', 1],
    [
      'XTRIM x MAXLEN 0 LIMIT 1',
      '-ERR syntax error, LIMIT cannot be used without the special ~ option',
    ],
    ['XTRIM x MAXLEN -1', '-ERR The MAXLEN argument must be >= 0.'],
    ['XTRIM x MAXLEN ~ 0', 1],
    ['TYPE x', 'stream'],
    [
      'XADD x 4 f v',
      '-ERR The ID specified in XADD is equal or smaller than the target stream top item',
    ],
    ['XINFO GROUPS x', []],
    ['XINFO STREAM none', '-ERR no such key'],
  ]);
});

it('takes the time of an id from the log, and never goes back', () => {
  const store = new TestStore();
  const add = () => store.run('XADD x * f v');
  expect([add(), add()]).toEqual([`${store.nowMs}-0`, `${store.nowMs}-1`]);
  store.run('XSETID x 9000000-5');
  expect(add()).toBe('9000000-6');
});

it('trims approximately by hundreds, within the limit', () => {
  expectTranscript(
    [
      ['XTRIM x MAXLEN ~ 460', 0],
      ['XTRIM x MAXLEN ~ 0 LIMIT 199', 100],
      ['XTRIM x MINID ~ 350', 200],
      ['XRANGE x - + COUNT 1', [['301-0', ['f', 'm300']]]],
    ],
    fill(new TestStore(), 'stream', 'x', 550),
  );
});

it('describes a stream', () => {
  const store = fill(new TestStore(), 'stream', 'x', 3);
  store.run('XDEL x 1');
  const info = store.run('XINFO STREAM x') as string[];
  const fields = Object.fromEntries(
    info.flatMap((name, i) => (i % 2 ? [] : [[name, info[i + 1]]])),
  );
  expect(fields).toMatchObject({
    length: 2,
    'last-generated-id': '3-0',
    'max-deleted-entry-id': '1-0',
    'entries-added': 3,
    'first-entry': ['2-0', ['f', 'm1']],
    'last-entry': ['3-0', ['f', 'm2']],
  });
  expect(store.run('XINFO STREAM x FULL COUNT 1')).toContainEqual([['2-0', ['f', 'm1']]]);
});
