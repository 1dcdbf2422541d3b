/** Tests the server side of watches. */
import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { ForwardAnswer } from './transport.js';
import { Watches, type WatchLimits } from './watches.js';

const queryBytes = Uint8Array.of(1, 2, 3);

/** Returns watches over a state machine whose changes the test triggers. */
function startWatches(limits: Partial<WatchLimits> = {}) {
  const clock = new ManualClock();
  const waiting = new Map<number, (value: unknown) => void>();
  const current: { value: unknown; error?: Error } = { value: Uint8Array.of(0) };
  let registered = 0;
  const watch = (_query: Uint8Array, answer: (value: unknown) => void) => {
    const watchId = ++registered;
    waiting.set(watchId, answer);
    return () => void waiting.delete(watchId);
  };
  const query = () => {
    if (current.error !== undefined) throw current.error;
    return current.value;
  };
  const watches = new Watches({
    stateMachine: { watch, query },
    clock,
    lastApplied: () => 7,
    encodeValue: (value) => value as Uint8Array,
    limits,
  });
  const responses: ForwardAnswer[] = [];
  const addWatch = (bytes = queryBytes) => watches.add(bytes, (answer) => responses.push(answer));
  const types = () => responses.map(({ type }) => type);
  return { clock, watches, waiting, present: current, answers: responses, ask: addWatch, types };
}

describe('a watch', () => {
  it('completes once, when the state machine reports a change', () => {
    const { clock, watches, waiting, answers: responses, ask: addWatch } = startWatches();
    addWatch();
    const [notify] = waiting.values();
    expect(responses).toEqual([]);
    notify!(Uint8Array.of(5));
    notify!(Uint8Array.of(6));
    expect(responses).toEqual([{ type: 'done', index: 7, bytes: Uint8Array.of(5) }]);
    expect([waiting.size, watches.size, clock.timers]).toEqual([0, 0, 0]);
  });

  it('may complete synchronously', () => {
    const clock = new ManualClock();
    const watches = new Watches({
      stateMachine: {
        watch(_query, answer) {
          answer(queryBytes);
          return () => {};
        },
      },
      clock,
      lastApplied: () => 7,
      encodeValue: (value) => value as Uint8Array,
    });
    const responses: ForwardAnswer[] = [];
    watches.add(queryBytes, (answer) => responses.push(answer));
    expect(responses).toEqual([{ type: 'done', index: 7, bytes: queryBytes }]);
    expect([watches.size, clock.timers]).toEqual([0, 0]);
  });

  it('completes with the current result after holdMs', () => {
    const {
      clock,
      waiting,
      present: current,
      answers: responses,
      ask: addWatch,
      types,
    } = startWatches({ holdMs: 100 });
    addWatch();
    clock.advance(60);
    addWatch();
    clock.advance(39);
    expect(responses).toEqual([]);
    clock.advance(1);
    expect(responses).toEqual([{ type: 'done', index: 7, bytes: Uint8Array.of(0) }]);
    current.error = new Error('no such machine');
    clock.advance(59);
    expect(types()).toEqual(['done']);
    clock.advance(1);
    expect(responses[1]).toEqual({ type: 'threw', message: 'no such machine' });
    expect([waiting.size, clock.timers]).toEqual([0, 0]);
  });

  it('has a default hold time of 25 seconds', () => {
    const { clock, ask: addWatch, types } = startWatches();
    addWatch();
    clock.advance(24_999);
    expect(types()).toEqual([]);
    clock.advance(1);
    expect(types()).toEqual(['done']);
  });

  it('is removed without a response when cancelled', () => {
    const { clock, watches, waiting, answers: responses, ask: addWatch } = startWatches();
    const cancel = addWatch();
    cancel();
    cancel();
    expect([waiting.size, watches.size, clock.timers, responses]).toEqual([0, 0, 0, []]);
  });

  it('reports errors from the state machine and the encoder', () => {
    const responses: ForwardAnswer[] = [];
    const failing = (failingPart: 'watch' | 'encode') => {
      const watches = new Watches({
        stateMachine: {
          watch(_query, answer) {
            if (failingPart === 'watch') throw new Error('no such machine');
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
      watches.add(queryBytes, (answer) => responses.push(answer));
      return watches.size;
    };
    expect([failing('watch'), failing('encode')]).toEqual([0, 0]);
    expect(responses).toEqual([
      { type: 'threw', message: 'no such machine' },
      { type: 'threw', message: 'a BigInt is not JSON' },
    ]);
  });

  it('fails if the state machine does not implement watch', () => {
    const responses: ForwardAnswer[] = [];
    const watches = new Watches({
      stateMachine: {},
      clock: new ManualClock(),
      lastApplied: () => 7,
      encodeValue: (value) => value as Uint8Array,
    });
    watches.add(queryBytes, (answer) => responses.push(answer));
    expect(responses).toEqual([{ type: 'threw', message: 'the state machine has no watches' }]);
  });
});

describe('watches', () => {
  it('are limited in number', () => {
    const { waiting, answers: responses, ask: addWatch, types } = startWatches({ watchesMax: 2 });
    for (let n = 0; n < 3; n++) addWatch();
    expect(responses).toMatchObject([
      { type: 'notDone', reason: expect.stringMatching(/^2 watches .*\(watchesMax\); ask/u) },
    ]);
    [...waiting.values()][0]!(queryBytes);
    addWatch();
    expect(types()).toEqual(['notDone', 'done']);
  });

  it('are limited in total size', () => {
    const { answers: responses, ask: addWatch, types } = startWatches({ bytesMax: 6 });
    addWatch();
    const cancel = addWatch();
    addWatch();
    expect(responses).toMatchObject([
      { type: 'notDone', reason: expect.stringContaining('a watch of 3 bytes') },
    ]);
    cancel();
    addWatch();
    expect(types()).toEqual(['notDone']);
  });

  it('end as notDone during and after a stop', () => {
    const { clock, watches, waiting, answers: responses, ask: addWatch } = startWatches();
    addWatch();
    addWatch();
    watches.stop();
    addWatch();
    const stopped = { type: 'notDone', reason: 'the server stopped' };
    expect(responses).toEqual([stopped, stopped, stopped]);
    expect([waiting.size, watches.size, clock.timers]).toEqual([0, 0, 0]);
  });

  it('may be added or stopped from a callback', () => {
    const { clock, watches, waiting, ask: addWatch, types } = startWatches({ holdMs: 10 });
    watches.add(queryBytes, () => addWatch());
    watches.add(queryBytes, () => watches.stop());
    watches.add(queryBytes, () => {});
    clock.advance(10);
    expect(types()).toEqual(['notDone']);
    expect([waiting.size, watches.size, clock.timers]).toEqual([0, 0, 0]);
  });

  it('share one timer', () => {
    const { clock, ask: addWatch } = startWatches();
    for (let n = 0; n < 100; n++) addWatch();
    expect(clock.timers).toBe(1);
  });
});

it('completes one kept-open watch for each connection and interval, oldest first', () => {
  const { clock, watches, waiting } = startWatches();
  const links = [{}, {}];
  const completed: number[] = [];
  const cancels = Array.from({ length: 1_000 }, (_, n) =>
    watches.add(queryBytes, () => completed.push(n), { link: links[n % 2]!, heartbeatMs: 20_000 }),
  );
  clock.advance(60_000);
  expect(completed).toEqual([0, 1, 2, 3, 4, 5]);
  for (const cancel of cancels) cancel();
  clock.advance(60_000);
  expect([completed.length, waiting.size, watches.size]).toEqual([6, 0, 0]);
});

it('tells the state machine whether a watch is kept open', () => {
  const watch = vi.fn((..._args: unknown[]) => () => {});
  const options = { clock: new ManualClock(), lastApplied: () => 7, encodeValue: () => queryBytes };
  const watches = new Watches({ ...options, stateMachine: { watch } });
  for (const keepOpen of [undefined, { link: {}, heartbeatMs: 1 }])
    watches.add(queryBytes, () => {}, keepOpen);
  expect(watch.mock.calls.map((args) => args[3])).toEqual([false, true]);
});
