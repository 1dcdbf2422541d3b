/** Tests the server side of watches. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../properties/support/manualClock.js';
import type { ForwardAnswer } from '../transport/transport.js';
import { Watches, type WatchLimits } from './watches.js';

const asked = Uint8Array.of(1, 2, 3);

/** Returns watches over a state machine whose changes the test triggers. */
function startWatches(limits: Partial<WatchLimits> = {}) {
  const clock = new ManualClock();
  const waiting = new Map<number, (value: unknown) => void>();
  const present: { value: unknown; error?: Error } = { value: Uint8Array.of(0) };
  let begun = 0;
  const watch = (_query: Uint8Array, answer: (value: unknown) => void) => {
    const number = ++begun;
    waiting.set(number, answer);
    return () => void waiting.delete(number);
  };
  const query = () => {
    if (present.error !== undefined) throw present.error;
    return present.value;
  };
  const watches = new Watches({
    stateMachine: { watch, query },
    clock,
    lastApplied: () => 7,
    encodeValue: (value) => value as Uint8Array,
    limits,
  });
  const answers: ForwardAnswer[] = [];
  const ask = (bytes = asked) => watches.add(bytes, (answer) => answers.push(answer));
  const types = () => answers.map(({ type }) => type);
  return { clock, watches, waiting, present, answers, ask, types };
}

describe('a watch', () => {
  it('completes once, when the state machine reports a change', () => {
    const { clock, watches, waiting, answers, ask } = startWatches();
    ask();
    const [tell] = waiting.values();
    expect(answers).toEqual([]);
    tell!(Uint8Array.of(5));
    tell!(Uint8Array.of(6));
    expect(answers).toEqual([{ type: 'done', index: 7, bytes: Uint8Array.of(5) }]);
    expect([waiting.size, watches.size, clock.timers]).toEqual([0, 0, 0]);
  });

  it('may complete synchronously', () => {
    const clock = new ManualClock();
    const watches = new Watches({
      stateMachine: {
        watch(_query, answer) {
          answer(asked);
          return () => {};
        },
      },
      clock,
      lastApplied: () => 7,
      encodeValue: (value) => value as Uint8Array,
    });
    const answers: ForwardAnswer[] = [];
    watches.add(asked, (answer) => answers.push(answer));
    expect(answers).toEqual([{ type: 'done', index: 7, bytes: asked }]);
    expect([watches.size, clock.timers]).toEqual([0, 0]);
  });

  it('completes with the current result after holdMs', () => {
    const { clock, waiting, present, answers, ask, types } = startWatches({ holdMs: 100 });
    ask();
    clock.advance(60);
    ask();
    clock.advance(39);
    expect(answers).toEqual([]);
    clock.advance(1);
    expect(answers).toEqual([{ type: 'done', index: 7, bytes: Uint8Array.of(0) }]);
    present.error = new Error('no such machine');
    clock.advance(59);
    expect(types()).toEqual(['done']);
    clock.advance(1);
    expect(answers[1]).toEqual({ type: 'threw', message: 'no such machine' });
    expect([waiting.size, clock.timers]).toEqual([0, 0]);
  });

  it('has a default hold time of 25 seconds', () => {
    const { clock, ask, types } = startWatches();
    ask();
    clock.advance(24_999);
    expect(types()).toEqual([]);
    clock.advance(1);
    expect(types()).toEqual(['done']);
  });

  it('is removed without a response when cancelled', () => {
    const { clock, watches, waiting, answers, ask } = startWatches();
    const cancel = ask();
    cancel();
    cancel();
    expect([waiting.size, watches.size, clock.timers, answers]).toEqual([0, 0, 0, []]);
  });

  it('reports errors from the state machine and the encoder', () => {
    const answers: ForwardAnswer[] = [];
    const failing = (what: 'watch' | 'encode') => {
      const watches = new Watches({
        stateMachine: {
          watch(_query, answer) {
            if (what === 'watch') throw new Error('no such machine');
            answer(1);
            return () => {};
          },
        },
        clock: new ManualClock(),
        lastApplied: () => 7,
        encodeValue: () => {
          throw new Error('a BigInt is not JSON');
        },
      });
      watches.add(asked, (answer) => answers.push(answer));
      return watches.size;
    };
    expect([failing('watch'), failing('encode')]).toEqual([0, 0]);
    expect(answers).toEqual([
      { type: 'threw', message: 'no such machine' },
      { type: 'threw', message: 'a BigInt is not JSON' },
    ]);
  });

  it('fails if the state machine does not implement watch', () => {
    const answers: ForwardAnswer[] = [];
    const watches = new Watches({
      stateMachine: {},
      clock: new ManualClock(),
      lastApplied: () => 7,
      encodeValue: (value) => value as Uint8Array,
    });
    watches.add(asked, (answer) => answers.push(answer));
    expect(answers).toEqual([{ type: 'threw', message: 'the state machine has no watches' }]);
  });
});

describe('watches', () => {
  it('are limited in number', () => {
    const { waiting, answers, ask, types } = startWatches({ watchesMax: 2 });
    for (let n = 0; n < 3; n++) ask();
    expect(answers).toMatchObject([
      { type: 'notDone', reason: expect.stringMatching(/^2 watches .*\(watchesMax\); ask/u) },
    ]);
    [...waiting.values()][0]!(asked);
    ask();
    expect(types()).toEqual(['notDone', 'done']);
  });

  it('are limited in total size', () => {
    const { answers, ask, types } = startWatches({ bytesMax: 6 });
    ask();
    const cancel = ask();
    ask();
    expect(answers).toMatchObject([
      { type: 'notDone', reason: expect.stringContaining('a watch of 3 bytes') },
    ]);
    cancel();
    ask();
    expect(types()).toEqual(['notDone']);
  });

  it('end as notDone during and after a stop', () => {
    const { clock, watches, waiting, answers, ask } = startWatches();
    ask();
    ask();
    watches.stop();
    ask();
    const stopped = { type: 'notDone', reason: 'the server stopped' };
    expect(answers).toEqual([stopped, stopped, stopped]);
    expect([waiting.size, watches.size, clock.timers]).toEqual([0, 0, 0]);
  });

  it('may be added or stopped from a callback', () => {
    const { clock, watches, waiting, ask, types } = startWatches({ holdMs: 10 });
    watches.add(asked, () => ask());
    watches.add(asked, () => watches.stop());
    watches.add(asked, () => {});
    clock.advance(10);
    expect(types()).toEqual(['notDone']);
    expect([waiting.size, watches.size, clock.timers]).toEqual([0, 0, 0]);
  });

  it('share one timer', () => {
    const { clock, ask } = startWatches();
    for (let n = 0; n < 100; n++) ask();
    expect(clock.timers).toBe(1);
  });
});
