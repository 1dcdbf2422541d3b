import { describe, expect, it, onTestFinished } from 'vitest';
import { overloadRefusal } from '../../machines/state/outcome.js';
import {
  openPair,
  sessionlessRequest,
  type TransportPair,
} from '../../testing/contracts/transportPair.js';
import { tcpPair } from '../testSupport/nodeTcpPair.fixture.js';
import { systemClock } from '../time/clock.js';
import { memoryNetwork } from './memoryTransport.js';
import type { ForwardAnswer, ForwardRequest, ForwardStream } from './transport.js';

async function memoryPair(): Promise<TransportPair> {
  const clock = systemClock();
  const network = memoryNetwork({ defer: (run) => clock.defer(run) });
  const [a, b] = [network.transport('a'), network.transport('b')];
  const shared = { clusterId: 'c', servers: { a: 'a', b: 'b' }, knownStores: {} };
  const options = (serverId: string) => ({ ...shared, serverId, storeId: serverId });
  return { a, b, options, close: async () => [a, b].forEach((end) => end.close(() => {})) };
}

function send(stream: ForwardStream, kind: ForwardRequest['kind'], byte: number) {
  return new Promise<ForwardAnswer>((resolve) =>
    stream.request(sessionlessRequest(kind, Uint8Array.of(byte)), resolve),
  );
}

describe.each([
  ['in memory', memoryPair],
  ['over TCP', () => tcpPair()],
])('a forward stream %s', (_, createPair) => {
  it('rejects the commands that follow a rejected one, but no queries', async () => {
    const pair = await createPair();
    onTestFinished(() => pair.close());
    await openPair(pair);
    const arrived: number[] = [];
    pair.b.forwarded$.subscribe((request) => {
      arrived.push(request.bytes[0]!);
      if (request.bytes[0] === 2) request.answer({ type: 'notDone', reason: 'overloaded' });
      else request.answer({ type: 'done', index: 1, bytes: new Uint8Array(0) });
    });
    const stream = pair.a.forward('b', 1);
    const commands = [1, 2, 3].map((byte) => send(stream, 'command', byte));
    const responses = await Promise.all([...commands, send(stream, 'query', 4)]);
    expect(responses.map(({ type }) => type)).toEqual(['done', 'notDone', 'notDone', 'done']);
    await send(pair.a.forward('b', 1), 'command', 5);
    expect(arrived).toEqual([1, 2, 4, 5]);
  });

  it('carries timeouts, and goes on after a refusal for overload', async () => {
    expect(await timeoutsThrough(await createPair())).toEqual([70, 0]);
  });
});

/** Sends two commands to an overloaded leader, and returns the timeouts that arrive. */
async function timeoutsThrough(pair: TransportPair): Promise<unknown[]> {
  onTestFinished(() => pair.close());
  await openPair(pair);
  const arrived: unknown[] = [];
  pair.b.forwarded$.subscribe((request) => {
    arrived.push(request.timeoutMs);
    request.answer(overloadRefusal);
  });
  const [stream, command] = [
    pair.a.forward('b', 1),
    sessionlessRequest('command', Uint8Array.of(1)),
  ];
  for (const timeoutMs of [70, 0])
    await new Promise((resolve) => stream.request({ ...command, timeoutMs }, resolve));
  return arrived;
}
