import { describe, expect, it } from 'vitest';
import { systemClock } from '../../actors/time/clock.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import type { ForwardAnswer, ForwardStream, Transport } from '../../actors/transport/transport.js';
import { type ContractFault, failureOf, faulty } from '../testSupport/faultInjection.fixture.js';
import { transportContract } from './transportContract.js';
import { closeTransport, type TransportPair } from './transportPair.js';

/** Two transports on one network, each with the fault. */
function pairWith(fault: ContractFault<Transport>[2], clock = systemClock()): TransportPair {
  const network = memoryNetwork({ defer: (run) => clock.defer(run) });
  const original = [network.transport('a'), network.transport('b')] as const;
  const [a, b] = original.map((transport) => faulty(transport, fault(transport))) as [
    Transport,
    Transport,
  ];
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
    close: async () => {
      await Promise.all(original.map(closeTransport));
    },
  };
}

/** Injects a fault into every stream of a transport. */
const withFaultyStreams =
  (fault: (original: ForwardStream) => Partial<ForwardStream>) =>
  (original: Transport): Partial<Transport> => ({
    forward(to, term) {
      const stream = original.forward(to, term);
      return faulty(stream, fault(stream));
    },
  });

const notSent: ForwardAnswer = { type: 'notDone', reason: 'no connection' };

const faults: readonly ContractFault<Transport>[] = [
  [
    'reorders messages',
    'preserves message order on a lossless link',
    (original) => {
      let delayedSend: (() => void) | undefined;
      return {
        send(to, group, message) {
          const overtaken = delayedSend;
          delayedSend = message.term === 500 ? () => original.send(to, group, message) : undefined;
          if (delayedSend === undefined) original.send(to, group, message);
          overtaken?.();
        },
      };
    },
  ],
  [
    'loses entries of a message',
    'delivers a message as it was sent',
    (original) => ({
      send: (to, group, message) =>
        original.send(to, group, 'entries' in message ? { ...message, entries: [] } : message),
    }),
  ],
  [
    'knows no groups',
    'delivers nothing that is for another group',
    (original) => ({ send: (to, _, message) => original.send(to, 0, message) }),
  ],
  [
    'accepts any store id',
    'rejects a known server with a different store',
    (original) => ({
      open: (options, done) => original.open({ ...options, knownStores: {} }, done),
    }),
  ],
  [
    'accepts other clusters',
    'rejects a server of another cluster',
    (original) => ({
      open: (options, done) => original.open({ ...options, clusterId: 'any' }, done),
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
    (original) => ({
      close(done) {
        original.close(done);
        original.close(done);
      },
    }),
  ],
  [
    'responds to a request twice',
    'responds to every request exactly once, even if responses come out of order',
    withFaultyStreams((stream) => ({
      request: (request, answer) =>
        stream.request(request, (response) => {
          answer(response);
          answer(response);
        }),
    })),
  ],
  [
    'reports notDone for a request that was sent',
    'reports unknown for requests in flight when a stream closes, and notDone afterwards',
    withFaultyStreams((stream) => ({
      request: (request, answer) =>
        stream.request(request, (response) =>
          answer(response.type === 'unknown' ? notSent : response),
        ),
    })),
  ],
  [
    'responds synchronously',
    'never responds synchronously',
    withFaultyStreams(() => ({ request: (_, answer) => answer(notSent) })),
  ],
  [
    'reconnects to every server on each call of reach',
    'keeps its connections to the remaining members',
    (original) => ({
      reach(reach) {
        original.reach!({ ...reach, servers: {} });
        original.reach!(reach);
      },
    }),
  ],
  [
    'calls the handshake callback twice',
    'completes a handshake with a server that has not joined yet',
    (original) => ({
      meet: (id, address, done) =>
        original.meet!(id, address, (...answer) => {
          done(...answer);
          done(...answer);
        }),
    }),
  ],
];

describe('the contract fails for a transport that', () => {
  it('delivers synchronously', async () => {
    const atOnce = { ...systemClock(), defer: (run: () => void) => run() };
    const failure = await failureOf('delivers nothing inside the call that sends', (runner) =>
      transportContract(async () => pairWith(() => ({}), atOnce), runner),
    );
    expect(failure).toBe('does not hold: nothing arrives inside send');
  });

  it.each(faults)('%s', async (_, title, fault) => {
    const failure = await failureOf(title, (runner) =>
      transportContract(async () => pairWith(fault), runner),
    );
    expect(failure).toMatch(/^does not hold: /u);
  });
});
