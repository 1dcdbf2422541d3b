import { expect, it, vi } from 'vitest';
import { timerMsMax } from '../../../../../actors/client/deadline.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { type RequestKind, RoutedCall, type RoutedCallOptions } from './routedCall.js';

function start(options: RoutedCallOptions['options'], kind: RequestKind = 'execute') {
  const [clock, done] = [new ManualClock(), vi.fn()];
  const idleTimeout = { ms: 5_000, responseMsByShard: new Map(), ownerResponseMs: () => 0 };
  const call = new RoutedCall({ kind, request: 1, shards: [0], options, idleTimeout, clock, done });
  const errorAfter = (ms: number) => {
    clock.advance(ms);
    return done.mock.lastCall?.[0].error;
  };
  return { call, clock, errorAfter };
}

it('a call with an aborted signal throws its reason', () => {
  expect(() => start({ signal: AbortSignal.abort(new Error('enough')) })).toThrow('enough');
});

it('neither a watch nor a call that has ended keeps a timer', () => {
  const { call, clock } = start({});
  call.settle({ value: 1 });
  expect([clock.timers, start({ timeoutMs: 100 }, 'watch').clock.timers]).toEqual([0, 0]);
});

it('a call cannot be sent at its deadline, even if its timer is late', () => {
  const { call } = start({ timeoutMs: 100 });
  expect([99, 100].map((ms) => call.checkOpen(ms))).toEqual([true, false]);
});

it.each([
  [100, 100, 150],
  [100, 101, 100],
  [undefined, 6_000, 6_050],
  [undefined, 6_001, 5_000],
  [timerMsMax, undefined, timerMsMax],
])('a call with the timeout %s in a batch with %s ends at %i ms', (timeoutMs, deadlineMs, ms) => {
  const { call, errorAfter } = start({ timeoutMs });
  call.onSent({ deadlineMs, isShared: true });
  expect([errorAfter(ms - 1), errorAfter(1)?.outcome]).toEqual([undefined, 'unknown']);
});

it('a redirect restarts the idle timeout, which then ends the call as not done', () => {
  const { call, errorAfter } = start({});
  call.onSent({ deadlineMs: 5_000, isShared: false });
  call.onAttemptEnded(1, { why: 'busy', shard: 0, to: 'b' });
  expect([errorAfter(5_000), errorAfter(1)?.outcome]).toEqual([undefined, 'notDone']);
  expect(errorAfter(0).message).toContain('TRYAGAIN 0 b');
});

it.each([true, false])('an abort ends a sent call at once only in a batch (%s)', (isShared) => {
  const controller = new AbortController();
  const { call, errorAfter } = start({ signal: controller.signal });
  call.onSent({ deadlineMs: undefined, isShared });
  controller.abort();
  expect([errorAfter(0) !== undefined, errorAfter(50).code]).toEqual([isShared, 'RAFT_ABORTED']);
});

it('a redirect that arrives at the deadline ends the call at once', () => {
  const { call, errorAfter } = start({ timeoutMs: 100 });
  call.onSent({ deadlineMs: 100, isShared: false });
  expect(errorAfter(100)).toBeUndefined();
  call.onAttemptEnded(100, { why: 'busy', shard: 0, to: 'b' });
  expect(errorAfter(0)).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'notDone' });
});
