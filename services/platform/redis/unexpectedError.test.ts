/** Throws on each path that serves a connection, and checks that only that connection suffers. */
import { expect, it } from 'vitest';
import { localPort } from '../../kv/testSupport/commandPort.contract.js';
import { encodeWords, testFrontEnd } from '../../kv/testSupport/testClient.fixture.js';
import type { CommandPort } from './commandPort.js';
import { array, bulkText } from './protocol/reply.js';
import { standaloneSlotMap } from './slotMap.js';

const fail = (): never => {
  throw new TypeError('a bug');
};

/** An object that throws as soon as it is read. */
const poisoned = () => new Proxy({}, { get: fail }) as never;

/** A reply that throws after the writer has taken its first element. */
function poisonedReply(): Uint8Array {
  const reply = array([bulkText('secret'), bulkText('x'.repeat(40))]);
  let callCount = 0;
  const subarray = () => (callCount++ === 0 ? reply : fail());
  return Object.assign(reply, { subarray });
}

type Later = (callback: () => void) => void;

const cases: Record<string, readonly [command: string, (later: Later) => Partial<CommandPort>]> = {
  'a handler': ['INFO', () => ({ status: fail })],
  'the submission of a write': ['SET a 1', () => ({ execute: fail })],
  'the callback of a write': [
    'SET a 1',
    (later) => ({ execute: (_, done) => later(() => done(poisoned())) }),
  ],
  'the callback of a read': [
    'GET a',
    (later) => ({ query: (_, done) => later(() => done(poisoned())) }),
  ],
  'the routing of a read': [
    'GET a',
    () => ({ query: (_, done) => done({ type: 'unknown', reason: '', error: 'a bug' }) }),
  ],
  'the callback of the slot map': [
    'CLUSTER SLOTS',
    (later) => ({
      slots: { ...standaloneSlotMap, groups: (done) => later(() => done(poisoned())) },
    }),
  ],
  'the writing of a reply': [
    'GET a',
    () => ({ query: (_, done) => done({ type: 'done', index: 1, value: poisonedReply() }) }),
  ],
};

it.each(Object.entries(cases))('an exception in %s closes one connection', (_, [line, create]) => {
  const callbacks: (() => void)[] = [];
  const port = { ...localPort(), ...create((callback) => callbacks.push(callback)) };
  const { connect, notices } = testFrontEnd(port);
  const [victim, other] = [connect(), connect()];
  let written = victim.sendRaw(encodeWords(line.split(' ')) + encodeWords(['PING']));
  for (const callback of callbacks) callback();
  written += victim.tick();
  expect([written, victim.isKilled]).toEqual(['', true]);
  expect(notices).toEqual([expect.stringMatching(/of client:1 .* unexpected error: .*a bug/u)]);
  expect(other.send('PING')).toBe('+PONG\r\n');
});
