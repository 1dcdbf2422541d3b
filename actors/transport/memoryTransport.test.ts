import { finalize } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import type { Message } from '../../machines/state/messages.js';
import { transportContract } from '../../testing/contracts/transportContract.js';
import {
  closeTransport,
  collect,
  heartbeat,
  sessionlessRequest,
  type TransportPair,
} from '../../testing/contracts/transportPair.js';
import { slow } from '../../testSupport/sampling.js';
import { systemClock } from '../time/clock.js';
import { type MemoryNetworkOptions, memoryNetwork } from './memoryTransport.js';
import type { ForwardAnswer, Transport, TransportOptions } from './transport.js';

const clock = systemClock();

async function makePair(): Promise<TransportPair> {
  const network = memoryNetwork({ defer: (run) => clock.defer(run) });
  const a = network.transport('a');
  const b = network.transport('b');
  return {
    a,
    b,
    options,
    close: async () => {
      await Promise.all([a, b].map(closeTransport));
    },
  };
}

function options(serverId: string): TransportOptions {
  const servers = { a: 'a', b: 'b', c: 'c' };
  const storeId = `store of ${serverId}`;
  return { clusterId: 'contract', serverId, storeId, servers, knownStores: {} };
}

describe('memoryTransport, as a transport', () => {
  transportContract(makePair, { describe, it });
});

/** Returns a network whose ticks the test runs manually. */
function steppedNetwork(link?: MemoryNetworkOptions['link']) {
  let scheduled: (() => void)[] = [];
  const network = memoryNetwork({ defer: (run) => scheduled.push(run), link });
  const turn = () => {
    const callbacks = scheduled;
    scheduled = [];
    for (const run of callbacks) run();
    return callbacks.length;
  };
  const open = (id: string): Transport & { arrived: Message[] } => {
    const transport = network.transport(id);
    const arrived: Message[] = [];
    transport.messages$.subscribe((message) => arrived.push(message));
    transport.open(options(id), (error) => expect(error).toBeUndefined());
    return Object.assign(transport, { arrived });
  };
  return { network, turn, open };
}

describe('memoryNetwork', () => {
  it('passes messages by reference, and delivers those of one tick together', () => {
    const { turn, open } = steppedNetwork();
    const [a, b, c] = [open('a'), open('b'), open('c')];
    turn();
    const message = heartbeat('a', 1);
    a.send('b', 0, message);
    a.send('c', 0, message);
    b.send('c', 0, heartbeat('b', 2));
    expect(turn()).toBe(1);
    expect(b.arrived[0]).toBe(message);
    expect(c.arrived.map(({ term }) => term)).toEqual([1, 2]);
  });

  it('drops messages over a cut link, in that direction only, until it is healed', () => {
    const { network, turn, open } = steppedNetwork();
    const [a, b] = [open('a'), open('b')];
    network.cut('a', 'b');
    a.send('b', 0, heartbeat('a', 1));
    b.send('a', 0, heartbeat('b', 2));
    turn();
    network.heal('a', 'b');
    a.send('b', 0, heartbeat('a', 3));
    turn();
    expect(a.arrived.map(({ term }) => term)).toEqual([2]);
    expect(b.arrived.map(({ term }) => term)).toEqual([3]);
  });

  it('closes the forward streams over a cut link, and opens no new ones', () => {
    const { network, turn, open } = steppedNetwork();
    const [a, b] = [open('a'), open('b')];
    b.forwarded$.subscribe(() => {});
    const stream = a.forward('b', 1);
    const responses: ForwardAnswer['type'][] = [];
    stream.request(sessionlessRequest('command'), ({ type }) => responses.push(type));
    turn();
    network.cut('b', 'a');
    stream.request(sessionlessRequest('command'), ({ type }) => responses.push(type));
    network.cut('a', 'b');
    a.forward('b', 1).request(sessionlessRequest('command'), ({ type }) => responses.push(type));
    turn();
    expect(responses).toEqual(['unknown', 'notDone', 'notDone']);
  });

  it('reaches a server that was closed and reopened', () => {
    const { turn, open } = steppedNetwork();
    const a = open('a');
    const before = open('b');
    a.send('b', 0, heartbeat('a', 1));
    turn();
    before.close(() => {});
    a.send('b', 0, heartbeat('a', 2));
    const after = open('b');
    a.send('b', 0, heartbeat('a', 3));
    turn();
    expect(before.arrived.map(({ term }) => term)).toEqual([1]);
    expect(after.arrived.map(({ term }) => term)).toEqual([3]);
  });

  it('allows one open transport per id', () => {
    const { network, turn, open } = steppedNetwork();
    open('a');
    let error: Error | undefined;
    network.transport('a').open(options('a'), (result) => {
      error = result;
    });
    turn();
    expect(error?.message).toMatch(/server a.*close the transport/);
  });

  it('responds with overloaded when a stream has too many pending requests', slow, () => {
    const { turn, open } = steppedNetwork();
    const [a, b] = [open('a'), open('b')];
    b.forwarded$.subscribe(() => {});
    const stream = a.forward('b', 1);
    const responses: ForwardAnswer[] = [];
    for (let i = 0; i <= 65_536; i++)
      stream.request(sessionlessRequest('query'), (result) => responses.push(result));
    turn();
    expect(responses).toEqual([{ type: 'notDone', reason: 'overloaded' }]);
  });
});

it.each([undefined, {}])('memoryNetwork(%j) names the missing option', (options) => {
  expect(() => memoryNetwork(options as never)).toThrow('memoryNetwork needs the option defer');
});

describe('a memory transport', () => {
  const membershipOf = (...ids: string[]) => {
    const servers = Object.fromEntries(ids.map((id) => [id, id]));
    return { servers, stores: {}, retired: [], level: 0, founding: '', index: 9 };
  };

  it('drops the messages of a former member, until that joins again', () => {
    const { turn, open } = steppedNetwork();
    const [a, b] = [open('a'), open('b')];
    b.send('a', 0, heartbeat('b', 1));
    a.reach!(membershipOf('a'));
    turn();
    a.reach!(membershipOf('a', 'b'));
    b.send('a', 0, heartbeat('b', 3));
    turn();
    expect(a.arrived.map(({ term }) => term)).toEqual([3]);
  });

  it('dials no unknown server, and a rejected one only after a change of members', () => {
    const { turn, open } = steppedNetwork();
    const [a, b, unknown] = [open('a'), open('b'), open('d')];
    const [notices, unknownNotices] = [collect(a.notices$), collect(unknown.notices$)];
    a.reach!({ ...membershipOf('a', 'b'), stores: { b: 'another store' } });
    for (const to of ['b', 'b', 'd']) a.send(to, 0, heartbeat('a', 1));
    turn();
    expect([notices, unknownNotices]).toMatchObject([[{ type: 'refused', peer: 'b' }], []]);
    a.reach!({ ...membershipOf('a', 'b'), stores: { b: 'store of b' } });
    a.send('b', 0, heartbeat('a', 2));
    turn();
    expect(b.arrived.map(({ term }) => term)).toEqual([2]);
  });

  it('keeps its streams while it leaves, and neither serves nor retains a closed one', () => {
    const { turn, open } = steppedNetwork();
    const [a, b] = [open('a'), open('b')];
    const [requests, stream] = [collect(b.forwarded$), a.forward('b', 1)];
    a.reach!(membershipOf('b'));
    stream.request(sessionlessRequest('query'), () => {});
    turn();
    stream.request(sessionlessRequest('command'), () => {});
    stream.close();
    turn();
    const close = vi.spyOn(stream, 'close');
    for (const transport of [a, b]) transport.close(() => {});
    expect([requests, close.mock.calls]).toMatchObject([[{ kind: 'query' }], []]);
  });

  it('ends its link operators when it closes, and ignores members before it opens', () => {
    const onEnd = vi.fn();
    const { network, open } = steppedNetwork(finalize(onEnd));
    network.transport('c').reach!(membershipOf('c'));
    open('a');
    open('b').close(() => {});
    expect(onEnd).toHaveBeenCalledOnce();
  });
});
