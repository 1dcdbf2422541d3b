import { describe, expect, it } from 'vitest';
import { systemClock } from '../../actors/time/clock.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import type { ForwardAnswer, ForwardStream, Transport } from '../../actors/transport/transport.js';
import { breach, type Fault, faulty } from './breaks.fixture.js';
import { transportContract } from './transportContract.js';
import { stopped, type TransportPair } from './transportPair.js';

/** Two transports on one network, each with the fault. */
function pairWith(fault: Fault<Transport>[2], clock = systemClock()): TransportPair {
  const network = memoryNetwork({ defer: (run) => clock.defer(run) });
  const honest = [network.transport('a'), network.transport('b')] as const;
  const [a, b] = honest.map((one) => faulty(one, fault(one))) as [Transport, Transport];
  return {
    a,
    b,
    options: (serverId) => ({
      clusterId: 'cluster',
      serverId,
      storeId: `store of ${serverId}`,
      servers: { a: 'a', b: 'b' },
      knownStores: {},
    }),
    close: async () => void (await Promise.all(honest.map(stopped))),
  };
}

/** Injects a fault into every stream of a transport. */
const streams =
  (fault: (honest: ForwardStream) => Partial<ForwardStream>) =>
  (honest: Transport): Partial<Transport> => ({
    forward(to, term) {
      const stream = honest.forward(to, term);
      return faulty(stream, fault(stream));
    },
  });

const notSent: ForwardAnswer = { type: 'notDone', reason: 'no connection' };

const faults: readonly Fault<Transport>[] = [
  [
    'reorders messages',
    'preserves message order on a lossless link',
    (honest) => {
      let held: (() => void) | undefined;
      return {
        send(to, group, message) {
          const overtaken = held;
          held = message.term === 500 ? () => honest.send(to, group, message) : undefined;
          if (held === undefined) honest.send(to, group, message);
          overtaken?.();
        },
      };
    },
  ],
  [
    'loses entries of a message',
    'delivers a message as it was sent',
    (honest) => ({
      send: (to, group, message) =>
        honest.send(to, group, 'entries' in message ? { ...message, entries: [] } : message),
    }),
  ],
  [
    'knows no groups',
    'delivers nothing that is for another group',
    (honest) => ({ send: (to, _, message) => honest.send(to, 0, message) }),
  ],
  [
    'accepts any store id',
    'rejects a known server with a different store',
    (honest) => ({
      open: (options, done) => honest.open({ ...options, knownStores: {} }, done),
    }),
  ],
  [
    'accepts other clusters',
    'rejects a server of another cluster',
    (honest) => ({
      open: (options, done) => honest.open({ ...options, clusterId: 'any' }, done),
    }),
  ],
  [
    'keeps running after close',
    'delivers nothing after close has completed',
    () => ({ close: (done) => done() }),
  ],
  [
    'calls the close callback twice',
    'may be closed twice, and calls each callback once',
    (honest) => ({
      close(done) {
        honest.close(done);
        honest.close(done);
      },
    }),
  ],
  [
    'responds to a request twice',
    'responds to every request exactly once, even if responses come out of order',
    streams((stream) => ({
      request: (request, answer) =>
        stream.request(request, (taken) => {
          answer(taken);
          answer(taken);
        }),
    })),
  ],
  [
    'reports notDone for a request that was sent',
    'reports unknown for requests in flight when a stream closes, and notDone afterwards',
    streams((stream) => ({
      request: (request, answer) =>
        stream.request(request, (taken) => answer(taken.type === 'unknown' ? notSent : taken)),
    })),
  ],
  [
    'responds synchronously',
    'never responds synchronously',
    streams(() => ({ request: (_, answer) => answer(notSent) })),
  ],
  [
    'reconnects to every server on each call of reach',
    'keeps its connections to the remaining members',
    (honest) => ({
      reach(reach) {
        honest.reach!({ ...reach, servers: {} });
        honest.reach!(reach);
      },
    }),
  ],
  [
    'calls the handshake callback twice',
    'completes a handshake with a server that has not joined yet',
    (honest) => ({
      meet: (id, address, done) =>
        honest.meet!(id, address, (...answer) => {
          done(...answer);
          done(...answer);
        }),
    }),
  ],
];

describe('the contract fails for a transport that', () => {
  it('delivers synchronously', async () => {
    const atOnce = { ...systemClock(), defer: (run: () => void) => run() };
    const why = await breach('never delivers synchronously', (runner) =>
      transportContract(async () => pairWith(() => ({}), atOnce), runner),
    );
    expect(why).toBe('does not hold: nothing arrives inside send');
  });

  it.each(faults)('%s', async (_, promise, fault) => {
    const why = await breach(promise, (runner) =>
      transportContract(async () => pairWith(fault), runner),
    );
    expect(why).toMatch(/^does not hold: /u);
  });
});
