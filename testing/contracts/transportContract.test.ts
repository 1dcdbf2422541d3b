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

/** Its streams, with a fault. */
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
    'lets one message overtake another',
    'keeps the order of a link on which nothing is lost',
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
    'believes every store',
    'refuses another store under a known id',
    (honest) => ({
      open: (options, done) => honest.open({ ...options, knownStores: {} }, done),
    }),
  ],
  [
    'lets other clusters in',
    'refuses a server of another cluster',
    (honest) => ({
      open: (options, done) => honest.open({ ...options, clusterId: 'any' }, done),
    }),
  ],
  [
    'says that it is closed, and goes on',
    'lets nothing arrive after close has answered',
    () => ({ close: (done) => done() }),
  ],
  [
    'answers twice that it is closed',
    'may be closed twice, and answers each time once',
    (honest) => ({
      close(done) {
        honest.close(done);
        honest.close(done);
      },
    }),
  ],
  [
    'answers a request twice',
    'answers every request exactly once, in whatever order the answers come',
    streams((stream) => ({
      request: (request, answer) =>
        stream.request(request, (taken) => {
          answer(taken);
          answer(taken);
        }),
    })),
  ],
  [
    'promises of what was sent that it was not done',
    'answers unknown what a closed stream leaves unanswered, and then not done',
    streams((stream) => ({
      request: (request, answer) =>
        stream.request(request, (taken) => answer(taken.type === 'unknown' ? notSent : taken)),
    })),
  ],
  [
    'answers inside the call that asks',
    'answers nothing inside the call that asks',
    streams(() => ({ request: (_, answer) => answer(notSent) })),
  ],
  [
    'connects anew with everybody when the log says who there is',
    'does not disturb those that stay',
    (honest) => ({
      reach(reach) {
        honest.reach!({ ...reach, servers: {} });
        honest.reach!(reach);
      },
    }),
  ],
  [
    'answers twice whom it met',
    'meets a server that is to be added, which then belongs to nobody yet',
    (honest) => ({
      meet: (id, address, done) =>
        honest.meet!(id, address, (...answer) => {
          done(...answer);
          done(...answer);
        }),
    }),
  ],
];

describe('a transport breaks its contract that', () => {
  it('delivers inside the call that sends', async () => {
    const atOnce = { ...systemClock(), defer: (run: () => void) => run() };
    const why = await breach('delivers nothing inside the call that sends', (runner) =>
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
