/** Tests how routed requests end: by timeout, by a stop, or with the leader's response. */
import type { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import {
  done,
  lost,
  type RequestKind,
  refused,
  requested,
  startRouter,
  timeoutMs,
} from '../../testSupport/harnesses/routerHarness.js';
import { SessionClient } from '../client/sessionClient.js';
import { noTimeoutMs } from '../overload/waitingCalls.js';
import type { ForwardAnswer, Forwarded } from '../transport/transport.js';

describe('a command of a session that loses its response', () => {
  function loseResponse(response = lost) {
    const harness = startRouter();
    const outcomes: string[] = [];
    const command = { ...requested('command', 1), sessionId: 7, sequence: 1 };
    harness.follow('b');
    harness.router.request(command, ({ type }) => outcomes.push(type));
    harness.sent[0]!.answer(response);
    return { ...harness, outcomes };
  }

  it.each(['a', 'c'])('goes to the next leader, %s, ahead of later commands', (leader) => {
    const { ask, follow, clock, names, sent, outcomes } = loseResponse();
    ask(2);
    follow(leader);
    clock.advance(20);
    expect(names(leader)).toEqual(['1', '2']);
    sent[1]!.answer(done());
    expect(outcomes).toEqual(['done']);
  });

  it.each([refused, lost, { type: 'expired', reason: 'evicted' } as const])(
    'ends as unknown if its only retry ends as $type',
    (response) => {
      const { follow, clock, sent, outcomes } = loseResponse();
      clock.advance(20);
      sent[1]!.answer(response);
      if (response === refused) follow(undefined);
      clock.advance(timeoutMs);
      expect([outcomes, sent.length]).toEqual([['unknown'], 2]);
    },
  );

  it('ends as unknown if the router stops before the retry', () => {
    const { router, outcomes } = loseResponse();
    router.stop();
    expect(outcomes).toEqual(['unknown']);
  });

  it('is not retried if the leader itself could not send the result', () => {
    expect(loseResponse({ type: 'unknown', reason: 'too long' }).outcomes).toEqual(['unknown']);
  });
});

it('a command without a timeout waits for as long as earlier ones get results', () => {
  const { router, follow, clock, sent } = startRouter();
  const outcomes: string[] = [];
  follow('b');
  for (const name of [1, 2, 3]) {
    const command = { ...requested('command', name), timeoutMs: noTimeoutMs };
    router.request(command, ({ type }) => outcomes.push(type));
  }
  for (const request of sent.slice(0, 2)) {
    clock.advance(timeoutMs - 1_000);
    request.answer(done());
  }
  expect(outcomes).toEqual(['done', 'done']);
  clock.advance(timeoutMs);
  expect(outcomes).toEqual(['done', 'done', 'unknown']);
});

it('the commands of a session reach the next leader in sequence order', () => {
  const { router, follow, clock, names, sent } = startRouter();
  const send = (name: number, sessionId: number, sequence: number) =>
    router.request({ ...requested('command', name), sessionId, sequence }, () => {});
  follow('b');
  send(12, 1, 2);
  send(21, 2, 1);
  // The client has retried its first command, whose earlier attempt has left the router.
  send(11, 1, 1);
  send(13, 1, 3);
  for (const request of sent.slice()) request.answer(refused);
  follow('c');
  clock.advance(20);
  expect(names('c')).toEqual(['11', '21', '12', '13']);
});

describe.each([1_000, 5_000, 12_000])('with full disks, a call of %i ms', (callMs) => {
  it.each([
    { leader: undefined, hasSession: true },
    { leader: undefined, hasSession: false },
    { leader: 'b', hasSession: true },
    { leader: 'b', hasSession: false },
  ])('ends as notDone, and names the cause: %j', ({ leader, hasSession }) => {
    const { router, actor, clock, follow, atOnce } = startRouter();
    const client = new SessionClient({ port: router, clock });
    const reason = 'the disk is full';
    follow('b');
    atOnce.answer = done();
    if (hasSession) client.submit('command', Uint8Array.of(1), callMs, () => {});
    atOnce.answer = { type: 'notDone', reason };
    if (leader === undefined) Object.assign(actor, { diskFullReason: reason });
    follow(leader);
    const outcomes: unknown[] = [];
    client.submit('command', Uint8Array.of(2), callMs, (outcome) => outcomes.push(outcome));
    clock.advance(callMs);
    expect(outcomes).toMatchObject([{ type: 'notDone', reason: expect.stringContaining(reason) }]);
  });
});

describe('a deadline', () => {
  it('ends an unsent request as notDone', () => {
    const { ask, clock, ended } = startRouter();
    ask(1);
    clock.advance(timeoutMs - 1);
    ask(2, 'query');
    expect(ended).toEqual({ 1: [], 2: [] });
    clock.advance(1);
    expect(ended).toEqual({ 1: ['notDone'], 2: [] });
    clock.advance(timeoutMs);
    expect(ended).toEqual({ 1: ['notDone'], 2: ['notDone'] });
    expect(clock.timers).toBe(0);
  });

  it('ends a sent command as unknown and a query as notDone, ignoring late responses', () => {
    const { ask, follow, clock, sent, ended } = startRouter();
    follow('b');
    ask(1);
    ask(2, 'query');
    clock.advance(timeoutMs);
    expect(ended).toEqual({ 1: ['unknown'], 2: ['notDone'] });
    for (const item of sent) item.answer(done());
    expect(ended).toEqual({ 1: ['unknown'], 2: ['notDone'] });
    expect(clock.timers).toBe(0);
  });

  it('ends a rejected request as notDone', () => {
    const { ask, follow, clock, sent, ended } = startRouter();
    follow('b');
    ask(1);
    sent[0]!.answer(refused);
    follow(undefined);
    clock.advance(timeoutMs);
    expect(ended).toEqual({ 1: ['notDone'] });
    expect(clock.timers).toBe(0);
  });

  it('applies to each request, whether queued or in flight', () => {
    const { ask, follow, clock, sent, ended } = startRouter();
    follow('a');
    ask(1);
    clock.advance(100);
    ask(2);
    clock.advance(4_800);
    ask(3);
    follow('b');
    sent[1]!.answer(refused); // 2 is queued again; 1 and 3 are in flight to the old leader
    clock.advance(100);
    expect(ended).toEqual({ 1: ['unknown'], 2: [], 3: [] });
    clock.advance(100);
    expect(ended).toEqual({ 1: ['unknown'], 2: ['notDone'], 3: [] });
  });

  it('unblocks requests that waited for the old leader’s route to drain', () => {
    const { ask, follow, clock, sent, names, ended } = startRouter();
    follow('a');
    ask(1);
    clock.advance(1_000);
    follow('b');
    ask(2);
    expect(names('b')).toEqual([]);
    clock.advance(4_000);
    expect(ended).toEqual({ 1: ['unknown'], 2: [] });
    expect(names('b')).toEqual(['2']);
    sent[1]!.answer(done());
    expect(ended).toEqual({ 1: ['unknown'], 2: ['done'] });
  });
});

describe('a stopped router', () => {
  it('ends unsent and later requests as notDone', () => {
    const { router, ask, clock, ended, streams, follow } = startRouter();
    ask(1);
    router.stop();
    ask(2);
    expect(ended).toEqual({ 1: ['notDone'], 2: ['notDone'] });
    follow('b');
    expect(streams).toEqual([]);
    expect(clock.timers).toBe(0);
  });

  it('leaves no timer during a deposed leader’s grace period', () => {
    const { router, ask, clock, ended, sent, streams, follow } = startRouter();
    follow('b');
    ask(1);
    follow('c');
    router.stop();
    expect([ended, clock.timers]).toEqual([{ 1: ['unknown'] }, 0]);
    const other = startRouter();
    other.follow('b');
    other.ask(1);
    other.follow('c');
    other.sent[0]!.answer({ type: 'unknown', reason: 'lost' });
    other.router.stop();
    expect([other.ended, other.clock.timers]).toEqual([{ 1: ['unknown'] }, 0]);
    expect([sent.length, streams.map(({ isOpen }) => isOpen)]).toEqual([1, [false]]);
  });

  it('closes its stream, and ends sent commands as unknown', () => {
    const { router, ask, clock, ended, streams, follow } = startRouter();
    follow('b');
    ask(1);
    router.stop();
    expect(ended).toEqual({ 1: ['unknown'] });
    expect(streams).toMatchObject([{ to: 'b', isOpen: false }]);
    expect(clock.timers).toBe(0);
  });

  it('ends a request that was waiting for a retry', () => {
    const { router, ask, clock, ended, sent, follow } = startRouter();
    follow('a');
    ask(1);
    ask(2);
    sent[0]!.answer(refused);
    router.stop();
    sent[1]!.answer(lost);
    expect(ended).toEqual({ 1: ['notDone'], 2: ['unknown'] });
    expect(clock.timers).toBe(0);
  });

  it('ends all requests when stopped from a callback', () => {
    const { router, ask, ended, follow, atOnce, names, clock } = startRouter();
    ask(1, 'command', () => router.stop());
    ask(2);
    ask(3);
    atOnce.answer = done();
    follow('b');
    expect(ended).toEqual({ 1: ['done'], 2: ['notDone'], 3: ['notDone'] });
    expect(names()).toEqual(['1']);
    expect(clock.timers).toBe(0);
  });
});

describe('at the leader', () => {
  /** Forwards a request to `a` for `term`, and returns the list that receives the responses. */
  function forward(
    forwarded$: Subject<Forwarded>,
    kind: RequestKind,
    name: number,
    term?: number,
  ): ForwardAnswer[] {
    const responses: ForwardAnswer[] = [];
    const answer = (item: ForwardAnswer) => void responses.push(item);
    forwarded$.next({ ...requested(kind, name), term, answer, whenGone: () => {} });
    return responses;
  }

  it('forwarded requests get an index and a result', () => {
    const { forwarded$, sent, follow } = startRouter();
    follow('a');
    const command = forward(forwarded$, 'command', 1);
    const query = forward(forwarded$, 'query', 2);
    sent[0]!.answer({ type: 'done', index: 7, bytes: Uint8Array.of(9) });
    sent[1]!.answer(done());
    expect(command).toEqual([{ type: 'done', index: 7, bytes: Uint8Array.of(9) }]);
    expect(query).toEqual([{ type: 'done', index: 1, bytes: Uint8Array.of(2) }]);
  });

  it('a non-leader rejects forwarded requests instead of forwarding them again', () => {
    const { forwarded$, streams, sent, follow } = startRouter();
    follow('b');
    expect(forward(forwarded$, 'command', 1)).toMatchObject([{ type: 'notDone' }]);
    const query = forward(forwarded$, 'query', 2);
    sent.at(-1)!.answer(refused);
    expect(query).toMatchObject([{ type: 'notDone' }]);
    expect(streams.length).toBeLessThanOrEqual(1);
    expect(sent.filter(({ to }) => to === 'b')).toEqual([]);
  });

  it('forwarded requests are accepted only in the term that they address', () => {
    const { forwarded$, sent, follow, now } = startRouter();
    follow('a', 7);
    const kinds = ['command', 'query', 'openSession', 'closeSession'] as const;
    for (const term of [6, 8]) {
      for (const kind of kinds) {
        const responses = forward(forwarded$, kind, 1, term);
        expect(responses).toMatchObject([{ type: 'notDone' }]);
        expect(responses).toMatchObject([{ reason: expect.stringContaining(`${term}`) }]);
      }
    }
    expect(sent).toEqual([]);
    const accepted = forward(forwarded$, 'command', 2, now.term);
    sent[0]!.answer(done(5));
    expect(accepted).toMatchObject([{ type: 'done', index: 5 }]);
  });

  it('openSession returns its entry’s index as the session id', () => {
    const { forwarded$, sent, follow } = startRouter();
    follow('a');
    const opened = forward(forwarded$, 'openSession', 1);
    expect(sent).toMatchObject([{ to: 'a', kind: 'openSession' }]);
    sent[0]!.answer(done(9));
    expect(opened).toEqual([{ type: 'done', index: 9, bytes: new Uint8Array(0) }]);
  });

  it('a cached session result is returned unchanged', () => {
    const { forwarded$, sent, follow } = startRouter();
    follow('a');
    const respondFromCache = (threw: boolean, text: string) => {
      const bytes = new TextEncoder().encode(text);
      const responses = forward(forwarded$, 'command', 1);
      sent.at(-1)!.answer({ type: 'answered', answer: { index: 3, threw, bytes } } as never);
      return responses;
    };
    const bytes = new TextEncoder().encode('ok');
    expect(respondFromCache(false, 'ok')).toEqual([{ type: 'done', index: 3, bytes }]);
    expect(respondFromCache(true, 'no such account')).toEqual([
      { type: 'threw', message: 'no such account' },
    ]);
  });

  it('an expired session is reported as expired', () => {
    const { forwarded$, sent, follow } = startRouter();
    follow('a');
    const command = forward(forwarded$, 'command', 1);
    sent[0]!.answer({ type: 'expired', reason: 'session 4 has expired' });
    expect(command).toEqual([{ type: 'expired', reason: 'session 4 has expired' }]);
  });

  it('a state machine error is reported as threw', () => {
    const { forwarded$, sent, follow } = startRouter();
    follow('a');
    const command = forward(forwarded$, 'command', 1);
    sent[0]!.answer({ type: 'threw', error: new Error('no such account') } as never);
    expect(command).toEqual([{ type: 'threw', message: 'no such account' }]);
  });

  it('a command whose result cannot be encoded ends as unknown', () => {
    const { ask, follow, sent, ended } = startRouter({
      encodeValue: () => {
        throw new TypeError('a BigInt is not JSON');
      },
    });
    follow('a');
    ask(1);
    ask(2, 'query');
    for (const item of sent) item.answer(done());
    // `notDone` would wrongly claim that it had no effect.
    expect(ended).toEqual({ 1: ['unknown'], 2: ['threw'] });
  });
});

describe('a client of this server', () => {
  it('has its request queued until a leader is known, then forwarded', () => {
    const { clients$, follow, sent, names } = startRouter();
    const responses: ForwardAnswer[] = [];
    const answer = (item: ForwardAnswer) => void responses.push(item);
    clients$.next({ ...requested('command', 1), term: undefined, answer, whenGone: () => {} });
    expect(names()).toEqual([]);
    follow('b');
    expect(names('b')).toEqual(['1']);
    sent[0]!.answer(done(8));
    expect(responses).toMatchObject([{ type: 'done', index: 8 }]);
  });
});
