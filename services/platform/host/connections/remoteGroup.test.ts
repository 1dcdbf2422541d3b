import { describe, expect, it } from 'vitest';
import type { ForwardAnswer, ForwardRequest } from '../../../../actors/transport/transport.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { slow } from '../../../../testSupport/sampling.js';
import { isClientWrite } from '../../../kv/store/commands/commandTraits.js';
import type { PortOutcome } from '../../redis/commandPort.js';
import { RemoteGroup } from './remoteGroup.js';

/** A remote group whose requests the test completes. */
function setUp({
  hasAddresses = true,
  usesSession = false,
  isGivenUp = (): boolean => false,
} = {}) {
  const clock = new ManualClock();
  const requests: { text: string; respond: (response: ForwardAnswer) => void }[] = [];
  const log: string[] = [];
  let connections = 0;
  const connect = () => {
    if (!hasAddresses) return undefined;
    const number = ++connections;
    const pending = new Set<(response: ForwardAnswer) => void>();
    return {
      request(request: ForwardRequest, done: (response: ForwardAnswer) => void) {
        const { kind, bytes, sessionId, sequence, firstUnacknowledged } = request;
        const session = sessionId === 0 ? '' : ` ${sessionId}.${sequence}/${firstUnacknowledged}`;
        pending.add(done);
        const respond = (a: ForwardAnswer) => pending.delete(done) && done(a);
        requests.push({
          text: `${number} ${kind} ${String.fromCodePoint(...bytes.subarray(-1))}${session}`,
          respond,
        });
      },
      close(done = () => {}) {
        for (const respond of pending) respond({ type: 'unknown', reason: 'closed' });
        pending.clear();
        done();
      },
    };
  };
  const group = new RemoteGroup({
    connect,
    clock,
    timeoutMs: 1_000,
    needsSession: usesSession ? isClientWrite : undefined,
    isGivenUp,
  });
  const logOutcome = (name: string) => (outcome: PortOutcome) =>
    log.push(`${name} ${outcome.type}`);
  const command = (name: string) => Uint8Array.of(1, 0, name.codePointAt(0)!);
  return {
    clock,
    log,
    group,
    execute: (name: string) => group.execute(command(name), logOutcome(name)),
    query: (name: string) => group.query(command(name), logOutcome(name)),
    takeRequests: () => requests.splice(0),
  };
}

const done = { type: 'done', index: 1, bytes: new Uint8Array() } as const;
const notDone: ForwardAnswer = { type: 'notDone', reason: 'no leader' };

describe('RemoteGroup', () => {
  it('lets writes outlast the timeout while earlier ones get results, and no longer', () => {
    const { clock, log, execute, takeRequests } = setUp({ usesSession: true });
    for (const name of 'abcde') execute(name);
    takeRequests()[0]!.respond(done);
    for (const { respond } of takeRequests().slice(0, 4)) {
      clock.advance(900);
      respond(done);
    }
    clock.advance(2_100);
    expect(log).toEqual(['a done', 'b done', 'c done', 'd done', 'e unknown']);
  });

  it('keeps track of the deadlines of 200,000 requests', slow, () => {
    const { clock, log, query, takeRequests } = setUp();
    query('a');
    takeRequests()[0]!.respond(done);
    clock.advance(500);
    for (let n = 0; n < 200_000; n++) query('b');
    clock.advance(1_000);
    expect(log.length).toBe(200_001);
  });

  it('sends requests immediately and in order', () => {
    const { execute, query, takeRequests, log } = setUp();
    execute('a');
    query('b');
    const requests = takeRequests();
    expect(requests.map(({ text }) => text)).toEqual(['1 command a', '1 query b']);
    for (const { respond } of requests) respond(done);
    expect(log).toEqual(['a done', 'b done']);
  });

  it('retries rejected requests ahead of later ones', () => {
    const { execute, takeRequests, log, clock } = setUp();
    execute('a');
    execute('b');
    const [a, b] = takeRequests();
    a!.respond(notDone);
    execute('c');
    expect(takeRequests()).toEqual([]);
    b!.respond(notDone);
    clock.advance(100);
    const retried = takeRequests();
    expect(retried.map(({ text }) => text.at(-1))).toEqual(['a', 'b', 'c']);
    for (const { respond } of retried) respond(done);
    expect(log).toEqual(['a done', 'b done', 'c done']);
  });

  it('closes a connection on a timeout, so that no request takes effect later', () => {
    const { execute, query, takeRequests, log, clock } = setUp();
    execute('a');
    clock.advance(500);
    query('b');
    takeRequests();
    clock.advance(600);
    expect(log).toEqual(['a unknown']);
    const [retried] = takeRequests();
    expect(retried!.text).toBe('2 query b');
    retried!.respond(done);
    expect(log).toEqual(['a unknown', 'b done']);
  });

  it('reports not done if there is no leader in time, or no known address', () => {
    const { execute, takeRequests, log, clock } = setUp();
    execute('a');
    for (let ms = 0; ms < 2_000; ms += 10) {
      for (const { respond } of takeRequests()) respond(notDone);
      clock.advance(10);
    }
    expect(log).toEqual(['a notDone']);
    const withoutAddresses = setUp({ hasAddresses: false });
    withoutAddresses.execute('a');
    expect(withoutAddresses.log).toEqual(['a notDone']);
  });

  it('completes pending requests when it is closed, and rejects new ones', () => {
    const { group, execute, log } = setUp();
    execute('a');
    group.close();
    execute('b');
    expect(log).toEqual(['a unknown', 'b notDone']);
  });
});

describe('the writes of a RemoteGroup with a session', () => {
  const unknown: ForwardAnswer = { type: 'unknown', reason: 'the connection ended' };
  const expired: ForwardAnswer = { type: 'expired', reason: 'evicted' };

  /** Returns a group that has opened session 7 for the writes `a` and `b`. */
  function setUpSession(isGivenUp = (): boolean => false) {
    const stage = setUp({ usesSession: true, isGivenUp });
    /** Responds to the pending requests, waits for any retries, and returns the requests' texts. */
    const respond = (...responses: readonly ForwardAnswer[]) => {
      const requests = stage.takeRequests();
      for (const [i, request] of requests.entries()) request.respond(responses[i] ?? responses[0]!);
      stage.clock.advance(20);
      return requests.map(({ text }) => text.replace(/^\d+ (?:command )?/u, '').trim());
    };
    stage.execute('a');
    stage.execute('b');
    expect(respond({ ...done, index: 7 })).toEqual(['openSession']);
    return { ...stage, respond };
  }

  it('are repeated in order after a lost connection, and acknowledged by later ones', () => {
    const { respond, execute, log } = setUpSession();
    expect(respond(unknown)).toEqual(['a 7.1/1', 'b 7.2/1']);
    expect(respond(done)).toEqual(['a 7.1/1', 'b 7.2/1']);
    execute('c');
    expect(respond(done)).toEqual(['c 7.3/3']);
    expect(log).toEqual(['a done', 'b done', 'c done']);
  });

  it('are repeated on a new connection if the server stays silent', () => {
    const { respond, takeRequests, clock, log } = setUpSession();
    takeRequests();
    clock.advance(1_100);
    expect(respond(done)).toEqual(['a 7.1/1', 'b 7.2/1']);
    expect(log).toEqual(['a done', 'b done']);
  });

  it('move to a new session when theirs has expired, unless they may have been applied', () => {
    const { respond, log } = setUpSession();
    respond(unknown, notDone);
    respond(expired);
    expect(respond({ ...done, index: 9 })).toEqual(['openSession']);
    expect(respond(done)).toEqual(['b 9.1/1']);
    expect(log).toEqual(['a unknown', 'b done']);
  });

  it('stay unknown if their retries are rejected until the timeout', () => {
    const { respond, log } = setUpSession();
    respond(unknown, notDone);
    for (let round = 0; round < 100; round++) respond(notDone);
    expect(log.toSorted()).toEqual(['a unknown', 'b notDone']);
  });

  it('end without a retry once their group has been given up', () => {
    let isGivenUp = false;
    const { respond, execute, log } = setUpSession(() => isGivenUp);
    isGivenUp = true;
    respond(unknown, notDone);
    execute('c');
    expect([respond(done), log]).toEqual([[], ['a unknown', 'b notDone', 'c notDone']]);
  });

  it.each([unknown, notDone])('stay $type once a later write has taken effect', (failure) => {
    const { respond, log } = setUpSession();
    respond(failure, done);
    expect([respond(done), log]).toEqual([[], ['b done', `a ${failure.type}`]]);
  });

  it('are not retried after a rejection if a later write may have taken effect', () => {
    const { respond, log } = setUpSession();
    respond(notDone, unknown);
    expect([respond(done), log]).toEqual([['b 7.2/2'], ['a notDone', 'b done']]);
  });

  it('are retried after a lost connection and a rejection of all', () => {
    const { respond, log } = setUpSession();
    for (const response of [unknown, notDone, done]) respond(response);
    expect(log).toEqual(['a done', 'b done']);
  });

  it('do not both end as done if a lost rejection has swapped them', () => {
    const { respond, log } = setUpSession();
    respond(unknown);
    respond({ ...done, index: 9 }, { ...done, index: 8 });
    expect(log).toEqual(['a done', 'b unknown']);
  });

  it('wait while the session has as many in flight as the group accepts', () => {
    const { respond, execute } = setUpSession();
    for (let count = 2; count < 300; count++) execute('c');
    expect([respond(done).length, respond(done).length]).toEqual([256, 44]);
  });
});
