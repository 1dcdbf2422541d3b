/** Tests the client side of watches, including retries. */
import { describe, expect, it, vi } from 'vitest';
import type { CallOutcome } from '../../machines/client/clientContext.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { whenCancelled } from '../transport/watchCancellation.js';
import { WatchRequests } from './watchRequests.js';

const bytes = Uint8Array.of(1);
const done: ForwardAnswer = { type: 'done', index: 7, bytes: Uint8Array.of(9) };
const lost: ForwardAnswer = { type: 'unknown', reason: 'the connection ended' };
const rejected: ForwardAnswer = { type: 'notDone', reason: 'overloaded' };

function scriptedWatches() {
  const clock = new ManualClock();
  const calls: { request: ForwardRequest; answer: (answer: ForwardAnswer) => void }[] = [];
  const request = (sent: ForwardRequest, answer: (answer: ForwardAnswer) => void) =>
    void calls.push({ request: sent, answer });
  const watches = new WatchRequests({ port: { request }, clock });
  const outcomes: CallOutcome[] = [];
  const addWatch = () => watches.add(bytes, (outcome) => outcomes.push(outcome));
  return { clock, calls, watches, outcomes, ask: addWatch };
}

describe('a client’s watch', () => {
  it('is sent without a session, and reports its result once', () => {
    const { calls, outcomes, ask: addWatch } = scriptedWatches();
    addWatch();
    const noSession = { sessionId: 0, sequence: 0, firstUnacknowledged: 0 };
    expect(calls.map(({ request: sent }) => sent)).toMatchObject([
      { kind: 'watch', ...noSession, bytes },
    ]);
    calls[0]!.answer(done);
    calls[0]!.answer(done);
    expect(outcomes).toEqual([done]);
  });

  it('is retried with exponential backoff after a rejection or a lost connection', () => {
    const { clock, calls, outcomes, ask: addWatch } = scriptedWatches();
    addWatch();
    const backoffs: number[] = [];
    for (let attempt = 0; attempt < 8; attempt++) {
      calls.at(-1)!.answer(attempt % 2 === 0 ? lost : rejected);
      const before = clock.monotonicMs();
      const callCount = calls.length;
      while (calls.length === callCount) clock.advance(1);
      backoffs.push(clock.monotonicMs() - before);
    }
    expect(backoffs).toEqual([20, 40, 80, 160, 320, 640, 1_000, 1_000]);
    calls.at(-1)!.answer(done);
    expect([outcomes, clock.timers]).toEqual([[done], 0]);
  });

  it('starts its backoff afresh once a server has held it', () => {
    const { clock, calls, ask: addWatch } = scriptedWatches();
    addWatch();
    for (const ms of [20, 40, 80 + 1_000, 20]) {
      calls.at(-1)!.answer(rejected);
      clock.advance(ms);
    }
    expect(calls).toHaveLength(5);
  });

  it('is not retried after a state machine error', () => {
    const { clock, outcomes, calls, ask: addWatch } = scriptedWatches();
    addWatch();
    calls[0]!.answer({ type: 'threw', message: 'no' });
    expect([outcomes, clock.timers]).toEqual([[{ type: 'threw', message: 'no' }], 0]);
  });

  it('stops retrying and drops its response when cancelled', () => {
    const { clock, calls, outcomes, ask: addWatch } = scriptedWatches();
    const cancels = [addWatch(), addWatch()];
    calls[0]!.answer(rejected);
    for (const cancel of cancels) cancel();
    calls[1]!.answer(rejected);
    calls[1]!.answer(done);
    clock.advance(10_000);
    expect([calls.length, outcomes, clock.timers]).toEqual([2, [], 0]);
  });

  it('ends as notDone when the client stops', () => {
    const { clock, calls, watches, outcomes, ask: addWatch } = scriptedWatches();
    addWatch();
    addWatch();
    calls[0]!.answer(rejected);
    watches.stop();
    addWatch();
    expect(outcomes).toHaveLength(3);
    for (const outcome of outcomes)
      expect(outcome).toMatchObject({ type: 'notDone', cause: 'stopped' });
    expect([calls.length, clock.timers]).toEqual([2, 0]);
  });
});

it.each([
  ['send cancel cancel', 1],
  ['cancel send', 1],
  ['send answer cancel', 0],
])('after "%s", the server gets %i cancellations', (steps, count) => {
  const [{ calls, ask }, onCancelled] = [scriptedWatches(), vi.fn()];
  const actions: Record<string, () => void> = {
    cancel: ask(),
    send: () => whenCancelled(calls[0]!.request, onCancelled),
    answer: () => calls[0]!.answer(done),
  };
  for (const step of steps.split(' ')) actions[step]!();
  expect(onCancelled).toHaveBeenCalledTimes(count);
});
