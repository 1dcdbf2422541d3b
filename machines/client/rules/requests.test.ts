/** Tests how a client sends, retries and completes commands. */
import { describe, expect, it } from 'vitest';
import {
  clientHarness,
  done,
  harnessWithSession,
  noBytes,
  refused,
  threw,
} from '../../../testSupport/harnesses/clientHarness.js';
import { overloadRefusal } from '../../state/outcome.js';
import { openRequestId } from '../clientRequests.js';

describe('a command', () => {
  it('completes with its result, or with the state machine’s error', () => {
    const { command, answer, outcomes } = harnessWithSession();
    command();
    command();
    answer(0, done(12));
    answer(1, threw);
    expect(outcomes).toEqual(['2 done', '3 threw']);
  });

  it.each(['notDone', 'unknown'] as const)(
    'is retried after *%s*, with the same session and sequence (§8)',
    (type) => {
      const { command, answer, advance, sent } = harnessWithSession();
      command();
      answer(0, refused(type));
      expect(sent()).toEqual(['command 10/2 from 2']);
      advance(20);
      expect(sent()).toEqual(['command 10/2 from 2']);
    },
  );

  it('is retried when an attempt times out', () => {
    const { command, advance, sent } = harnessWithSession({ patienceMs: 100 });
    command();
    advance(99);
    expect(sent()).toHaveLength(1);
    advance(1);
    expect(sent()).toEqual(['command 10/2 from 2']);
  });

  it('backs off exponentially, up to a limit', () => {
    const { command, answer, advance, sends } = harnessWithSession();
    command(100_000);
    for (const backoffMs of [20, 40, 80, 80, 80]) {
      answer(-1, refused('notDone'));
      const before = sends.length;
      advance(backoffMs - 1);
      expect(sends.length).toBe(before);
      advance(1);
      expect(sends.length).toBe(before + 1);
    }
  });

  it('accepts the result of an earlier attempt', () => {
    const { command, answer, advance, outcomes } = harnessWithSession({ patienceMs: 100 });
    command();
    advance(100);
    answer(0, done(12));
    answer(1, done(12));
    expect(outcomes).toEqual(['2 done']);
  });

  it('ignores the rejection of an earlier attempt', () => {
    const { command, answer, advance, sends } = harnessWithSession({ patienceMs: 100 });
    command();
    advance(100);
    answer(0, refused('notDone'));
    advance(50);
    expect(sends).toHaveLength(2);
  });

  it('backs off once if one attempt is rejected twice', () => {
    const { stepper, command, answer } = harnessWithSession();
    command();
    answer(0, refused('unknown'));
    const { inFlight } = stepper.context;
    answer(0, refused('notDone'));
    expect(stepper.context.inFlight).toBe(inFlight);
  });

  it('carries the lowest unacknowledged sequence', () => {
    const { command, answer, sent } = harnessWithSession();
    for (let count = 0; count < 3; count++) command();
    answer(1, done(12));
    command();
    answer(0, done(13));
    command();
    expect(sent().slice(3)).toEqual(['command 10/5 from 2', 'command 10/6 from 4']);
  });

  it('is queued if it is 256 beyond the lowest unacknowledged sequence', () => {
    const { stepper, command, answer, sends, sent } = clientHarness();
    for (let count = 0; count < 300; count++) command();
    answer(0, done(10));
    expect(sends).toHaveLength(1 + 256);
    answer(2, done(11));
    expect(sends).toHaveLength(1 + 256);
    answer(1, done(12));
    expect(sent().slice(257)).toEqual(['command 10/257 from 3', 'command 10/258 from 3']);
    expect(stepper.context.waiting).toHaveLength(42);
  });

  it('does not overtake queued commands', () => {
    const { command, answer, sent } = harnessWithSession({ requestsInFlightMax: 1 });
    command();
    command();
    command();
    answer(0, done(12));
    answer(1, done(13));
    expect(sent()).toEqual(['command 10/2 from 2', 'command 10/3 from 3', 'command 10/4 from 4']);
  });

  it('times out as notDone if it was never sent', () => {
    const { stepper, command, advance, outcomes, answer } = clientHarness();
    command(50);
    command(70);
    advance(60);
    expect(outcomes).toEqual(['1 notDone timeout']);
    answer(0, done(10));
    expect(stepper.context.inFlight.map(({ number }) => number)).toEqual([2]);
  });

  it('times out as notDone if every attempt was rejected', () => {
    const { command, answer, advance, outcomes } = harnessWithSession();
    command(50);
    answer(-1, refused('notDone'));
    advance(20);
    answer(-1, refused('notDone'));
    advance(30);
    expect(outcomes).toEqual(['2 notDone timeout']);
  });

  it.each([
    ['no attempt got a response', []],
    ['an earlier attempt was unknown', ['unknown', 'notDone']],
  ] as const)('times out as unknown if %s', (_, responses) => {
    const { command, answer, advance, outcomes } = harnessWithSession();
    command(50);
    for (const type of responses) {
      answer(-1, refused(type));
      advance(20);
    }
    advance(50);
    expect(outcomes).toEqual(['2 unknown timeout']);
  });

  it('reports the last rejection when it times out', () => {
    const { stepper } = clientHarness();
    const askEvent = {
      type: 'ask',
      number: 1,
      kind: 'query',
      bytes: noBytes,
      timeoutMs: 50,
    } as const;
    stepper.step({ ...askEvent, atMs: 0 });
    const answer = refused('notDone', 'no leader');
    stepper.step({ type: 'answered', number: 1, attempt: 1, answer, atMs: 1 });
    const reason = 'no answer within 50 ms; the last answer was: no leader';
    const outcome = { type: 'notDone', cause: 'timeout', reason };
    expect(stepper.step({ type: 'wake', atMs: 50 })[0]).toEqual({
      type: 'settle',
      number: 1,
      outcome,
    });
  });

  it('reports why the session failed to open when it times out unsent', () => {
    const { stepper } = clientHarness();
    const askEvent = {
      type: 'ask',
      number: 1,
      kind: 'command',
      bytes: noBytes,
      timeoutMs: 50,
    } as const;
    stepper.step({ ...askEvent, atMs: 0 });
    const answer = refused('notDone', 'it belongs to cluster "a"');
    stepper.step({ type: 'answered', number: openRequestId, attempt: 1, answer, atMs: 1 });
    const effects = stepper.step({ type: 'wake', atMs: 50 });
    const outcome = {
      reason: 'no answer within 50 ms; the last answer was: it belongs to cluster "a"',
    };
    expect(effects).toContainEqual(
      expect.objectContaining({ outcome: expect.objectContaining(outcome) }),
    );
  });

  it('frees its window slot on timeout, and ignores a late result', () => {
    const { command, answer, advance, outcomes, sent } = harnessWithSession({
      requestsInFlightMax: 1,
    });
    command(50);
    command();
    advance(50);
    answer(0, done(12));
    expect(outcomes).toEqual(['2 unknown timeout']);
    expect(sent()).toEqual(['command 10/2 from 2', 'command 10/3 from 3']);
  });

  it('aborts as notDone before it is sent, and as unknown afterwards', () => {
    const { command, outcomes, tell, answer, sends } = harnessWithSession({
      requestsInFlightMax: 1,
    });
    const [sent, unsent, next] = [command(), command(), command()];
    tell({ type: 'abort', number: unsent });
    tell({ type: 'abort', number: sent });
    expect(outcomes).toEqual([`${unsent} notDone aborted`, `${sent} unknown aborted`]);
    expect(sends.map(({ number }) => number)).toEqual([sent, next]);
    answer(-1, done(12));
    tell({ type: 'abort', number: next });
    expect(outcomes).toHaveLength(3);
  });
});

it.each([0, 1])('overload is final only if the earlier attempt is refused too (%i)', (count) => {
  const { command, answer, advance, outcomes } = harnessWithSession({ patienceMs: 100 });
  command();
  advance(100);
  if (count === 1) answer(0, refused('notDone'));
  answer(1, overloadRefusal);
  expect(outcomes).toEqual(count === 1 ? ['2 notDone overloaded'] : []);
});

it('a session that is refused for overload is requested again', () => {
  const { command, answer, advance, sent, outcomes } = clientHarness();
  command();
  answer(0, overloadRefusal);
  advance(20);
  expect([sent(), outcomes]).toEqual([['openSession', 'openSession'], []]);
});

it('a query in flight does not hold back the acknowledgement of results', () => {
  const { query, command, sent } = harnessWithSession();
  query();
  command();
  expect(sent()).toEqual(['query', 'command 10/2 from 2']);
});

it('the first command behind a full window fails at its own deadline', () => {
  const { command, advance, outcomes } = harnessWithSession({ requestsInFlightMax: 1 });
  command();
  command(10);
  advance(10);
  expect(outcomes).toEqual(['3 notDone timeout']);
});

it('a request for a session is retried after an error', () => {
  const { command, answer, advance, sent } = clientHarness();
  command();
  answer(0, threw);
  advance(20);
  expect(sent()).toEqual(['openSession', 'openSession']);
});

it.each([
  ['command', 'notDone', 250, 2],
  ['command', 'notDone', 249, 1],
  ['command', 'unknown', 249, 2],
  ['query', 'notDone', 249, 2],
] as const)(
  'a %s that is %s, with %i ms left for a retry, has %i attempts',
  (kind, type, leftMs, count) => {
    const client = harnessWithSession();
    client[kind](1_000);
    client.advance(1_000 - 20 - leftMs);
    client.answer(0, refused(type));
    client.advance(1_000);
    expect(client.sends).toHaveLength(count);
  },
);
