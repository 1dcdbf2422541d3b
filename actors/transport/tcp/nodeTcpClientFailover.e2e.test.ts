import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  eventually,
  openPair,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import type { RequestPort } from '../../client/sessionClient.js';
import { loopback, pairOf } from '../../testSupport/nodeTcpPair.fixture.js';
import type { ForwardAnswer, Forwarded } from '../transport.js';
import { type TcpClientPort, tcpClientPort } from './nodeTcpClientPort.js';

function sendCommand(client: TcpClientPort): ForwardAnswer[] {
  const responses: ForwardAnswer[] = [];
  client.request(sessionlessRequest('command', Uint8Array.of(1)), (response) =>
    responses.push(response),
  );
  return responses;
}

describe('a client', () => {
  it.each([
    ['query', 'notDone'],
    ['command', 'unknown'],
  ])('whose %s succeeds elsewhere gets %s from a silent server', async (kind, outcome) => {
    const pair = await pairOf();
    await openPair(pair);
    const held: Forwarded[] = [];
    for (const id of ['a', 'b'] as const)
      pair[id].clients$.subscribe((request) => {
        if (request.kind !== 'members' && held.push(request) > 1)
          request.answer({ type: 'done', index: 1, bytes: request.bytes });
      });
    const servers = [pair.ports.a, pair.ports.b].map((port) => `${loopback}:${port}`);
    const client = tcpClientPort({ servers, cluster: 'contract' });
    onTestFinished(() => new Promise<void>((resolve) => client.close(resolve)));
    const query = sessionlessRequest('query', Uint8Array.of(1));
    const command = { ...query, kind: 'command', sessionId: 7, sequence: 1 } as const;
    const first = new Promise((resolve) => client.request(command, resolve));
    await eventually(() => held.length === 1, 'a server holds the command');
    const now = vi.spyOn(performance, 'now').mockReturnValue(Number.MAX_SAFE_INTEGER);
    (client as RequestPort).beforeRetry!();
    now.mockRestore();
    await new Promise((resolve) => client.request(kind === 'query' ? query : command, resolve));
    held[0]!.answer({ type: 'notDone', reason: 'the disk is full' });
    expect(await first).toMatchObject({ type: outcome });
  });

  it('leaves a server that ends a command of a session as unknown', async () => {
    const pair = await pairOf();
    await openPair(pair);
    for (const id of ['a', 'b'] as const)
      pair[id].clients$.subscribe((request) => request.answer({ type: 'unknown', reason: id }));
    const servers = [pair.ports.a, pair.ports.b].map((port) => `${loopback}:${port}`);
    const client = tcpClientPort({ servers, cluster: 'contract' });
    onTestFinished(() => new Promise<void>((resolve) => client.close(resolve)));
    const command = {
      ...sessionlessRequest('command', Uint8Array.of(1)),
      sessionId: 7,
      sequence: 1,
    };
    const send = () => new Promise<any>((resolve) => client.request(command, resolve));
    expect([await send(), await send()].map(({ reason }) => `${reason}`).sort()).toEqual([
      'a',
      'b',
    ]);
  });

  it('leaves a rejecting server, and still receives its pending responses', async () => {
    const pair = await pairOf();
    await openPair(pair);
    const requestsAtA: Forwarded[] = [];
    const handleAtA = (request: Forwarded) => {
      if (request.kind === 'members') return;
      requestsAtA.push(request);
      if (requestsAtA.length > 1) request.answer({ type: 'notDone', reason: 'no leader' });
    };
    pair.a.clients$.subscribe(handleAtA);
    const servers = [pair.ports.a, pair.ports.b].map((port) => `${loopback}:${port}`);
    const client = tcpClientPort({ servers, cluster: 'contract', stayMs: 0, reconnectMinMs: 1 });
    onTestFinished(() => new Promise<void>((resolve) => client.close(resolve)));
    let executedCount = 0;
    pair.b.clients$.subscribe((request) => {
      if (request.kind === 'members') return;
      if (requestsAtA.length === 0) request.answer({ type: 'notDone', reason: 'no leader' });
      else request.answer({ type: 'done', index: ++executedCount, bytes: request.bytes });
    });
    // The client may start with b, which rejects requests until a has received one.
    let firstResponses = sendCommand(client);
    await eventually(() => {
      if (firstResponses[0]?.type === 'notDone') firstResponses = sendCommand(client);
      return requestsAtA.length === 1;
    }, 'a request is pending at the rejecting server');
    expect(sendCommand(client)).toEqual([]);
    await eventually(() => requestsAtA.length === 2, 'the next one is refused');
    let nextResponses = sendCommand(client);
    await eventually(() => {
      if (nextResponses[0]?.type === 'notDone') nextResponses = sendCommand(client);
      return nextResponses[0]?.type === 'done';
    }, 'the other server executes a request');
    expect(executedCount).toBeGreaterThan(0);
    requestsAtA[0]!.answer({ type: 'done', index: 7, bytes: new Uint8Array(0) });
    await eventually(() => firstResponses.length === 1, 'the first one is answered');
    expect(firstResponses[0]).toMatchObject({ type: 'done', index: 7 });
  });
});
