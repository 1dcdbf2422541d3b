import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  eventually,
  openPair,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import type { RequestPort } from '../../client/sessionClient.js';
import { encodeReport } from '../../membersFormat.js';
import {
  closeRawServer,
  loopback,
  pairOf,
  startRawServer,
} from '../../testSupport/nodeTcpPair.fixture.js';
import type { ForwardAnswer, Forwarded } from '../transport.js';
import { TcpClient } from './nodeTcpClient.js';
import { tcpClientPort } from './nodeTcpClientPort.js';

function sendCommand(client: RequestPort): ForwardAnswer[] {
  const responses: ForwardAnswer[] = [];
  client.request(sessionlessRequest('command', Uint8Array.of(1)), (response) =>
    responses.push(response),
  );
  return responses;
}

function announceLateRetry(client: RequestPort): void {
  const now = vi.spyOn(performance, 'now').mockReturnValue(Number.MAX_SAFE_INTEGER);
  client.beforeRetry!();
  now.mockRestore();
}

describe('a client with a frozen server', () => {
  const result = (index: number, bytes: Uint8Array = Uint8Array.of()) =>
    ({ type: 'done', index, bytes }) as const;

  /** Returns a client that dials the servers in this order, and that no timeout helps. */
  function clientOf(servers: string[]) {
    const random = vi.spyOn(Math, 'random').mockReturnValue(0);
    const client = new TcpClient({
      servers,
      cluster: 'contract',
      handshakeMs: 1e6,
      silenceMs: 1e6,
    });
    random.mockRestore();
    onTestFinished(() => new Promise<void>((resolve) => client.close(resolve)));
    return client;
  }

  async function startFrozenServer() {
    const frozen = { address: '', dialCount: 0 };
    const server = await startRawServer((socket) => {
      frozen.dialCount++;
      socket.on('error', () => {}).resume();
    });
    onTestFinished(() => closeRawServer(server));
    frozen.address = `${loopback}:${(server.address() as AddressInfo).port}`;
    return frozen;
  }

  it('stops dialing it once another server responds', async () => {
    const [pair, frozen] = [await pairOf(), await startFrozenServer()];
    await openPair(pair);
    const held: Forwarded[] = [];
    pair.a.clients$.subscribe((request) => request.kind === 'command' && held.push(request));
    pair.b.clients$.subscribe((request) => request.answer(result(2)));
    const [a, b] = [pair.ports.a, pair.ports.b].map((port) => `${loopback}:${port}`);
    const client = clientOf([a!, frozen.address, b!]);
    const first = sendCommand(client);
    await eventually(() => held.length === 1, 'the follower holds the command');
    announceLateRetry(client);
    const retry = sendCommand(client);
    await eventually(() => frozen.dialCount === 1, 'the client dials the frozen server');
    held[0]!.answer(result(1));
    await eventually(() => first.length + retry.length === 2, 'both attempts end');
    const next = sendCommand(client);
    await eventually(() => next.length === 1, 'the next command ends');
    expect([...first, ...retry, ...next]).toMatchObject([
      { index: 1 },
      { type: 'notDone' },
      { index: 2 },
    ]);
  });

  it('does not dial it again after moving there as its leader', async () => {
    const [pair, other] = [await pairOf(), await pairOf()];
    await Promise.all([openPair(pair), openPair(other)]);
    const servers = [pair.ports.a, pair.ports.b, other.ports.a].map((it) => `${loopback}:${it}`);
    const members = servers.map((address, n) => ({ id: `s${n}`, role: 'voter', address }));
    const report = encodeReport({ members, leaderId: 's1' } as never);
    const commandTargets: number[] = [];
    const responseCounts = [0, 0, 0];
    for (const [n, transport] of [pair.a, pair.b, other.a].entries())
      transport.clients$.subscribe((request) => {
        if (request.kind === 'command') commandTargets.push(n);
        // The leader responds only to the probe, which comes before the first command.
        const isFrozen = n === 1 && responseCounts[1]! > 0;
        if (isFrozen || request.sequence > 0) return;
        responseCounts[n]!++;
        request.answer(result(1, report));
      });
    const client = Object.assign(clientOf(servers), { prefersLeader: true });
    const send = (kind: 'command' | 'query') =>
      new Promise((resolve) => client.request(sessionlessRequest(kind, Uint8Array.of(1)), resolve));
    await send('query');
    await send('command');
    await eventually(() => responseCounts[1] === 1, 'the leader responds to the probe');
    await send('query');
    sendCommand(client);
    await eventually(() => commandTargets.length === 2, 'the client has moved');
    announceLateRetry(client);
    sendCommand(client);
    await eventually(() => commandTargets.length === 3, 'the retry arrives');
    expect(commandTargets).toEqual([0, 1, 2]);
  });
});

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
    announceLateRetry(client);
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
