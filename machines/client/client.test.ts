/** Tests the session lifecycle of the client statechart. */
import { describe, expect, it } from 'vitest';
import {
  clientHarness,
  done,
  harnessWithSession,
  refused,
} from '../../testSupport/harnesses/clientHarness.js';

describe('a client’s session', () => {
  it('is opened when the first command comes, and not before', () => {
    const { stepper, query, command, sent } = clientHarness();
    query();
    expect([stepper.state, sent()]).toEqual(['idle', ['query']]);
    command();
    expect([stepper.state, sent()]).toEqual(['opening', ['openSession']]);
  });

  it('numbers the queued commands in submission order', () => {
    const { stepper, command, answer, sent } = clientHarness();
    command();
    command();
    answer(0, done(10));
    expect(stepper.state).toBe('open');
    expect(sent()).toEqual(['openSession', 'command 10/1 from 1', 'command 10/2 from 1']);
  });

  it.each(['notDone', 'unknown', 'expired'] as const)('is requested again after *%s*', (type) => {
    const { command, answer, advance, sent } = clientHarness();
    command();
    answer(0, refused(type));
    advance(19);
    expect(sent()).toEqual(['openSession']);
    advance(1);
    expect(sent()).toEqual(['openSession']);
  });

  it('is requested again on timeout, and the first response wins', () => {
    const { command, answer, advance, sent, sends } = clientHarness({ patienceMs: 100 });
    command();
    advance(100);
    expect(sends).toHaveLength(2);
    answer(0, done(10));
    answer(1, done(12));
    expect(sent().at(-1)).toMatch(/^command 10\/(\d+) from \1$/u);
  });

  it('is kept for the next command if the first one has timed out', () => {
    const { stepper, command, answer, advance, outcomes } = clientHarness();
    command(50);
    advance(50);
    expect(outcomes).toEqual(['1 notDone timeout']);
    answer(0, done(10));
    expect(stepper.state).toBe('open');
  });

  it('is replaced after a long idle time', () => {
    const { stepper, command, answer, advance, sent } = harnessWithSession({
      sessionUnusedMs: 1_000,
    });
    advance(1_000);
    command();
    answer(0, done(12));
    expect(sent()).toEqual(['command 10/2 from 2']);
    advance(1_001);
    command();
    expect([stepper.state, sent()]).toEqual(['opening', ['openSession']]);
  });

  it('counts as idle while the client only reads', () => {
    const { command, query, answer, advance, sent } = harnessWithSession({ sessionUnusedMs: 100 });
    advance(101);
    query();
    answer(0, done(12));
    command();
    expect(sent()).toEqual(['query', 'openSession']);
  });

  it('is not replaced while a command is in flight', () => {
    const { command, answer, advance, sent } = harnessWithSession({ sessionUnusedMs: 100 });
    command(9_999);
    command(9_999);
    answer(1, done(12));
    advance(101);
    command();
    expect(sent().at(-1)).toBe('command 10/4 from 2');
  });
});

describe('an expired session', () => {
  it('is replaced once all its commands are rejected, and they keep their order', () => {
    const { command, answer, outcomes, sends, stepper } = harnessWithSession();
    const numbers = [command(), command()];
    answer(1, refused('expired'));
    numbers.push(command());
    expect([stepper.state, sends.length]).toEqual(['draining', 2]);
    answer(0, refused('expired'));
    answer(2, done(20));
    const resent = sends.slice(3).map(({ number, call }) => [number, call.sessionId]);
    expect(resent).toEqual(numbers.map((number) => [number, 20]));
    expect(outcomes).toEqual([]);
  });

  it('moves a retried command once each attempt is rejected', () => {
    const { command, answer, advance, outcomes, sent } = harnessWithSession({ patienceMs: 100 });
    command();
    advance(100);
    answer(0, refused('expired'));
    advance(99);
    answer(1, refused('expired'));
    answer(2, done(20));
    const first = expect.stringMatching(/^command 20\/(\d+) from \1$/u);
    expect([sent().slice(2), outcomes]).toEqual([['openSession', first], []]);
  });

  it('ends the commands that lost a response as unknown, and never resends them', () => {
    const { stepper, command, answer, outcomes, advance, sent } = harnessWithSession({
      patienceMs: 100,
    });
    for (let count = 0; count < 4; count++) command();
    answer(0, refused('unknown'));
    answer(3, refused('expired'));
    answer(2, done(12));
    advance(99);
    expect(outcomes).toEqual(['4 done']);
    advance(1);
    expect(outcomes).toEqual(['4 done', '2 unknown sessionExpired', '3 unknown sessionExpired']);
    expect(stepper.context.waiting.map(({ number }) => number)).toEqual([5]);
    expect(sent().slice(4)).toEqual(['openSession']);
  });

  it('is replaced, and queued or rejected commands move to the new session', () => {
    const { stepper, command, answer, sent, outcomes } = harnessWithSession({
      requestsInFlightMax: 2,
    });
    const [expired, rejected] = [command(), command(), command()];
    answer(1, refused('notDone'));
    answer(0, refused('expired'));
    expect(stepper.state).toBe('opening');
    answer(-1, done(20));
    expect(sent().slice(2)).toEqual(['openSession', 'command 20/1 from 1', 'command 20/2 from 1']);
    expect(stepper.context.inFlight.map(({ number }) => number)).toEqual([expired, rejected]);
    expect(outcomes).toEqual([]);
  });

  it('keeps the deadlines while it waits for responses, and afterwards', () => {
    const { command, query, answer, advance, outcomes } = harnessWithSession({ patienceMs: 100 });
    command();
    advance(100);
    query(50);
    query(150);
    answer(1, refused('expired'));
    advance(99);
    expect(outcomes).toEqual(['3 notDone timeout']);
    advance(51);
    expect(outcomes.slice(1)).toEqual(['2 unknown sessionExpired', '4 notDone timeout']);
  });

  it('is not closed by a client that stops', () => {
    const { command, answer, tell, outcomes, hasStopped } = harnessWithSession();
    command();
    command();
    answer(0, refused('expired'));
    tell({ type: 'stop' });
    expect([outcomes, hasStopped()]).toEqual([['2 notDone stopped', '3 unknown stopped'], true]);
  });

  it('does not affect queries', () => {
    const { command, query, answer, outcomes } = harnessWithSession();
    command();
    query();
    answer(0, refused('expired'));
    answer(1, done(12));
    expect(outcomes).toEqual(['3 done']);
  });
});

describe('a query', () => {
  it.each(['notDone', 'unknown', 'expired'] as const)('is retried after *%s*', (type) => {
    const { query, answer, advance, sent } = clientHarness();
    query();
    answer(0, refused(type));
    advance(20);
    expect(sent()).toEqual(['query', 'query']);
  });

  it('ends as notDone on timeout or abort', () => {
    const { query, advance, tell, outcomes } = clientHarness();
    query(50);
    advance(50);
    tell({ type: 'abort', number: query() });
    expect(outcomes).toEqual(['1 notDone timeout', '2 notDone aborted']);
  });
});

describe('a client', () => {
  it('rejects requests beyond its count and byte limits', () => {
    const { command, query, outcomes } = harnessWithSession({
      unansweredMax: 2,
      unansweredBytesMax: 100,
    });
    command(1_000, new Uint8Array(60));
    command(1_000, new Uint8Array(41));
    command(1_000, new Uint8Array(40));
    query();
    expect(outcomes).toEqual(['3 notDone overloaded', '5 notDone overloaded']);
  });

  it('accepts requests again after earlier ones complete', () => {
    const { stepper, command, answer, outcomes } = harnessWithSession({ unansweredBytesMax: 100 });
    command(1_000, new Uint8Array(100));
    answer(0, done(12));
    command(1_000, new Uint8Array(100));
    expect(outcomes).toEqual(['2 done']);
    expect(stepper.context.unansweredBytes).toBe(100);
  });

  it('fails all requests and closes its session on stop', () => {
    const { stepper, command, query, tell, outcomes, sent, hasStopped } = harnessWithSession({
      requestsInFlightMax: 1,
    });
    command();
    command();
    query();
    tell({ type: 'stop' });
    expect(outcomes).toEqual(['2 unknown stopped', '4 notDone stopped', '3 notDone stopped']);
    expect([stepper.state, sent().at(-1), hasStopped()]).toEqual([
      'closing',
      'closeSession 10/',
      false,
    ]);
    tell({ type: 'answered', number: -1, attempt: 1, answer: done(12) });
    expect([stepper.state, hasStopped()]).toEqual(['stopped', true]);
  });

  it('stops after a timeout if closing the session gets no response', () => {
    const { stepper, tell, advance } = harnessWithSession({ patienceMs: 100 });
    tell({ type: 'stop' });
    advance(99);
    expect(stepper.state).toBe('closing');
    advance(1);
    expect(stepper.state).toBe('stopped');
  });

  it('stops immediately if it has no session', () => {
    const { stepper, command, tell, outcomes, hasStopped, answer } = clientHarness();
    command();
    tell({ type: 'stop' });
    expect([stepper.state, outcomes, hasStopped()]).toEqual([
      'stopped',
      ['1 notDone stopped'],
      true,
    ]);
    answer(0, done(10));
    expect(stepper.state).toBe('stopped');
  });

  it('rejects requests after it has stopped', () => {
    const { command, query, tell, outcomes, sends } = clientHarness();
    tell({ type: 'stop' });
    command();
    query();
    expect(outcomes).toEqual(['1 notDone stopped', '2 notDone stopped']);
    expect(sends).toEqual([]);
  });
});
