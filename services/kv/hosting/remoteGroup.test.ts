import { describe, expect, it } from 'vitest';
import type { ForwardAnswer, ForwardRequest } from '../../../actors/transport/transport.js';
import { ManualClock } from '../../../properties/support/manualClock.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { RemoteGroup } from './remoteGroup.js';

/** A remote group whose requests the test completes. */
function setUp({ isKnown = true } = {}) {
  const clock = new ManualClock();
  const asked: { text: string; answer: (answer: ForwardAnswer) => void }[] = [];
  const log: string[] = [];
  let connections = 0;
  const connect = () => {
    if (!isKnown) return undefined;
    const number = ++connections;
    const open = new Set<(answer: ForwardAnswer) => void>();
    return {
      request({ kind, bytes }: ForwardRequest, done: (answer: ForwardAnswer) => void) {
        open.add(done);
        const answer = (a: ForwardAnswer) => open.delete(done) && done(a);
        asked.push({ text: `${number} ${kind} ${String.fromCodePoint(bytes.at(-1)!)}`, answer });
      },
      close(done = () => {}) {
        for (const answer of open) answer({ type: 'unknown', reason: 'closed' });
        open.clear();
        done();
      },
    };
  };
  const group = new RemoteGroup({ connect, clock, timeoutMs: 1_000 });
  const told = (name: string) => (outcome: PortOutcome) => log.push(`${name} ${outcome.type}`);
  const command = (name: string) => Uint8Array.of(1, 0, name.codePointAt(0)!);
  return {
    clock,
    log,
    group,
    execute: (name: string) => group.execute(command(name), told(name)),
    query: (name: string) => group.query(command(name), told(name)),
    take: () => asked.splice(0),
  };
}

const done: ForwardAnswer = { type: 'done', index: 1, bytes: new Uint8Array() };
const notDone: ForwardAnswer = { type: 'notDone', reason: 'no leader' };

describe('RemoteGroup', () => {
  it('sends requests immediately and in order', () => {
    const { execute, query, take, log } = setUp();
    execute('a');
    query('b');
    const asked = take();
    expect(asked.map(({ text }) => text)).toEqual(['1 command a', '1 query b']);
    for (const { answer } of asked) answer(done);
    expect(log).toEqual(['a done', 'b done']);
  });

  it('retries rejected requests ahead of later ones', () => {
    const { execute, take, log, clock } = setUp();
    execute('a');
    execute('b');
    const [a, b] = take();
    a!.answer(notDone);
    execute('c');
    expect(take()).toEqual([]);
    b!.answer(notDone);
    clock.advance(100);
    const again = take();
    expect(again.map(({ text }) => text.at(-1))).toEqual(['a', 'b', 'c']);
    for (const { answer } of again) answer(done);
    expect(log).toEqual(['a done', 'b done', 'c done']);
  });

  it('closes a connection on a timeout, so that no request takes effect later', () => {
    const { execute, query, take, log, clock } = setUp();
    execute('a');
    clock.advance(500);
    query('b');
    take();
    clock.advance(600);
    expect(log).toEqual(['a unknown']);
    const [again] = take();
    expect(again!.text).toBe('2 query b');
    again!.answer(done);
    expect(log).toEqual(['a unknown', 'b done']);
  });

  it('reports not done if there is no leader in time, or no known address', () => {
    const { execute, take, log, clock } = setUp();
    execute('a');
    for (let ms = 0; ms < 2_000; ms += 10) {
      for (const { answer } of take()) answer(notDone);
      clock.advance(10);
    }
    expect(log).toEqual(['a notDone']);
    const unknown = setUp({ isKnown: false });
    unknown.execute('a');
    expect(unknown.log).toEqual(['a notDone']);
  });

  it('completes pending requests when it is closed, and rejects new ones', () => {
    const { group, execute, log } = setUp();
    execute('a');
    group.close();
    execute('b');
    expect(log).toEqual(['a unknown', 'b notDone']);
  });
});
