import { X509Certificate } from 'node:crypto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createAuthority } from '../../testSupport/nodeTlsCertificates.fixture.js';
import { certificateName } from '../peerIdentity.js';
import { serverNamesIn, TlsCredentials } from './nodeTls.js';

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
