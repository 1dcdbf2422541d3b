/** Tests where the router sends requests, and in which order. */
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import {
  done,
  refused,
  requested,
  startRouter,
} from '../../testSupport/harnesses/routerHarness.js';
import { slow } from '../../testSupport/sampling.js';
import type { ForwardAnswer } from '../transport/transport.js';

describe('a request', () => {
  it('is handled locally if this server leads', () => {
    const { ask, follow, sent, streams, ended } = startRouter();
    follow('a');
    ask(1);
    expect(sent).toMatchObject([{ to: 'a', kind: 'command', name: '1' }]);
    expect(ended).toEqual({ 1: [] });
    sent[0]!.answer(done());
    expect(ended).toEqual({ 1: ['done'] });
    expect(streams).toEqual([]);
  });

  it('is sent to the leader in order, on one stream per leader and term', () => {
    const { ask, follow, sent, streams } = startRouter();
    follow('b');
    for (const name of [1, 2, 3]) ask(name, name === 2 ? 'query' : 'command');
    expect(sent.map(({ to, kind, name }) => [to, kind, name])).toEqual([
      ['b', 'command', '1'],
      ['b', 'query', '2'],
      ['b', 'command', '3'],
    ]);
    expect(streams).toEqual([{ to: 'b', term: 2, isOpen: true }]);
    for (const call of sent) call.answer(done());
    follow('b');
    ask(4);
    expect(streams).toEqual([
      { to: 'b', term: 2, isOpen: false },
      { to: 'b', term: 3, isOpen: true },
    ]);
  });

  it('is queued until a leader is known', () => {
    const { ask, follow, names, ended } = startRouter();
    ask(1);
    ask(2);
    expect(names()).toEqual([]);
    follow('b');
    ask(3);
    expect(names('b')).toEqual(['1', '2', '3']);
    expect(ended).toEqual({ 1: [], 2: [], 3: [] });
  });

  it('is retried after a delay when rejected', () => {
    const { ask, follow, sent, names, ended, clock } = startRouter();
    follow('b');
    ask(1);
    sent[0]!.answer(refused);
    expect(names()).toEqual(['1']);
    clock.advance(20);
    expect(names()).toEqual(['1', '1']);
    sent[1]!.answer(done());
    expect(ended).toEqual({ 1: ['done'] });
  });

  it('is retried on the next leader ahead of later requests', () => {
    const { ask, follow, sent, names, clock } = startRouter();
    follow('b');
    for (const name of [1, 2, 3, 4]) ask(name);
    ask(5);
    for (const call of [3, 1, 2, 0, 4]) sent[call]!.answer(refused);
    ask(6);
    follow('c');
    clock.advance(20);
    expect(names('c')).toEqual(['1', '2', '3', '4', '5', '6']);
  });

  it('keeps its order when earlier requests are rejected synchronously', () => {
    const { ask, follow, names, clock, atOnce } = startRouter();
    for (const name of [1, 2, 3]) ask(name);
    atOnce.answer = refused;
    follow('b');
    expect(names('b')).toEqual(['1']);
    atOnce.answer = undefined;
    clock.advance(20);
    expect(names('b').slice(1)).toEqual(['1', '2', '3']);
  });

  it('keeps its order when it is submitted from a callback', () => {
    const { ask, follow, names, atOnce } = startRouter();
    ask(1, 'command', () => ask(4));
    ask(2);
    ask(3);
    atOnce.answer = done();
    follow('b');
    expect(names('b')).toEqual(['1', '2', '3', '4']);
  });

  it('keeps its order when the leader changes inside a callback', () => {
    const { ask, follow, names, atOnce } = startRouter();
    ask(1, 'command', () => {
      ask(4);
      follow('c');
    });
    ask(2);
    ask(3);
    atOnce.answer = done();
    follow('b');
    expect(names('b')).toEqual(['1']);
    expect(names('c')).toEqual(['2', '3', '4']);
  });

  it('waits until the previous leader’s route has drained', () => {
    const { ask, follow, sent, names } = startRouter();
    follow('a');
    ask(1);
    follow('b');
    ask(2);
    expect(names('b')).toEqual([]);
    sent[0]!.answer(refused);
    expect(names('b')).toEqual(['1', '2']);
  });

  it('ends as unknown, without a retry, if it may have taken effect', () => {
    const { ask, follow, names, ended, clock } = startRouter();
    follow('b');
    ask(1);
    follow('c');
    clock.advance(100);
    expect(ended).toEqual({ 1: ['unknown'] });
    expect(names('c')).toEqual([]);
  });

  it('is retried after a leader change if it is a query', () => {
    const { ask, follow, sent, names, ended, clock } = startRouter();
    follow('b');
    ask(1, 'query');
    follow('c');
    clock.advance(100);
    expect(names('c')).toEqual(['1']);
    sent[1]!.answer(done());
    expect(ended).toEqual({ 1: ['done'] });
  });

  it('can be completed by a deposed leader during the grace period', () => {
    const { ask, follow, sent, names, ended, clock } = startRouter();
    follow('b');
    ask(1);
    ask(2);
    follow('c');
    ask(3);
    clock.advance(99);
    sent[0]!.answer(done());
    expect([ended, names('c')]).toEqual([{ 1: ['done'], 2: [], 3: [] }, []]);
    clock.advance(1);
    expect([ended, names('c')]).toEqual([{ 1: ['done'], 2: ['unknown'], 3: [] }, ['3']]);
  });

  it('reports the state machine’s error', () => {
    const { ask, follow, sent, ended } = startRouter();
    follow('b');
    ask(1);
    sent[0]!.answer({ type: 'threw', message: 'no such account' });
    expect(ended).toEqual({ 1: ['threw'] });
  });

  it('closes the streams of its failed attempts', () => {
    const { ask, follow, sent, streams, clock } = startRouter();
    follow('b');
    ask(1);
    for (let attempt = 0; attempt < 10; attempt++) {
      sent.at(-1)!.answer(refused);
      clock.advance(20);
    }
    expect(streams).toHaveLength(11);
    expect(streams.filter(({ isOpen }) => isOpen)).toHaveLength(1);
  });
});

describe('the commands of one caller', () => {
  it('take effect in order and at most once, across leader changes', slow, async () => {
    const action = fc.oneof(
      { weight: 3, arbitrary: fc.constant('ask' as const) },
      { weight: 3, arbitrary: fc.constant('take' as const) },
      { weight: 1, arbitrary: fc.constant('refuse' as const) },
      { weight: 1, arbitrary: fc.constant('refuse at once' as const) },
      { weight: 1, arbitrary: fc.constantFrom('follow a', 'follow b', 'lose leader') },
      { weight: 1, arbitrary: fc.integer({ min: 1, max: 30 }) },
    );
    const property = fc.property(fc.array(action, { maxLength: 80, size: 'max' }), (actions) => {
      const { ask, follow, sent, ended, clock, router, atOnce } = startRouter();
      const accepted: number[] = [];
      let submitted = 0;
      let answered = 0;
      /** Responds to the oldest unanswered request. */
      const respondToNext = (response: ForwardAnswer) => {
        const call = sent[answered];
        if (call === undefined) return;
        answered++;
        if (response.type === 'done') accepted.push(Number(call.name));
        call.answer(response);
      };
      const rejectAll = () => {
        for (let remaining = sent.length - answered; remaining > 0; remaining--)
          respondToNext(refused);
      };
      for (const step of actions) {
        if (step === 'ask') ask(++submitted);
        else if (step === 'take') respondToNext(done());
        else if (step === 'refuse') rejectAll();
        else if (step === 'refuse at once') {
          rejectAll();
          atOnce.answer = refused;
          for (const name of [++submitted, ++submitted, ++submitted]) ask(name);
          clock.advance(20);
          atOnce.answer = undefined;
          answered = sent.length;
        } else if (typeof step === 'number') clock.advance(step);
        else {
          follow(step === 'lose leader' ? undefined : step.slice(7));
          rejectAll();
        }
      }
      expect(accepted).toEqual(accepted.toSorted((a, b) => a - b));
      expect(new Set(accepted).size).toBe(accepted.length);
      router.stop();
      rejectAll();
      for (const outcomes of Object.values(ended)) expect(outcomes).toHaveLength(1);
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});

describe('a router', () => {
  it('sends the request of a callback after that callback has returned', () => {
    const { ask, follow, atOnce, names } = startRouter();
    follow('b');
    atOnce.answer = done();
    ask(1, 'command', () => {
      ask(2);
      expect(names()).toEqual(['1']);
    });
    expect(names()).toEqual(['1', '2']);
  });

  it('starts no timer for a request after its stop', () => {
    const { router, ask, ended, clock } = startRouter();
    router.stop();
    ask(1);
    expect([ended, clock.timers]).toEqual([{ 1: ['notDone'] }, 0]);
  });

  it('rejects the queries that wait behind large results when it stops', () => {
    const { router, follow, ask, sent, ended, clock } = startRouter({ encodeValue });
    function encodeValue(): Uint8Array {
      clock.stall(5);
      return new Uint8Array(64 * 1024);
    }
    follow('a');
    for (const name of [1, 2, 3]) ask(name, 'query');
    for (const read of sent) read.answer(done());
    router.stop();
    expect(ended).toEqual({ 1: ['done'], 2: ['done'], 3: ['notDone'] });
  });

  it('holds requests while this leader replays, and sends them afterwards', () => {
    const { router, actor, follow, ask, names, clock } = startRouter();
    const respond = vi.fn();
    Object.assign(actor, { isReplayingLeader: true });
    follow('a');
    router.request(requested('command', 1), respond);
    clock.advance(5_000);
    expect(respond.mock.calls).toEqual([
      [{ type: 'notDone', reason: 'the leader is replaying its log' }],
    ]);
    ask(2);
    Object.assign(actor, { isReplayingLeader: false });
    clock.advance(100);
    expect(names()).toEqual(['2']);
  });

  it.each([
    [400, 300],
    [undefined, 5_000],
  ])('gives a caller with the timeout %s the latest rejection after %i ms', (timeoutMs, ms) => {
    const { router, follow, sent, ask, clock } = startRouter();
    const respond = vi.fn();
    follow('b');
    router.request({ ...requested('command', 1), ...(timeoutMs && { timeoutMs }) }, respond);
    sent[0]!.answer(refused);
    follow(undefined);
    clock.advance(ms - 1);
    expect(respond).not.toHaveBeenCalled();
    clock.advance(1);
    expect(respond.mock.calls).toEqual([[refused]]);
    follow('c');
    ask(2);
    sent[1]!.answer(done());
    expect(router.obstacle()).toBeUndefined();
  });

  it('times the query of a native client as a read', () => {
    const { router, clients$ } = startRouter();
    const listener = vi.fn();
    router.clientTimer.listen(listener);
    clients$.next({ ...requested('query', 1), term: undefined, answer() {}, whenGone() {} });
    router.stop();
    expect(listener.mock.calls).toEqual([['read', 'notDone', 0]]);
  });
});
