import { describe, expect, it } from 'vitest';
import type { ForwardAnswer, ForwardRequest } from '../../../actors/transport/transport.js';
import { ManualClock } from '../../../properties/support/manualClock.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { RemoteGroup } from './remoteGroup.js';

/** A remote group whose requests the test completes. */
function setUp({ hasAddresses = true } = {}) {
  const clock = new ManualClock();
  const requests: { text: string; respond: (response: ForwardAnswer) => void }[] = [];
  const log: string[] = [];
  let connections = 0;
  const connect = () => {
    if (!hasAddresses) return undefined;
    const number = ++connections;
    const pending = new Set<(response: ForwardAnswer) => void>();
    return {
      request({ kind, bytes }: ForwardRequest, done: (response: ForwardAnswer) => void) {
        pending.add(done);
        const respond = (a: ForwardAnswer) => pending.delete(done) && done(a);
        requests.push({
          text: `${number} ${kind} ${String.fromCodePoint(bytes.at(-1)!)}`,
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
  const group = new RemoteGroup({ connect, clock, timeoutMs: 1_000 });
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

const done: ForwardAnswer = { type: 'done', index: 1, bytes: new Uint8Array() };
const notDone: ForwardAnswer = { type: 'notDone', reason: 'no leader' };

describe('RemoteGroup', () => {
  it('keeps track of the deadlines of 200,000 requests', () => {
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
