import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { transportContract } from '../../../testing/contracts/transportContract.js';
import {
  awaitConnection,
  eventually,
  heartbeat,
  openPair,
  openTransport,
} from '../../../testing/contracts/transportPair.js';
import {
  helloFrame,
  RawClient,
  startTlsServer,
} from '../../testSupport/nodeTcpFakePeers.fixture.js';
import {
  loopback,
  noticesOf,
  pairOf,
  reasonsOf,
  type TcpPair,
  tcpPair,
} from '../../testSupport/nodeTcpPair.fixture.js';
import { type Claims, createAuthority } from '../../testSupport/nodeTlsCertificates.fixture.js';
import { decodeReply, type Hello } from '../handshakeFormat.js';
import { certificateName } from '../peerIdentity.js';
import type { TcpOptions } from './nodeTcpOptions.js';
import { type TlsOptions, tlsFiles } from './nodeTls.js';

const ca = createAuthority('the servers');
const clientCa = createAuthority('the clients');
const foreignCa = createAuthority('another CA');

function serverTls(id: string, issuer = ca, claims: Claims = {}): TlsOptions {
  const uris = [certificateName('contract', id)];
  return { ca: ca.cert, clientCa: clientCa.cert, ...issuer.issue({ uris, ...claims }) };
}

const [tlsOfA, tlsOfB] = [{ tls: serverTls('a') }, { tls: serverTls('b') }];

describe('tcpTransport with TLS, as a transport', () => {
  // Some contract tests open a server under another cluster id.
  const clusters = ['contract', 'another'];
  const certifiedTwice = (id: string) => ({
    tls: serverTls(id, ca, { uris: clusters.map((cluster) => certificateName(cluster, id)) }),
  });
  const [a, b] = [certifiedTwice('a'), certifiedTwice('b')];
  transportContract(() => tcpPair(a, b), { describe, it });
});

describe('a server', () => {
  const impostors: readonly [string, TlsOptions, RegExp][] = [
    ['the certificate of another server', serverTls('c'), /certificate for "raftchart:.*\/c"/],
    [
      'one of another cluster',
      serverTls('b', ca, { uris: [certificateName('south', 'b')] }),
      /south\/b/,
    ],
    [
      'one that names no server',
      serverTls('b', ca, { uris: [], dnsNames: ['b'] }),
      /for no server/,
    ],
    ['one of another CA', serverTls('b', foreignCa), /not accepted/],
    [
      'one of the client CA, in its name',
      serverTls('b', clientCa),
      /not signed by the CA of the serv/,
    ],
    ['an expired one', serverTls('b', ca, { years: [2000, 2001] }), /CERT_HAS_EXPIRED/],
    ['one that is not yet valid', serverTls('b', ca, { years: [2098, 2099] }), /NOT_YET_VALID/],
    ['no certificate', { ca: ca.cert }, /shows no certificate/],
  ];
  for (const kind of ['raft', 'forward'] as const)
    it.each(impostors)(`is rejected on a ${kind} connection with %s`, async (_, tls, reason) => {
      const pair = await pairOf(tlsOfA, tlsOfB);
      const notices = noticesOf(pair.a);
      let arrived = 0;
      pair.a.messages$.subscribe(() => arrived++);
      pair.a.forwarded$.subscribe(() => arrived++);
      await openTransport(pair.a, pair.options('a'));
      const rawClient = new RawClient(pair.ports.a, tls);
      rawClient.send(helloFrame({ kind }));
      await eventually(() => rawClient.frames.length > 0, 'the response arrives');
      const reply = decodeReply(rawClient.frames[0]!);
      expect(reply.type === 'refused' && reply.reason).toMatch(reason);
      expect(reasonsOf(notices)).toMatch(reason);
      await eventually(
        () => rawClient.isClosed || rawClient.socket.readableEnded,
        'the connection is closed',
      );
      expect(arrived).toBe(0);
      rawClient.socket.destroy();
    });

  it.each([
    ['another server', serverTls('c'), /"b" comes with a certificate for "raftchart:.*\/c"/],
    ['another CA', serverTls('b', foreignCa), /not accepted here .*our ca did not sign/],
  ])('is sent nothing if it presents a certificate of %s', async (_, tls, reason) => {
    const pair = await pairOf({ ...tlsOfA, reconnectMinMs: 1 });
    const notices = noticesOf(pair.a);
    const listener = await startTlsServer(tls, pair.ports.b);
    await openTransport(pair.a, pair.options('a'));
    await eventually(() => reason.test(reasonsOf(notices)), 'a reports it');
    pair.a.send('b', 0, heartbeat('a', 1));
    expect(listener.receivedBytes).toBe(0);
  });

  it('does not listen with the certificate of another server', async () => {
    const pair = await pairOf({ tls: serverTls('b') });
    await expect(openTransport(pair.a, pair.options('a'))).rejects.toThrow(
      /is not for raftchart:.*\/a/,
    );
  });

  it('reports the problem when only one side uses TLS', async () => {
    const pair = await pairOf(tlsOfA, { reconnectMinMs: 1 });
    const notices = { a: noticesOf(pair.a), b: noticesOf(pair.b) };
    await openPair(pair);
    await eventually(() => reasonsOf(notices.a).includes('does not speak TLS'), 'a reports it');
    await eventually(() => reasonsOf(notices.b).length > 0, 'b notices that it fails');
  });

  it('is not blocked by connections that never complete their TLS handshake', async () => {
    const pair = await pairOf({ ...tlsOfA, handshakeMs: 100 }, tlsOfB);
    await openPair(pair);
    const rawClients = Array.from({ length: 20 }, () => new RawClient(pair.ports.a));
    rawClients.forEach((rawClient, i) => i % 2 === 0 && rawClient.send(Uint8Array.of(22, 3, 1)));
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    await eventually(() => rawClients.every(({ isClosed }) => isClosed), 'they are closed');
    await awaitConnection(pair.b, 'b', pair.a, 'a');
  });
});

describe('a client', () => {
  const client = (overrides: Partial<Hello> = {}) =>
    helloFrame({ kind: 'client', serverId: '', storeId: '', receiverId: '', ...overrides });
  const withToken: TcpOptions = { ...tlsOfA, clientToken: 'secret' };
  const cases: readonly [string, TcpOptions, TlsOptions, Uint8Array, RegExp][] = [
    ['a certificate of the client CA', tlsOfA, certified(clientCa.issue({})), client(), /accepted/],
    [
      'the token and no certificate',
      withToken,
      { ca: ca.cert },
      client({ token: 'secret' }),
      /accepted/,
    ],
    ['no token and no certificate', withToken, { ca: ca.cert }, client(), /presented neither/],
    ['another token', withToken, { ca: ca.cert }, client({ token: 'secre' }), /token is wrong/],
    [
      'a token although none is configured',
      tlsOfA,
      { ca: ca.cert },
      client({ token: 'x' }),
      /token is wrong/,
    ],
    [
      'a certificate of another CA',
      tlsOfA,
      certified(foreignCa.issue({})),
      client(),
      /presented neither/,
    ],
    [
      'a certificate of the servers',
      tlsOfA,
      certified(ca.issue({})),
      client(),
      /presented neither/,
    ],
    [
      'a certificate, for another cluster',
      tlsOfA,
      certified(clientCa.issue({})),
      client({ clusterId: 'south' }),
      /belongs to cluster/,
    ],
  ];
  it.each(cases)(
    'with %s is accepted or rejected accordingly',
    async (_, options, tls, hello, expected) => {
      const pair = await pairOf(options, tlsOfB);
      await openTransport(pair.a, pair.options('a'));
      const rawClient = new RawClient(pair.ports.a, tls);
      rawClient.send(hello);
      await eventually(() => rawClient.frames.length > 0, 'the response arrives');
      const reply = decodeReply(rawClient.frames[0]!);
      expect(reply.type === 'refused' ? reply.reason : reply.type).toMatch(expected);
      rawClient.socket.destroy();
    },
  );

  it('may use any certificate of the server CA if there is no client CA', async () => {
    const singleCa = { tls: { ...tlsOfA.tls, clientCa: undefined } };
    const pair = await pairOf(singleCa, tlsOfB);
    await openTransport(pair.a, pair.options('a'));
    const rawClient = new RawClient(pair.ports.a, certified(ca.issue({})));
    rawClient.send(client());
    await eventually(() => rawClient.frames.length > 0, 'the response arrives');
    expect(decodeReply(rawClient.frames[0]!).type).toBe('accepted');
    rawClient.socket.destroy();
  });
});

function certified(certificate: { cert: string; key: string }): TlsOptions {
  return { ca: ca.cert, ...certificate };
}

describe('plain text', () => {
  const remoteAddress = '192.0.2.1:7101';

  it.each([
    ['listen', (pair: TcpPair) => pair.createTransport({ listen: remoteAddress }), {}],
    [
      'dial',
      (pair: TcpPair) => pair.createTransport({ listen: `${loopback}:${pair.ports.a}` }),
      { b: remoteAddress },
    ],
  ])(
    'is rejected for a remote address to %s, by default',
    async (_, createTransport, extraServers) => {
      const pair = await pairOf();
      const servers = { ...pair.options('a').servers, ...extraServers };
      const remedy =
        /192\.0\.2\.1:7101, is beyond this machine.*give tls.*plainTextBeyondLoopback$/;
      await expect(
        openTransport(createTransport(pair), { ...pair.options('a'), servers }),
      ).rejects.toThrow(remedy);
    },
  );

  it('is allowed for remote addresses with plainTextBeyondLoopback', async () => {
    const pair = await pairOf({ plainTextBeyondLoopback: true });
    // 0.0.0.0 does not count as loopback, and a connection to it stays on this machine.
    const servers = { ...pair.options('a').servers, b: `0.0.0.0:${pair.ports.b}` };
    await openTransport(pair.a, { ...pair.options('a'), servers });
  });
});

describe('a certificate that is replaced', () => {
  it('is used for later connections, incoming and outgoing', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    let current = serverTls('a');
    const pair = await pairOf({ tls: () => current }, { ...tlsOfB, reconnectMinMs: 1 });
    await openPair(pair);
    const fetchSerialNumber = async () => {
      const rawClient = new RawClient(pair.ports.a, tlsOfB.tls);
      await eventually(() => rawClient.serverSerialNumber !== undefined, 'a shows its certificate');
      rawClient.socket.destroy();
      return rawClient.serverSerialNumber;
    };
    const before = await fetchSerialNumber();
    current = serverTls('a');
    expect(await fetchSerialNumber(), 'the source is not polled for every connection').toBe(before);
    vi.advanceTimersByTime(10_000);
    // A reload triggered by the dialer must also reach the listener.
    pair.a.forward('b', 1).close();
    const after = await fetchSerialNumber();
    expect(after).not.toBe(before);
    expect(await fetchSerialNumber()).toBe(after);
    vi.useRealTimers();
    await awaitConnection(pair.a, 'a', pair.b, 'b');
  });
});

describe('certificates in files', () => {
  it('work like PEM text', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'tls-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const { ca: caText, cert, key } = serverTls('a');
    const texts = { ca: caText, cert: cert!, key: key! };
    for (const [name, text] of Object.entries(texts)) writeFileSync(join(folder, name), text);
    const paths = { ca: join(folder, 'ca'), cert: join(folder, 'cert'), key: join(folder, 'key') };
    expect(tlsFiles(paths)()).toEqual({ ...texts, clientCa: undefined });
    const pair = await pairOf({ tls: tlsFiles(paths) }, tlsOfB);
    await openPair(pair);
    await awaitConnection(pair.a, 'a', pair.b, 'b');
  });

  it('cause a one-line error if they are missing', async () => {
    const pair = await pairOf({ tls: tlsFiles({ ca: 'nowhere.pem', cert: 'x', key: 'y' }) });
    await expect(openTransport(pair.a, pair.options('a'))).rejects.toThrow(
      /^tls cannot be loaded: ENOENT.*nowhere\.pem/,
    );
  });
});
