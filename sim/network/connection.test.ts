import { describe, expect, it } from 'vitest';
import type { Forwarded, ForwardRequest } from '../../actors/transport/transport.js';
import { networkFaultHarness } from '../../testSupport/harnesses/networkFaultHarness.js';
import { VirtualClock } from '../time/virtualClock.js';
import { Network } from './network.js';

const ids = ['s1', 's2', 's3'];

function request(number: number): ForwardRequest {
  const bytes = Uint8Array.of(number);
  return { kind: 'command', sessionId: 7, sequence: number, firstUnacknowledged: 1, bytes };
}

/** Creates a network in which s2 records forwarded requests, and responds if `responds` is set. */
function startNetwork({ responds = true, seed = 1 } = {}) {
  const clock = new VirtualClock();
  const { weather, begin } = networkFaultHarness(clock, seed);
  const network = new Network(clock, seed, weather, ids, []);
  const arrived: Forwarded[] = [];
  const [from, to] = [0, 1].map((server) => {
    const transport = network.transport(server);
    transport.open({} as never, () => {});
    return transport;
  });
  const onForwarded = (forwarded: Forwarded) => {
    arrived.push(forwarded);
    const done = { type: 'done', index: forwarded.sequence, bytes: Uint8Array.of(9) } as const;
    if (responds) forwarded.answer(done);
  };
  to!.forwarded$.subscribe(onForwarded);
  to!.clients$.subscribe(onForwarded);
  const responses: string[] = [];
  const recordResponse = (number: number) => (response: { type: string }) =>
    responses.push(`${number} ${response.type}`);
  return { clock, network, from: from!, arrived, answers: responses, recordResponse, begin };
}

const numbers = Array.from({ length: 50 }, (_, n) => n + 1);

describe('a connection', () => {
  it('delivers requests and responses in order despite delays', () => {
    const { clock, from, arrived, answers: responses, recordResponse, begin } = startNetwork();
    begin({ kind: 'delay', percent: 50, maxMs: 100 });
    const stream = from.forward('s2', 3);
    for (const number of numbers) stream.request(request(number), recordResponse(number));
    clock.runUntil(1_000);
    expect(arrived.map(({ sequence }) => sequence)).toEqual(numbers);
    expect(arrived[0]).toMatchObject({ ...request(1), term: 3 });
    expect(responses).toEqual(numbers.map((number) => `${number} done`));
  });

  it('fails an unsent request when it is closed after its transport', () => {
    const { clock, from, answers: responses, recordResponse } = startNetwork();
    const stream = from.forward('s3', 3);
    stream.request(request(1), recordResponse(1));
    from.close(() => stream.close());
    clock.runUntil(10);
    expect(responses).toEqual(['1 notDone']);
  });

  it('reports unknown for requests pending when the server dies, and notDone afterwards', () => {
    const {
      clock,
      network,
      from,
      answers: responses,
      recordResponse,
    } = startNetwork({ responds: false });
    const stream = from.forward('s2', 3);
    stream.request(request(1), recordResponse(1));
    clock.runUntil(10);
    network.disconnect(1);
    clock.runUntil(20);
    stream.request(request(2), recordResponse(2));
    clock.runUntil(30);
    expect(responses).toEqual(['1 unknown', '2 notDone']);
  });

  it('notifies the server when a client with a pending request is gone', () => {
    const { clock, network, arrived } = startNetwork({ responds: false });
    const notifications: string[] = [];
    const connection = network.connect(0, 1, () => notifications.push('ended'));
    for (const number of [1, 2]) connection.request(request(number), () => {});
    clock.runUntil(10);
    for (const forwarded of arrived)
      forwarded.whenGone(() => notifications.push(`gone ${forwarded.sequence}`));
    arrived[0]!.answer({ type: 'threw', message: 'no' });
    clock.runUntil(20);
    expect(notifications).toEqual([]);
    connection.end();
    clock.runUntil(30);
    expect(notifications).toEqual(['gone 2', 'ended']);
  });

  it('does not notify a dead dialer, whose requests may still arrive', () => {
    const { clock, network, from, arrived, answers: responses, recordResponse } = startNetwork();
    from.forward('s2', 3).request(request(1), recordResponse(1));
    network.disconnect(0);
    clock.runUntil(1_000);
    expect([arrived.length, responses]).toEqual([1, []]);
  });

  it('survives a short cut, but not a long one', () => {
    const { clock, from, answers: responses, recordResponse, begin } = startNetwork();
    const stream = from.forward('s2', 3);
    const heal = begin({ kind: 'isolate', server: 1 }, 1);
    stream.request(request(1), recordResponse(1));
    clock.runUntil(150);
    expect(responses).toEqual([]);
    heal();
    clock.runUntil(200);
    expect(responses).toEqual(['1 done']);
    begin({ kind: 'isolate', server: 1 }, 1);
    stream.request(request(2), recordResponse(2));
    clock.runUntil(600);
    expect(responses).toEqual(['1 done', '2 unknown']);
  });

  it('eventually breaks under packet loss', () => {
    const { clock, from, answers: responses, recordResponse, begin } = startNetwork();
    begin({ kind: 'loss', percent: 60 });
    const stream = from.forward('s2', 3);
    for (const number of numbers) stream.request(request(number), recordResponse(number));
    clock.runUntil(1_000);
    expect(responses).toHaveLength(50);
    expect(responses.filter((response) => response.endsWith('unknown')).length).toBeGreaterThan(0);
  });

  it('reports unknown at once when its dialer closes it', () => {
    const { from, answers: responses, recordResponse } = startNetwork();
    const stream = from.forward('s2', 3);
    stream.request(request(1), recordResponse(1));
    stream.close();
    expect(responses).toEqual(['1 unknown']);
  });

  it('of a client is cut off together with the nearby server, and reports its end', () => {
    const { clock, network, answers: responses, recordResponse, begin } = startNetwork();
    begin({ kind: 'isolate', server: 1 }, 1);
    const ended: number[] = [];
    // Clients 0 and 1 are located at s1 and s2.
    for (const client of [0, 1]) {
      const connection = network.connect(client, 1, () => ended.push(client));
      connection.request(request(client), recordResponse(client));
    }
    clock.runUntil(1_000);
    expect(responses).toEqual(['1 done', '0 unknown']);
    expect(ended).toEqual([0]);
  });
});
