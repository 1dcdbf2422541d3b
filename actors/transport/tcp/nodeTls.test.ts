import { X509Certificate } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createAuthority } from '../../testSupport/nodeTlsCertificates.fixture.js';
import { certificateName, isCertified } from '../peerIdentity.js';
import { ReloadingTls, serverNamesIn, TlsCredentials, validateKeyPair } from './nodeTls.js';
import { findDefects, parseTls } from './nodeTlsFiles.js';

const ca = createAuthority('the servers');
const nameOfA = certificateName('north', 'a');

describe('the names in a certificate', () => {
  const namesIn = (uris: string[], dnsNames: string[] = []) => [
    ...serverNamesIn(new X509Certificate(ca.issue({ uris, dnsNames }).cert).subjectAltName),
  ];

  it('include only raftchart URIs', () => {
    expect(namesIn([nameOfA, 'https://example.org', 'raftchart://south/b'], ['a'])).toEqual([
      'raftchart://north/a',
      'raftchart://south/b',
    ]);
    expect(serverNamesIn(undefined).size).toBe(0);
  });

  it('escape special characters in cluster and server ids', () => {
    const specialName = certificateName('no/rth', 'a, URI:"b"\u00e4');
    expect(namesIn([specialName])).toEqual([specialName]);
    expect(certificateName('x/y', 'z')).not.toBe(certificateName('x', 'y/z'));
  });

  it('cannot be smuggled in inside another name', () => {
    for (const dns of [
      `x, URI:${nameOfA}`,
      `x, URI:${nameOfA}, y`,
      `x", URI:${nameOfA}, "y`,
      `\\", URI:${nameOfA}, DNS:\\"`,
    ])
      expect(namesIn([], [dns])).toEqual([]);
    expect(namesIn([`https://x, URI:${nameOfA}`])).toEqual([]);
  });
});

describe('TlsCredentials', () => {
  const ownCertificate = ca.issue({ uris: [nameOfA] });

  it('throw a one-line error for invalid options', () => {
    const createWith = (tls: ConstructorParameters<typeof TlsCredentials>[0]) => () =>
      new TlsCredentials(tls, () => {});
    const otherCertificate = ca.issue({});
    expect(
      createWith({ ca: ca.cert, cert: ownCertificate.cert, key: otherCertificate.key }),
    ).toThrow(/^tls cannot be used: .*$/);
    expect(createWith({ ca: 'no PEM', ...ownCertificate })).toThrow(/^tls cannot be used: .*$/);
    expect(
      createWith(() => {
        throw new Error('ENOENT: ca.pem');
      }),
    ).toThrow('tls cannot be loaded: ENOENT: ca.pem');
  });

  it('validate the certificate of a server', () => {
    const validate = (cert: { cert?: string; key?: string }) =>
      new TlsCredentials({ ca: ca.cert, ...cert }, () => {}).validateOwnCertificate('north', 'a');
    expect(validate(ownCertificate)).toBeUndefined();
    expect(validate({})).toMatch(/needs a certificate for raftchart:\/\/north\/a/);
    expect(validate(ca.issue({ uris: ['raftchart://north/b'] }))).toMatch(
      /not for raftchart.*north\/b/,
    );
    expect(validate(ca.issue({ uris: [nameOfA], years: [2000, 2001] }))).toMatch(/expired on Jan/);
  });

  it('are reloaded periodically, and kept if the reload fails', () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const errors: string[] = [];
    let source = () => ({ ca: ca.cert, ...ownCertificate });
    let loadCount = 0;
    const credentials = new TlsCredentials(
      () => {
        loadCount++;
        return source();
      },
      (message) => errors.push(message),
    );
    const didReload = () => {
      const before = credentials.generation;
      credentials.reloadIfDue();
      return credentials.generation > before;
    };
    expect(didReload()).toBe(false);
    vi.advanceTimersByTime(10_000);
    expect(didReload()).toBe(false);
    expect(loadCount).toBe(2);
    const newer = ca.issue({ uris: [nameOfA] });
    source = () => ({ ca: ca.cert, ...newer });
    expect(didReload()).toBe(false);
    vi.advanceTimersByTime(10_000);
    expect(didReload()).toBe(true);
    expect(credentials.listenOptions().cert).toBe(newer.cert);
    source = () => ({ ca: 'half written', ...ownCertificate });
    vi.advanceTimersByTime(10_000);
    expect(didReload()).toBe(false);
    expect(credentials.listenOptions().cert).toBe(newer.cert);
    expect(errors).toEqual([expect.stringMatching(/the previous certificates stay in use$/)]);
  });
});

describe('with a CA for clients', () => {
  const clientCa = createAuthority('the clients', { years: [2000, 2090] });
  const [own, client] = [ca.issue({ uris: [nameOfA] }), clientCa.issue({ uris: [nameOfA] })];
  const options = { ca: ca.cert, clientCa: clientCa.cert, ...own };
  const both = new TlsCredentials(options, () => {});
  const single = new TlsCredentials({ ca: ca.cert }, () => {});

  it.each([
    ['a server', both, own, {}, true, false],
    ['a client with the name of a server', both, client, {}, false, true],
    ['a server without that CA', single, own, {}, true, true],
    ['a peer without a certificate', single, undefined, {}, false, false],
    ['an unverified peer', single, own, { authorized: false }, false, false],
    ['a resumed session', single, own, { isSessionReused: () => true }, false, false],
  ])('%s gets only its rights', (_, credentials, peer, fields, isServer, isClient) => {
    const socket = {
      authorized: true,
      isSessionReused: () => false,
      getPeerX509Certificate: () => peer && new X509Certificate(peer.cert),
      ...fields,
    };
    expect(credentials.identify(socket as never)).toEqual({
      names: new Set(isServer ? [nameOfA] : []),
      certificateError: isServer ? undefined : expect.any(String),
      isClient,
    });
  });

  it('only the listener trusts it', () => {
    expect([both.listenOptions().ca, both.dialOptions().ca]).toEqual([
      [ca.cert, clientCa.cert],
      ca.cert,
    ]);
  });

  it('a client is not warned of its issuer', async () => {
    const warn = vi.fn();
    const credentials = new TlsCredentials({ ca: ca.cert, ...clientCa.issue({}) }, warn);
    await Promise.resolve();
    expect([credentials.generation, warn.mock.calls]).toEqual([1, []]);
  });

  it.each([
    [2000, []],
    [2090, []],
    [2100, ['clientCa period']],
  ])('certificates are valid from their first to their last moment (%i)', (year, defects) => {
    vi.useFakeTimers({ toFake: ['Date'], now: Date.UTC(year, 0) });
    onTestFinished(() => void vi.useRealTimers());
    expect([...findDefects(both.material, true).keys()]).toEqual(defects);
    expect(validateKeyPair(both.material)).toBeUndefined();
  });

  it('a server needs both usages, a whole key, and no intermediate', () => {
    const defectsOf = (parts: object) => [
      ...findDefects(parseTls({ ...options, ...parts }), true).keys(),
    ];
    const intermediate = createAuthority('between', {}, ca);
    const leaf = intermediate.issue({});
    const chain = { ...leaf, cert: leaf.cert + intermediate.cert };
    expect([chain, { ...chain, clientCa: undefined }].map(defectsOf)).toEqual([
      ['cert issuer'],
      [],
    ]);
    expect([[1], [1, 2]].map((usages) => defectsOf(ca.issue({ usages })))).toEqual([
      ['cert usage'],
      [],
    ]);
    expect(validateKeyPair(parseTls({ ...options, key: '' }))).toBe('the key is empty');
    expect(() => defectsOf({ key: own.key.replace(/\n.*\n/u, '\n') })).toThrow('key is damaged');
    expect(() => defectsOf({ cert: own.cert + ca.cert.slice(0, 100) })).toThrow('by OpenSSL');
  });

  it('a renewal reaches the listener once, and shows in the expiries', () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    let current = options;
    const rules = { name: 'tls', needsCa: false, defectsOf: () => new Map() };
    const tls = new ReloadingTls(() => current, vi.fn(), rules);
    const server = Object.assign(new EventEmitter(), { setSecureContext: vi.fn() });
    tls.renewOnConnection(server as never, () => tls.material.options);
    const renew = (year: number): void => {
      current = { ...options, ...ca.issue({ years: [2000, year] }) };
      vi.advanceTimersByTime(10_000);
    };
    renew(2070);
    for (let n = 0; n < 2; n++) server.emit('connection');
    expect(server.setSecureContext.mock.calls).toEqual([[current]]);
    renew(2080);
    expect([tls.expiries(), single.expiries()]).toEqual([
      { server: Date.UTC(2080, 0), client_ca: Date.UTC(2090, 0) },
      { ca: Date.UTC(2100, 0) },
    ]);
  });
});

it('neither a longer name nor a malformed list certifies a server', () => {
  const certifies = (names: string) => isCertified(serverNamesIn(`URI:${names}`), 'north/2', 'a');
  expect([nameOfA, `${nameOfA}b`, `${nameOfA}, "`].map(certifies)).toEqual([true, false, false]);
});
