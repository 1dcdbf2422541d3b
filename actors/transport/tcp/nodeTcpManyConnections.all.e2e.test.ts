import { describe, expect, it } from 'vitest';
import { awaitConnection, eventually } from '../../../testing/contracts/transportPair.js';
import {
  connectedPair,
  expectClosedAndPairHealthy,
  helloFrame,
  RawClient,
} from '../../testSupport/nodeTcpFakePeers.fixture.js';
import { decodeReply } from '../handshakeFormat.js';

describe('many untrusted connections', () => {
  const clientHello = helloFrame({ kind: 'client', serverId: '', storeId: '', receiverId: '' });
  const fragment = Uint8Array.of(0, 0, 1, 1, ...new Uint8Array(65_536));

  it('share one memory budget for unfinished messages', async () => {
    const pair = await connectedPair({ client: { unfinishedBytesMax: 4_000_000 } });
    const before = process.memoryUsage().arrayBuffers;
    const rawClients = Array.from({ length: 20 }, () => new RawClient(pair.ports.a));
    for (const rawClient of rawClients) rawClient.send(clientHello);
    await eventually(() => rawClients.every(({ frames }) => frames.length > 0), 'all are admitted');
    const budgetError = 'unfinished messages need more than the 4000000 bytes';
    await eventually(() => {
      for (const rawClient of rawClients) if (!rawClient.isClosed) rawClient.send(fragment);
      return pair.reasons.some((reason) => reason.includes(budgetError));
    }, 'one of them is closed');
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(50_000_000);
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    for (const rawClient of rawClients) rawClient.socket.destroy();
  });

  it('cannot send an endless fragmented message', async () => {
    const pair = await connectedPair({ messageBytesMax: 1_000_000 });
    const rawClient = new RawClient(pair.ports.a);
    rawClient.send(clientHello);
    await eventually(() => {
      if (!rawClient.isClosed) rawClient.send(fragment);
      return rawClient.isClosed;
    }, 'it is closed');
    expect(pair.reasons.join()).toContain('more than the 1000000 bytes allowed');
    await expectClosedAndPairHealthy(pair, rawClient);
  });

  it('cannot lock servers out, because the oldest unauthenticated ones are evicted', async () => {
    const pair = await connectedPair({ strangersMax: 100, handshakeMs: 60_000 });
    const rawClients: RawClient[] = [];
    for (let i = 0; i < 1_000; i++) {
      rawClients.push(new RawClient(pair.ports.a));
      if (i % 100 === 99) await awaitConnection(pair.b, 'b', pair.a, 'a');
    }
    await eventually(
      () => rawClients.filter(({ isClosed }) => !isClosed).length === 100,
      'a hundred are left',
    );
    const joiningServer = new RawClient(pair.ports.a);
    joiningServer.send(helloFrame({ kind: 'forward' }));
    await eventually(() => joiningServer.frames.length > 0, 'a server is admitted');
    expect(pair.reasons.filter((reason) => reason.includes('100 connections'))).toHaveLength(1);
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    for (const rawClient of [joiningServer, ...rawClients]) rawClient.socket.destroy();
  });

  it('are limited to connectionsMax forward streams', async () => {
    const pair = await connectedPair({ forward: { connectionsMax: 3 } });
    const rawClients = Array.from({ length: 3 }, () => new RawClient(pair.ports.a));
    for (const rawClient of rawClients) rawClient.send(helloFrame({ kind: 'forward' }));
    await eventually(() => rawClients.every(({ frames }) => frames.length > 0), 'all are admitted');
    const fourth = new RawClient(pair.ports.a);
    fourth.send(helloFrame({ kind: 'forward' }));
    await eventually(() => fourth.frames.length > 0, 'the response arrives');
    const reply = decodeReply(fourth.frames[0]!);
    expect(reply.type === 'refused' && reply.reason).toMatch(/3 forward connections are open/);
    rawClients[0]!.socket.destroy();
    await eventually(() => rawClients[0]!.isClosed, 'one leaves');
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    const fifth = new RawClient(pair.ports.a);
    fifth.send(helloFrame({ kind: 'forward' }));
    await eventually(() => fifth.frames.length > 0, 'the response arrives');
    expect(decodeReply(fifth.frames[0]!).type).toBe('accepted');
    for (const rawClient of [fourth, fifth, ...rawClients]) rawClient.socket.destroy();
  });
});
