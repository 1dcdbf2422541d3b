/** Tests that one timeout and one signal cover all requests and waits of a call. */

import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { Deadline } from './deadline.js';

it('gives each request the remaining time, and starts none at the deadline', () => {
  const clock = new ManualClock();
  const [limited, unlimited] = [new Deadline(clock, { timeoutMs: 100 }), new Deadline(clock, {})];
  clock.advance(99);
  expect([limited.nextOptions(), unlimited.nextOptions()]).toEqual([{ timeoutMs: 1 }, {}]);
  clock.advance(1);
  expect(() => limited.nextOptions()).toThrow('no result in 100 ms');
  const signal = AbortSignal.abort(new Error('aborted'));
  expect(() => new Deadline(clock, { signal }).nextOptions()).toThrow('aborted');
});

it.each([
  ['result', 100, 'result'],
  ['abort', 100, 'abort'],
  ['timeout', 2 ** 31 - 1, expect.objectContaining({ code: 'RAFT_TIMEOUT', outcome: 'notDone' })],
])(
  'a wait ends with its %s, and leaves no timer or listener',
  async (ending, timeoutMs, expected) => {
    const [clock, controller] = [new ManualClock(), new AbortController()];
    const { signal } = controller;
    const wait = new Deadline(clock, { timeoutMs, signal }).wait(
      ending === 'result' ? Promise.resolve(ending) : new Promise(() => {}),
    );
    if (ending === 'abort') controller.abort(ending);
    if (ending === 'timeout') clock.advance(timeoutMs);
    expect(await wait.catch((error: unknown) => error)).toEqual(expected);
    expect([clock.timers, getEventListeners(signal, 'abort')]).toEqual([0, []]);
  },
);
