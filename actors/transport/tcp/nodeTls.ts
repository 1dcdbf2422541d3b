/**
 * TLS for the native port: loads and reloads certificates, and determines a peer's identity.
 *
 * A server's certificate names it by the URI `raftchart://<cluster>/<server id>`. Host names are
 * not checked, because a server is identified by its id and not by its address.
 */
import { constants, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type ConnectionOptions, createSecureContext, type TLSSocket } from 'node:tls';
import type { ServerId } from '../../../machines/entry.js';
import { certificateName, isCertified, type PeerIdentity } from '../peerIdentity.js';

/** Certificates and a key, as PEM text. */
export interface TlsOptions {
  /** The CA that signs the certificates of servers. */
  readonly ca: string;
  /** This side's certificate, followed by any intermediates. Optional for a client. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** The CA for client certificates, which are not valid for servers. Default: `ca`. */
  readonly clientCa?: string | undefined;
}

/** TLS options, or a function that returns them and is polled so that certificates can rotate. */
export type TlsSource = TlsOptions | (() => TlsOptions);

/** Minimum interval between two calls of a source function, in ms. */
const reloadIntervalMs = 10_000;

/** Returns a source that reads PEM files, so that replaced files take effect without a restart. */
export function tlsFiles(paths: TlsOptions): () => TlsOptions {
  const read = (path: string | undefined) =>
    path === undefined ? undefined : readFileSync(path, 'utf8');
  return () => ({
    ca: readFileSync(paths.ca, 'utf8'),
    cert: read(paths.cert),
    key: read(paths.key),
    clientCa: read(paths.clientCa),
  });
}

/** The certificates that one transport or client presents and trusts. */
export class TlsCredentials {
  readonly #source: TlsSource;
  readonly #onReloadError: (message: string) => void;
  #options: TlsOptions;
  #lastLoadMs: number;
  #generation = 0;
  #serverCas: readonly X509Certificate[] = [];
  #clientCas: readonly X509Certificate[] | undefined;

  /**
   * Throws if the initial options are invalid. If reloaded options are invalid, the error goes to
   * `onReloadError` and the previous certificates stay in use.
   */
  constructor(source: TlsSource, onReloadError: (message: string) => void) {
    this.#source = source;
    this.#onReloadError = onReloadError;
    this.#lastLoadMs = performance.now();
    this.#options = loadOptions(source);
    this.#install(this.#options);
  }

  /** Incremented each time that new certificates are loaded. */
  get generation(): number {
    return this.#generation;
  }

  /** Reloads the certificates if the reload interval has passed. */
  reloadIfDue(): void {
    const nowMs = performance.now();
    if (typeof this.#source !== 'function' || nowMs - this.#lastLoadMs < reloadIntervalMs) return;
    this.#lastLoadMs = nowMs;
    try {
      const options = loadOptions(this.#source);
      if (JSON.stringify(options) !== JSON.stringify(this.#options)) this.#install(options);
    } catch (error) {
      this.#onReloadError(`${(error as Error).message}; the previous certificates stay in use`);
    }
  }

  /**
   * Options for the listener. Peers without a valid certificate may still attempt the handshake.
   */
  listenOptions() {
    const { ca, clientCa } = this.#options;
    return {
      ...this.#commonOptions(),
      ca: clientCa === undefined ? [ca] : [ca, clientCa],
      requestCert: true,
      rejectUnauthorized: false,
      // Session resumption would skip the certificate check.
      secureOptions: constants.SSL_OP_NO_TICKET,
    } as const;
  }

  /** Options for the dialer. A server without a valid certificate is dropped before the hello. */
  dialOptions(): ConnectionOptions {
    this.reloadIfDue();
    return {
      ...this.#commonOptions(),
      ca: this.#options.ca,
      rejectUnauthorized: true,
      // The host name is irrelevant; the handshake checks the server id in the certificate.
      checkServerIdentity: () => undefined,
    };
  }

  /** Returns the identity that the peer's certificate proves. */
  identify(socket: TLSSocket): PeerIdentity {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return invalidIdentity('it shows no certificate');
    if (socket.isSessionReused()) return invalidIdentity('it resumes a session');
    if (!socket.authorized)
      return invalidIdentity(
        `its certificate is not accepted (${String(socket.authorizationError)})`,
      );
    const isClient = this.#clientCas === undefined || isSignedBy(certificate, this.#clientCas);
    if (this.#clientCas !== undefined && !isSignedBy(certificate, this.#serverCas))
      return {
        ...invalidIdentity('its certificate is not signed by the CA of the servers'),
        isClient,
      };
    return {
      names: serverNamesIn(certificate.subjectAltName),
      certificateError: undefined,
      isClient,
    };
  }

  /** Returns an error message if this side's certificate is unusable for the given server. */
  validateOwnCertificate(clusterId: string, serverId: ServerId): string | undefined {
    const { cert, key } = this.#options;
    const name = certificateName(clusterId, serverId);
    if (cert === undefined || key === undefined)
      return `a server needs a certificate for ${name} and its key; give tls both cert and key`;
    const { subjectAltName = 'none', validTo } = new X509Certificate(cert);
    if (!isCertified(serverNamesIn(subjectAltName), clusterId, serverId))
      return `the certificate of this server is not for ${name}: its names are ${subjectAltName}`;
    if (Date.parse(validTo) < Date.now())
      return `the certificate of this server expired on ${validTo}; give it a newer one`;
    return undefined;
  }

  #commonOptions() {
    const { cert, key } = this.#options;
    return { cert, key, minVersion: 'TLSv1.3' } as const;
  }

  #install(options: TlsOptions): void {
    const { ca, cert, key, clientCa } = options;
    try {
      createSecureContext({ ca, cert, key });
      this.#serverCas = certificatesIn(ca);
      this.#clientCas = clientCa === undefined ? undefined : certificatesIn(clientCa);
    } catch (error) {
      throw wrapError('tls cannot be used', error);
    }
    this.#options = options;
    this.#generation++;
  }
}

function wrapError(context: string, cause: unknown): Error {
  return new Error(`${context}: ${(cause as Error).message}`, { cause });
}

function invalidIdentity(certificateError: string): PeerIdentity {
  return { names: new Set(), certificateError, isClient: false };
}

function loadOptions(source: TlsSource): TlsOptions {
  try {
    return typeof source === 'function' ? source() : source;
  } catch (error) {
    throw wrapError('tls cannot be loaded', error);
  }
}

/** Checks the direct issuer only, so intermediates must be included in `cas`. */
function isSignedBy(certificate: X509Certificate, cas: readonly X509Certificate[]): boolean {
  return cas.some((ca) => certificate.checkIssued(ca) && certificate.verify(ca.publicKey));
}

function certificatesIn(pem: string): X509Certificate[] {
  const parts = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu);
  if (parts === null) throw new Error('a CA is not a certificate in PEM form');
  return parts.map((part) => new X509Certificate(part));
}

/**
 * Matches one name. Node JSON-quotes names that contain a comma or a quote; ignoring the quotes
 * would let one crafted name pass for several.
 */
const altNamePattern = /(?:^|, )([^:,"]+):("(?:[^"\\]|\\.)*"|[^,"]*)/uy;

/** Returns the `raftchart:` URIs in a subject alternative name; none if any of it is malformed. */
export function serverNamesIn(subjectAltName: string | undefined): ReadonlySet<string> {
  const text = subjectAltName ?? '';
  const names = new Set<string>();
  let offset = 0;
  while (offset < text.length) {
    altNamePattern.lastIndex = offset;
    const match = altNamePattern.exec(text);
    if (match === null) return new Set();
    const [matched, kind = '', value = ''] = match;
    if (kind === 'URI' && value.startsWith('raftchart://')) names.add(value);
    offset += matched.length;
  }
  return names;
}
