/** What the comparison with Redis cannot show of consumer groups: times, limits and storage. */
import { describe, expect, it } from 'vitest';
import { slow } from '../../../../../testSupport/sampling.js';
import { latin1Bytes } from '../../../../platform/redis/protocol/latin1.js';
import { LimitedStore } from '../../../testSupport/limitedStore.fixture.js';
import { plainReply, TestStore } from '../../../testSupport/testStore.fixture.js';
import { expectTranscript, fill, numbers } from '../../../testSupport/transcript.fixture.js';

function withGroup<S extends TestStore>(store: S, entryCount: number, pendingCount: number): S {
  fill(store, 'stream', 's', entryCount).run('XGROUP CREATE s g 0');
  store.run(`XREADGROUP GROUP g a COUNT ${pendingCount} STREAMS s >`);
  return store;
}

const everything = 'XINFO STREAM s FULL COUNT 0';

describe('a consumer group', () => {
  it('lets an entry be claimed once it has been idle', () => {
    const store = withGroup(new TestStore(), 3, 2);
    store.nowMs += 500;
    expectTranscript(
      [
        ['XCLAIM s g b 501 1 JUSTID', []],
        ['XCLAIM s g b 500 1 1', [['1-0', ['f', 'm0']]]],
        ['XPENDING s g IDLE 1 - + 9', [['2-0', 'a', 500, 1]]],
        ['XAUTOCLAIM s g c 500 0 JUSTID', ['0-0', ['2-0'], []]],
        ['XCLAIM s g c 0 3 FORCE JUSTID TIME 1000400 RETRYCOUNT 7 LASTID 3', ['3-0']],
        ['XREADGROUP GROUP g d STREAMS s >', null],
        [
          'XPENDING s g - + 9',
          [
            ['1-0', 'b', 0, 2],
            ['2-0', 'c', 0, 1],
            ['3-0', 'c', 100, 7],
          ],
        ],
      ],
      store,
    );
    store.nowMs += 20;
    const consumers = store.run('XINFO CONSUMERS s g') as unknown[][];
    expect(consumers.map((fields) => fields.join(' '))).toEqual([
      'name a pending 0 idle 520 inactive 520',
      'name b pending 1 idle 20 inactive 20',
      'name c pending 2 idle 20 inactive 20',
      'name d pending 0 idle 20 inactive -1',
    ]);
  });

  it('counts idle time while no entry advances the log time', () => {
    const store = withGroup(new TestStore(), 1, 1);
    store.caller = { ...store.caller, nowMs: () => store.nowMs + 9_000 };
    expect(store.run('XPENDING s g IDLE 9000 - + 1')).toEqual([['1-0', 'a', 9_000, 1]]);
  });

  it('stays apart from the entry with the highest id', () => {
    const store = withGroup(new TestStore(), 1, 1);
    const id = '18446744073709551615-18446744073709551615';
    const entry = [id, ['\xff'.repeat(2 ** 14 - 1), 'v']] as const;
    store.run(['XADD', 's', id, ...entry[1]]);
    expect(store.run('XREVRANGE s + - COUNT 1')).toEqual([entry]);
    expect(store.run('XREADGROUP GROUP g a STREAMS s >')).toEqual(['s', [entry]]);
    expectTranscript(
      [
        ['XTRIM s MAXLEN 0', 2],
        ['XPENDING s g', [2, '1-0', id, [['a', '2']]]],
      ],
      store,
    );
  });

  it('does not count as a change of a watched key', () => {
    const store = withGroup(new TestStore(), 2, 1);
    const lastWrite = () => store.machine.lastWriteIndexOf(latin1Bytes('s'));
    for (const line of ['XREADGROUP GROUP g a STREAMS s >', 'XACK s g 1', 'XGROUP DESTROY s g'])
      store.run(line);
    expect(lastWrite()).toBe(2);
  });

  it('changes nothing if a reply or a name is too long', slow, () => {
    const store = withGroup(new LimitedStore(), 1, 1);
    for (const id of ['2', '3']) store.run(['XADD', 's', id, 'f', 'x'.repeat(8_000_000)]);
    const before = store.state;
    for (const line of ['XREADGROUP GROUP g b STREAMS s >', 'XCLAIM s g b 0 1 2 3 FORCE'])
      expect(store.run(line)).toMatch(/reply is longer/u);
    for (const line of [
      'XGROUP CREATE s @ 0',
      'XREADGROUP GROUP g @ STREAMS s 0',
      'XCLAIM s g @ 0 1',
    ])
      expect(store.run(line.replace('@', 'n'.repeat(1_025)))).toMatch(/may have 1024 bytes/u);
    expect(store.state.equals(before)).toBe(true);
  });

  it('is rolled back with its transaction', slow, () => {
    const store = withGroup(new LimitedStore(), 400, 200);
    store.limits = { stepsMax: 2_000_000 };
    const before = store.state;
    const changes = ['XREADGROUP GROUP g b STREAMS s >', 'XAUTOCLAIM s g c 0 0', 'XACK s g 300'];
    const removals = ['XGROUP DELCONSUMER s g a', 'XGROUP DESTROY s g'];
    const endless = ['EVAL', 'while true do end', '0'];
    const reply = plainReply(store.submit(store.transaction([...changes, ...removals, endless])));
    expect(reply).toMatch(/^-EXECABORT/u);
    expect(store.state.equals(before)).toBe(true);
  });

  it('survives a snapshot, a move in chunks, and a copy', slow, () => {
    const store = withGroup(new TestStore(), 1_000, 900);
    const expected = store.run(everything);
    const [restored, destination] = [new TestStore(), new TestStore()];
    const snapshot = store.machine.snapshot();
    let chunkCount = 0;
    for (let from: Uint8Array | undefined; chunkCount === 0 || from; chunkCount++) {
      const chunk = store.machine.give({ first: 0, last: 16_383 }, from, 1);
      destination.machine.take(chunk.piece, 1);
      from = chunk.next;
    }
    for (const line of ['COPY s t', 'XGROUP DELCONSUMER s g a', 'RENAME t s']) store.run(line);
    restored.machine.restore([...snapshot]);
    expect(chunkCount).toBeGreaterThan(2);
    for (const each of [store, restored, destination])
      expect(each.run(everything)).toEqual(expected);
  });

  it('counts as data, and leaves nothing behind', slow, () => {
    const store = fill(new TestStore(), 'stream', 's', 1_000);
    const before = store.machine.contentBytes();
    store.run('XGROUP CREATE s g 0');
    store.run('XREADGROUP GROUP g a STREAMS s >');
    expect(store.machine.contentBytes() - before).toBeGreaterThan(100_000);
    expect(store.run(['XACK', 's', 'g', ...numbers(500).map((n) => `${n + 1}`)])).toBe(500);
    store.run('XGROUP DESTROY s g');
    expect(store.machine.contentBytes()).toBe(before);
  });
});
