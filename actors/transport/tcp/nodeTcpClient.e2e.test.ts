import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../../cli/freePorts.js';
import {
  awaitConnection,
  closeTransport,
  eventually,
  openPair,
  openTransport,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import { startSilentServer } from '../../testSupport/nodeTcpFakePeers.fixture.js';
import {
  closeRawServer,
  loopback,
  pairOf,
  startRawServer,
  type TcpPair,
} from '../../testSupport/nodeTcpPair.fixture.js';
import { createAuthority } from '../../testSupport/nodeTlsCertificates.fixture.js';
import { certificateName } from '../peerIdentity.js';
import type { ForwardAnswer, Forwarded, Transport } from '../transport.js';
import type { TcpClientOptions } from './nodeTcpClient.js';
import { type TcpClientPort, tcpClientPort } from './nodeTcpClientPort.js';

const fastReconnect = { reconnectMinMs: 1, reconnectMaxMs: 10 };

function clientOf(ports: readonly number[], options: Partial<TcpClientOptions> = {}) {
  const servers = ports.map((port) => `${loopback}:${port}`);
  const client = tcpClientPort({ servers, cluster: 'contract', ...fastReconnect, ...options });
  onTestFinished(() => new Promise<void>((resolve) => client.close(resolve)));
  const reasons: string[] = [];
  client.notices$.subscribe((notice) => {
    if (notice.type === 'refused') reasons.push(notice.reason);
  });
  return { client, reasons };
}

function sendCommand(client: TcpClientPort, byte = 1): ForwardAnswer[] {
  const responses: ForwardAnswer[] = [];
  client.request(sessionlessRequest('command', Uint8Array.of(byte)), (response) =>
    responses.push(response),
  );
  return responses;
}

function collectRequests(
  { clients$ }: Transport,
  handler?: (request: Forwarded) => void,
): Forwarded[] {
  const arrived: Forwarded[] = [];
  clients$.subscribe((request) => {
    // The client sends these on its own.
    if (request.kind === 'members') return;
    arrived.push(request);
    handler?.(request);
  });
  return arrived;
}

const echo = (request: Forwarded) =>
  request.answer({ type: 'done', index: 1, bytes: request.bytes });

/** Retries a request, as a session would, until its response has the given type. */
async function retryUntil(client: TcpClientPort, type: ForwardAnswer['type'] = 'done') {
  let responses = sendCommand(client);
  await eventually(() => {
    if (responses.length > 0 && responses[0]!.type !== type) responses = sendCommand(client);
    return responses[0]?.type === type;
  }, `a request is ${type}`);
}

describe('a client', () => {
  it('delivers all request fields, and receives responses in any order', async () => {
    const pair = await pairOf();
    await openPair(pair);
    const arrived = collectRequests(pair.a);
    let forwarded = 0;
    pair.a.forwarded$.subscribe(() => forwarded++);
    const { client } = clientOf([pair.ports.a]);
    const session = { sessionId: 7, sequence: 8, firstUnacknowledged: 9 };
    const responses: ForwardAnswer[] = [];
    const bytes = Uint8Array.of(1);
    const kinds = ['command', 'query', 'openSession', 'closeSession'] as const;
    for (const kind of kinds)
      client.request({ kind, ...session, bytes }, (response) => responses.push(response));
    expect(responses).toEqual([]);
    await eventually(() => arrived.length === kinds.length, 'all arrive');
    expect(arrived.map(({ kind }) => kind)).toEqual(kinds);
    expect(arrived[0]).toMatchObject({ ...session, bytes, term: undefined });
    for (const [i, request] of [...arrived.entries()].toReversed())
      request.answer({ type: 'expired', reason: String(i) });
    await eventually(() => responses.length === kinds.length, 'all are answered');
    expect(responses.map((answer) => 'reason' in answer && answer.reason)).toEqual([
      '3',
      '2',
      '1',
      '0',
    ]);
    expect(forwarded, 'no request was emitted as forwarded').toBe(0);
  });

  it('keeps the order of requests that wait for the handshake', async () => {
    const pair = await pairOf();
    await openPair(pair);
    const arrived = collectRequests(pair.a);
    const { client } = clientOf([pair.ports.a]);
    const kinds = ['level4Command', 'command'] as const;
    for (const kind of kinds) client.request(sessionlessRequest(kind, Uint8Array.of(1)), () => {});
    await eventually(() => arrived.length === kinds.length, 'all arrive');
    expect(arrived.map(({ kind }) => kind)).toEqual(kinds);
  });

  it('fails over when a server is lost, and reports in-flight requests as unknown', async () => {
    const pair = await pairOf();
    await openPair(pair);
    const arrived = { a: collectRequests(pair.a), b: collectRequests(pair.b) };
    const { client } = clientOf([pair.ports.a, pair.ports.b]);
    const responses = sendCommand(client);
    await eventually(() => arrived.a.length + arrived.b.length === 1, 'it arrives somewhere');
    const [first, second] = arrived.a.length === 1 ? (['a', 'b'] as const) : (['b', 'a'] as const);
    collectRequests(pair[second], echo);
    await closeTransport(pair[first]);
    await eventually(() => responses.length === 1, 'the response arrives');
    expect(responses[0]!.type).toBe('unknown');
    await retryUntil(client);
  });

  it('reports unsent requests as not done, with the reason, and redials with backoff', async () => {
    const [unusedPort] = await freePorts(1);
    let dialCount = 0;
    const closingServer = await startRawServer((socket) => {
      dialCount++;
      socket.destroy();
    });
    onTestFinished(() => closeRawServer(closingServer));
    const { port } = closingServer.address() as { port: number };
    const { client, reasons } = clientOf([unusedPort!, port], {
      reconnectMinMs: 20,
      reconnectMaxMs: 20,
    });
    const beganMs = performance.now();
    for (let i = 0; i < 6; i++) {
      const responses = sendCommand(client);
      await eventually(() => responses.length > 0, 'the response arrives');
      expect(responses[0]).toMatchObject({
        type: 'notDone',
        reason: expect.stringMatching(/^no connection: /),
      });
    }
    expect(performance.now() - beganMs).toBeGreaterThanOrEqual(5 * 20 - 5);
    expect(dialCount).toBeGreaterThan(0);
    expect(reasons.filter((reason) => reason.includes('ECONNREFUSED'))).toHaveLength(1);
  });

  it('disconnects from a server that never responds', async () => {
    const pair = await pairOf();
    const silentServer = await startSilentServer(pair);
    const { client, reasons } = clientOf([pair.ports.b], { silenceMs: 30 });
    // The response is *not done* if the timeout expires during the handshake.
    await retryUntil(client, 'unknown');
    expect(reasons.join()).toContain('no response to pending requests for 30 ms');
    expect(silentServer.sockets.length).toBeGreaterThan(0);
  });

  it('keeps an idle connection', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const pair = await pairOf();
    await openTransport(pair.a, pair.options('a'));
    collectRequests(pair.a, echo);
    const { client, reasons } = clientOf([pair.ports.a], { silenceMs: 50 });
    for (let i = 0; i < 3; i++) {
      await retryUntil(client);
      vi.advanceTimersByTime(60_000);
    }
    expect(reasons).toEqual([]);
  });

  it('fails pending requests when it is closed, and closes its sockets', async () => {
    const pair = await pairOf();
    await openTransport(pair.a, pair.options('a'));
    const arrived = collectRequests(pair.a);
    const { client } = clientOf([pair.ports.a]);
    const sent = sendCommand(client);
    await eventually(() => arrived.length === 1, 'it arrives');
    await new Promise<void>((resolve) => client.close(resolve));
    expect(sent).toMatchObject([{ type: 'unknown' }]);
    const late = sendCommand(client);
    await eventually(() => late.length > 0, 'the response arrives');
    expect(late).toMatchObject([{ type: 'notDone' }]);
    await new Promise<void>((resolve) => client.close(resolve));
  });

  it('gets overloaded beyond requestsMax', async () => {
    const pair = await pairOf();
    await openTransport(pair.a, pair.options('a'));
    collectRequests(pair.a);
    const { client } = clientOf([pair.ports.a], { requestsMax: 2 });
    const responses = [sendCommand(client), sendCommand(client), sendCommand(client)];
    await eventually(() => responses[2]!.length > 0, 'the third is answered');
    expect(responses).toMatchObject([[], [], [{ type: 'notDone', reason: 'overloaded' }]]);
  });
});

describe('options of a client', () => {
  const createWith = (options: Partial<TcpClientOptions>) => () =>
    tcpClientPort({ servers: ['127.0.0.1:1'], cluster: 'c', ...options });

  it('are rejected with a remedy if they are invalid', () => {
    expect(createWith({ servers: [] })).toThrow(/needs the address of a server/);
    expect(createWith({ servers: ['a'] })).toThrow(/is "a"; write it as host:port/);
    expect(createWith({ servers: ['127.0.0.1:1', 'db:1'] })).toThrow(
      /db:1, is beyond this machine/,
    );
    expect(createWith({ token: 'x'.repeat(1025) })).toThrow(
      /1 to 1024 bytes, but this one has 1025/,
    );
    expect(createWith({ token: '' })).toThrow(/1 to 1024 bytes/);
  });
});

describe('the client connection limit of a server', () => {
  it('rejects further clients, but not servers', async () => {
    const pair = await pairOf({ client: { connectionsMax: 2 } });
    await openTransport(pair.a, pair.options('a'));
    collectRequests(pair.a, echo);
    const clients = [1, 2, 3].map(() => clientOf([pair.ports.a]));
    await retryUntil(clients[0]!.client);
    await retryUntil(clients[1]!.client);
    const refused = sendCommand(clients[2]!.client);
    await eventually(() => refused.length > 0, 'the response arrives');
    expect(refused).toMatchObject([
      { type: 'notDone', reason: expect.stringMatching(/2 client connections.*the limit/) },
    ]);
    await openTransport(pair.b, pair.options('b'));
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    await new Promise<void>((resolve) => clients[0]!.client.close(resolve));
    await retryUntil(clients[2]!.client);
  });
});

describe('a client in plain text', () => {
  it('needs the token, if there is one', async () => {
    const pair = await pairOf({ clientToken: 'secret' });
    await openTransport(pair.a, pair.options('a'));
    collectRequests(pair.a, echo);
    await retryUntil(clientOf([pair.ports.a], { token: 'secret' }).client);
    for (const token of [undefined, 'guess']) {
      const responses = sendCommand(
        clientOf([pair.ports.a], token === undefined ? {} : { token }).client,
      );
      await eventually(() => responses.length > 0, 'the response arrives');
      expect(responses).toMatchObject([
        { type: 'notDone', reason: expect.stringMatching(/refuses us: .*token/) },
      ]);
    }
  });

  it('gets not done if the server has no request handler', async () => {
    const pair = await pairOf();
    await openTransport(pair.a, pair.options('a'));
    const responses = sendCommand(clientOf([pair.ports.a]).client);
    await eventually(() => responses.length > 0, 'the response arrives');
    expect(responses).toMatchObject([{ type: 'notDone', reason: 'that server takes no requests' }]);
  });
});

describe('a client with TLS', () => {
  const ca = createAuthority('the servers');
  const tls = (id: string) => ({
    tls: { ca: ca.cert, ...ca.issue({ uris: [certificateName('contract', id)] }) },
    clientToken: 'secret',
  });
  const openA = async (): Promise<TcpPair> => {
    const pair = await pairOf(tls('a'), tls('b'));
    await openTransport(pair.a, pair.options('a'));
    collectRequests(pair.a, echo);
    return pair;
  };

  it.each([
    ['its token', { tls: { ca: ca.cert }, token: 'secret' }],
    ['its certificate', { tls: { ca: ca.cert, ...ca.issue({}) } }],
  ])('is admitted with %s', async (_, options) => {
    const pair = await openA();
    await retryUntil(clientOf([pair.ports.a], options).client);
  });

  const foreignCa = createAuthority('another CA');
  it.each([
    ['has neither', { tls: { ca: ca.cert } }, /it refuses us: a client needs a token, or a cert/],
    ['has another token', { tls: { ca: ca.cert }, token: 'x' }, /token is wrong/],
    ['does not use TLS', { token: 'secret' }, /./],
    [
      'trusts another CA',
      { tls: { ca: foreignCa.cert }, token: 'secret' },
      /not accepted here .*our ca/,
    ],
    [
      'expects another cluster',
      { tls: { ca: ca.cert }, cluster: 'x' },
      /needs the name raftchart:\/\/x\//,
    ],
  ])('reports the reason for its rejection when it %s', async (_, options, reason) => {
    const pair = await openA();
    const { client, reasons } = clientOf([pair.ports.a], options);
    const responses = sendCommand(client);
    await eventually(() => responses.length > 0, 'the response arrives');
    expect(responses[0]!.type).toBe('notDone');
    expect(reasons.join()).toMatch(reason);
  });
});
