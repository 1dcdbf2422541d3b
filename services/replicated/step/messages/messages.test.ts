import { describe, expect, it } from 'vitest';
import { assign, enqueueActions, setup } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { parseAddress } from '../../model/state/instance.js';
import { messageLimits } from '../../model/state/outbox.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { createLink } from './links.js';
import { sendToInstance } from './sendToInstance.js';

type PeerEvent =
  | { type: 'send'; to: string; machine?: string; events: { type: string }[] }
  | { type: 'note' | 'throw' | 'end' | '@undelivered' };

const peer = setup({
  types: { context: {} as { received: object[] }, events: {} as PeerEvent },
  actions: { record: assign(({ context, event }) => ({ received: [...context.received, event] })) },
}).createMachine({
  context: { received: [] },
  initial: 'open',
  states: {
    open: {
      on: {
        send: {
          actions: enqueueActions(({ event: { machine = 'm', to, events }, enqueue }) => {
            for (const event of events) enqueue(sendToInstance(machine, to, event));
          }),
        },
        note: { actions: 'record' },
        '@undelivered': { actions: 'record' },
        throw: {
          actions: assign(() => {
            throw new Error('no');
          }),
        },
        end: 'ended',
      },
    },
    ended: { type: 'final' },
  },
});

function createLog() {
  const log = new InstancesLog(peer).adoptNewestSemantics();
  const send = (events: object[], fields = {}) =>
    log.send({ type: 'send', to: 'b', events, ...fields } as never, 0, 'a');
  const received = (key: string, from = log) => Object(from.state(key)?.context).received;
  return { log, send, received };
}

describe('a message', () => {
  it('begins its receiver in the entry that sent it, and is not emitted', () => {
    const { log, send, received } = createLog();
    const updates = log.watch('a');
    send([{ type: 'note' }]);
    expect(received('b')).toEqual([{ type: 'note' }]);
    expect(updates.flatMap(({ emitted }) => emitted)).toEqual([]);
  });

  it('comes back to its sender if the receiver rejects it', () => {
    const { log, send, received } = createLog();
    const updates = log.watch('a');
    send([{ type: 'throw' }, { type: 'end' }, { type: 'note' }]);
    const bounce = { type: '@undelivered', machine: 'm', key: 'b' };
    expect(received('a')).toEqual([
      { ...bounce, event: { type: 'throw' }, reason: 'threw' },
      { ...bounce, event: { type: 'note' }, reason: 'final' },
    ]);
    expect(updates.flatMap(({ rejected }) => rejected?.error.message ?? [])).toEqual([
      'm/b rejected a message: threw',
      'm/b rejected a message: final',
    ]);
  });

  it('makes its step fail if it is invalid', () => {
    const { log, send } = createLog();
    const large = { type: 'note', text: 'x'.repeat(messageLimits.eventLengthMax) };
    expect(() => send([{ type: 'note' }], { machine: 'lamp' })).toThrow('there is no machine lamp');
    expect(() => send([{ type: 'note' }, { type: 'xstate.stop' }])).toThrow('reserved');
    expect(() => send([large])).toThrow('a message has');
    expect(log.instances.size.instances).toBe(0);
  });

  it('waits in the outbox and in snapshots if an entry has delivered too many', slow, () => {
    const { log, send, received } = createLog();
    const { deliveredPerEntryMax } = messageLimits;
    const ignored = Array.from({ length: deliveredPerEntryMax }, () => ({ type: 'other' }));
    send([...ignored, { type: 'note', number: 1 }]);
    send([{ type: 'note', number: 2 }]);
    expect(received('b')).toEqual([]);
    const restored = new InstancesLog(peer);
    restored.instances.restore(log.instances.snapshot());
    restored.becomeLeader().commit().apply({ duty: 'flush' });
    expect(received('b', restored)).toMatchObject([{ number: 1 }, { number: 2 }]);
  });

  it('from another group is applied once, also after a snapshot', () => {
    const { log, received } = createLog();
    const deliver = (target: InstancesLog, numbers: number[]) => {
      const eventOf = (number: number) => JSON.stringify({ type: 'note', number });
      const messages = numbers.map((n) => ({
        from: 'm/a',
        to: 'm/b',
        event: eventOf(n),
        number: n,
      }));
      target.apply({ duty: 'deliver', messages });
    };
    deliver(log, [1, 2]);
    const restored = new InstancesLog(peer);
    restored.instances.restore(log.instances.snapshot());
    deliver(restored, [1, 2, 3]);
    deliver(restored, [1]);
    expect(received('b', restored)).toMatchObject([{ number: 1 }, { number: 2 }, { number: 3 }]);
  });
});

it.each([
  [200, undefined, 217],
  [201, undefined, 16],
  [1, 1_024, 1_024],
])(
  'a parent with a key of %i characters, which asks for %s, has a child with %i',
  (parentLength, given, length) => {
    const definition = { machine: 'c', key: given === undefined ? undefined : 'k'.repeat(given) };
    const invocation = { parentAddress: `p/${'k'.repeat(parentLength)}`, actorNumber: 1, input: 0 };
    const { address } = inSandbox({ at: 0, seed: 0 }, 'p', () =>
      createLink(definition, invocation),
    );
    expect(parseAddress(address).key).toHaveLength(length);
  },
);
