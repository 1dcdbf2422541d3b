import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { transportContract } from '../../../testing/contracts/transportContract.js';
import {
  converse,
  eventually,
  heartbeat,
  opened,
  openPair,
} from '../../../testing/contracts/transportPair.js';
import { decodeReply, type Hello } from '../handshakeFormat.js';
import { certificateName } from '../handshakeProof.js';
import type { TcpOptions } from './nodeTcpLimits.js';
import {
  loopback,
  noticesOf,
  pairOf,
  reasonsOf,
  type TcpPair,
  tcpPair,
} from './nodeTcpPair.fixture.js';
import { helloFrame, listeningWith, Stranger } from './nodeTcpStranger.fixture.js';
import { type TlsOptions, tlsFiles } from './nodeTls.js';
import { authority, type Claims } from './nodeTlsCertificates.fixture.js';

const ca = authority('the servers');
const clientCa = authority('the clients');
const elsewhere = authority('another CA');

function serverTls(id: string, from = ca, claims: Claims = {}): TlsOptions {
  const uris = [certificateName('contract', id)];
  return { ca: ca.cert, clientCa: clientCa.cert, ...from.issue({ uris, ...claims }) };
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
    ['one of another CA', serverTls('b', elsewhere), /not accepted/],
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
      await opened(pair.a, pair.options('a'));
      const stranger = new Stranger(pair.ports.a, tls);
      stranger.send(helloFrame({ kind }));
      await eventually(() => stranger.frames.length > 0, 'the response arrives');
      const reply = decodeReply(stranger.frames[0]!);
      expect(reply.type === 'refused' && reply.reason).toMatch(reason);
      expect(reasonsOf(notices)).toMatch(reason);
      await eventually(
        () => stranger.isClosed || stranger.socket.readableEnded,
        'the connection is closed',
      );
      expect(arrived).toBe(0);
      stranger.socket.destroy();
    });

  it.each([
    ['another server', serverTls('c'), /"b" comes with a certificate for "raftchart:.*\/c"/],
    ['another CA', serverTls('b', elsewhere), /not accepted here .*our ca did not sign/],
  ])('is sent nothing if it presents a certificate of %s', async (_, tls, reason) => {
    const pair = await pairOf({ ...tlsOfA, reconnectMinMs: 1 });
    const notices = noticesOf(pair.a);
    const listener = await listeningWith(tls, pair.ports.b);
    await opened(pair.a, pair.options('a'));
    await eventually(() => reason.test(reasonsOf(notices)), 'a reports it');
    pair.a.send('b', 0, heartbeat('a', 1));
    expect(listener.heard).toBe(0);
  });

  it('does not listen with the certificate of another server', async () => {
    const pair = await pairOf({ tls: serverTls('b') });
    await expect(opened(pair.a, pair.options('a'))).rejects.toThrow(/is not for raftchart:.*\/a/);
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
    const strangers = Array.from({ length: 20 }, () => new Stranger(pair.ports.a));
    strangers.forEach((stranger, i) => i % 2 === 0 && stranger.send(Uint8Array.of(22, 3, 1)));
    await converse(pair.b, 'b', pair.a, 'a');
    await eventually(() => strangers.every(({ isClosed }) => isClosed), 'they are closed');
    await converse(pair.b, 'b', pair.a, 'a');
  });
});

describe('a client', () => {
  const client = (changes: Partial<Hello> = {}) =>
    helloFrame({ kind: 'client', serverId: '', storeId: '', receiverId: '', ...changes });
  const secret: TcpOptions = { ...tlsOfA, clientToken: 'secret' };
  const verdicts: readonly [string, TcpOptions, TlsOptions, Uint8Array, RegExp][] = [
    ['a certificate of the client CA', tlsOfA, certified(clientCa.issue({})), client(), /accepted/],
    [
      'the token and no certificate',
      secret,
      { ca: ca.cert },
      client({ token: 'secret' }),
      /accepted/,
    ],
    ['no token and no certificate', secret, { ca: ca.cert }, client(), /presented neither/],
    ['another token', secret, { ca: ca.cert }, client({ token: 'secre' }), /token is wrong/],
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
      certified(elsewhere.issue({})),
      client(),
      /presented neither/,
    ],
    ['a certificate of the servers', tlsOfA, certified(ca.issue({})), client(), /presented neither/],
    [
      'a certificate, for another cluster',
      tlsOfA,
      certified(clientCa.issue({})),
      client({ clusterId: 'south' }),
      /belongs to cluster/,
    ],
  ];
  it.each(verdicts)(
    'with %s is accepted or rejected accordingly',
    async (_, options, tls, hello, verdict) => {
      const pair = await pairOf(options, tlsOfB);
      await opened(pair.a, pair.options('a'));
      const stranger = new Stranger(pair.ports.a, tls);
      stranger.send(hello);
      await eventually(() => stranger.frames.length > 0, 'the response arrives');
      const reply = decodeReply(stranger.frames[0]!);
      expect(reply.type === 'refused' ? reply.reason : reply.type).toMatch(verdict);
      stranger.socket.destroy();
    },
  );

  it('may use any certificate of the server CA if there is no client CA', async () => {
    const one = { tls: { ...tlsOfA.tls, clientCa: undefined } };
    const pair = await pairOf(one, tlsOfB);
    await opened(pair.a, pair.options('a'));
    const stranger = new Stranger(pair.ports.a, certified(ca.issue({})));
    stranger.send(client());
    await eventually(() => stranger.frames.length > 0, 'the response arrives');
    expect(decodeReply(stranger.frames[0]!).type).toBe('accepted');
    stranger.socket.destroy();
  });
});

function certified(own: { cert: string; key: string }): TlsOptions {
  return { ca: ca.cert, ...own };
}

describe('plain text', () => {
  const beyond = '192.0.2.1:7101';

  it.each([
    ['listen', (pair: TcpPair) => pair.another({ listen: beyond }), {}],
    [
      'dial',
      (pair: TcpPair) => pair.another({ listen: `${loopback}:${pair.ports.a}` }),
      { b: beyond },
    ],
  ])('is rejected for a remote address to %s, by default', async (_, make, others) => {
    const pair = await pairOf();
    const servers = { ...pair.options('a').servers, ...others };
    const remedy = /192\.0\.2\.1:7101, is beyond this machine.*give tls.*plainTextBeyondLoopback$/;
    await expect(opened(make(pair), { ...pair.options('a'), servers })).rejects.toThrow(remedy);
  });

  it('is allowed for remote addresses with plainTextBeyondLoopback', async () => {
    const pair = await pairOf({ plainTextBeyondLoopback: true });
    const servers = { ...pair.options('a').servers, c: beyond };
    await opened(pair.a, { ...pair.options('a'), servers });
  });
});

describe('a certificate that is replaced', () => {
  it('is used for later connections, incoming and outgoing', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    let current = serverTls('a');
    const pair = await pairOf({ tls: () => current }, { ...tlsOfB, reconnectMinMs: 1 });
    await openPair(pair);
    const shown = async () => {
      const stranger = new Stranger(pair.ports.a, tlsOfB.tls);
      await eventually(() => stranger.peer !== undefined, 'a shows its certificate');
      stranger.socket.destroy();
      return stranger.peer;
    };
    const before = await shown();
    current = serverTls('a');
    expect(await shown(), 'the source is not polled for every connection').toBe(before);
    vi.advanceTimersByTime(10_000);
    // A reload triggered by the dialer must also reach the listener.
    pair.a.forward('b', 1).close();
    const after = await shown();
    expect(after).not.toBe(before);
    expect(await shown()).toBe(after);
    vi.useRealTimers();
    await converse(pair.a, 'a', pair.b, 'b');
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
    await converse(pair.a, 'a', pair.b, 'b');
  });

  it('cause a one-line error if they are missing', async () => {
    const pair = await pairOf({ tls: tlsFiles({ ca: 'nowhere.pem', cert: 'x', key: 'y' }) });
    await expect(opened(pair.a, pair.options('a'))).rejects.toThrow(
      /^tls cannot be loaded: ENOENT.*nowhere\.pem/,
    );
  });
});
