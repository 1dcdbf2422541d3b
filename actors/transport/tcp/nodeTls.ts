/**
 * TLS for the native port: loads and reloads certificates, and determines a peer's identity.
 *
 * A server's certificate names it by the URI `raftchart://<cluster>/<server id>`. Host names are
 * not checked, because a server is identified by its id and not by its address.
 */
import { constants, type X509Certificate } from 'node:crypto';
import type { ConnectionOptions, SecureContextOptions, Server, TLSSocket } from 'node:tls';
import { maxOf, minOf } from '../../../machines/basics/arrays.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { certificateName, isCertified, type PeerIdentity } from '../peerIdentity.js';
import {
  assertKnownTlsParts,
  describePart,
  findDefects,
  isSignedBy,
  parseTls,
  type TlsMaterial,
  type TlsOptions,
  type TlsParts,
} from './nodeTlsFiles.js';

export { type TlsOptions, tlsFiles } from './nodeTlsFiles.js';

/** TLS options, or a function that is polled for them so that certificates can rotate. */
export type TlsSource = TlsOptions | (() => TlsOptions);

/** Minimum interval, in ms, between two reloads of the certificates from a `TlsSource` function. */
const reloadIntervalMs = 10_000;

/** The rules for the certificates of one kind of listening port. */
export interface TlsRules {
  /** The name of these certificates in error messages. */
  readonly name: string;
  readonly needsCa: boolean;
  readonly defectsOf: (material: TlsMaterial) => ReadonlyMap<string, string>;
}

/** Periodically reloads certificates from their source. Keeps the old ones if the new are bad. */
export class ReloadingTls {
  readonly #source: TlsParts | (() => TlsParts);
  readonly #onError: (message: string) => void;
  readonly #rules: TlsRules;
  #material: TlsMaterial;
  #validate: ((material: TlsMaterial) => string | undefined) | undefined;
  #lastLoadMs: number;
  #generation = 1;

  /**
   * Throws if TLS cannot load the initial options. Other defects are only reported to `onError`,
   * since some setups work despite them. If reloaded options cannot be loaded or have a new defect,
   * the error is reported to `onError` and the previous certificates stay in use.
   */
  constructor(
    source: TlsParts | (() => TlsParts),
    onError: (message: string) => void,
    rules: TlsRules,
  ) {
    this.#source = source;
    this.#onError = onError;
    this.#rules = rules;
    this.#lastLoadMs = performance.now();
    if (typeof source !== 'function') assertKnownTlsParts('tls', source);
    this.#material = this.#parse(this.#load());
    // Report the defects asynchronously, so that the caller can subscribe to notices first.
    for (const defect of rules.defectsOf(this.#material).values())
      queueMicrotask(() => onError(defect));
  }

  get material(): TlsMaterial {
    return this.#material;
  }

  /** Incremented each time that new certificates are loaded. */
  get generation(): number {
    return this.#generation;
  }

  /** Runs `validate` on the certificates now and on every reload. Returns its error, if any. */
  setValidator(validate: (material: TlsMaterial) => string | undefined): string | undefined {
    this.#validate = validate;
    return validate(this.#material);
  }

  /** Reloads the certificates if the reload interval has passed. */
  reloadIfDue(): void {
    const nowMs = performance.now();
    if (typeof this.#source !== 'function' || nowMs - this.#lastLoadMs < reloadIntervalMs) return;
    this.#lastLoadMs = nowMs;
    try {
      const options = this.#load();
      if (JSON.stringify(options) !== JSON.stringify(this.#material.options))
        this.#replace(options);
    } catch (error) {
      this.#onError(`${(error as Error).message}; the previous certificates stay in use`);
    }
  }

  /** Checks for renewed certificates on each new connection, and presents them from then on. */
  renewOnConnection(server: Server, contextOptions: () => SecureContextOptions): void {
    let generation = this.#generation;
    server.prependListener('connection', () => {
      this.reloadIfDue();
      if (this.#generation === generation) return;
      generation = this.#generation;
      server.setSecureContext(contextOptions());
    });
  }

  /**
   * Returns when the certificates expire, in ms since 1970. A chain expires at its earliest expiry.
   * A bundle of CAs expires at its latest, because old CAs stay in it during a rotation.
   */
  expiries(): Readonly<Record<string, number>> {
    this.reloadIfDue();
    const { chain, serverCas, clientCas } = this.#material;
    const expiryOf = ({ validTo }: X509Certificate) => Date.parse(validTo);
    return {
      ...(chain.length > 0 && { server: minOf(chain.map(expiryOf)) }),
      ...(serverCas.length > 0 && { ca: maxOf(serverCas.map(expiryOf)) }),
      ...(clientCas && { client_ca: maxOf(clientCas.map(expiryOf)) }),
    };
  }

  #load(): TlsParts {
    try {
      return typeof this.#source === 'function' ? this.#source() : this.#source;
    } catch (error) {
      throw wrapError(`${this.#rules.name} cannot be loaded`, error);
    }
  }

  #parse(options: TlsParts): TlsMaterial {
    try {
      return parseTls(options, this.#rules.needsCa);
    } catch (error) {
      throw wrapError(`${this.#rules.name} cannot be used`, error);
    }
  }

  #replace(options: TlsParts): void {
    const { name, defectsOf } = this.#rules;
    const material = this.#parse(options);
    const knownDefects = defectsOf(this.#material);
    const error =
      this.#validate?.(material) ??
      [...defectsOf(material)].find(([kind]) => !knownDefects.has(kind))?.[1];
    if (error !== undefined) throw new Error(`${name} cannot be used: ${error}`);
    this.#material = material;
    this.#generation++;
  }
}

const nativePortRules: TlsRules = {
  name: 'tls',
  needsCa: true,
  defectsOf: (material) =>
    findDefects(material, serverNamesIn(material.chain[0]?.subjectAltName).size > 0),
};

/** The certificates that one transport or client presents and trusts. */
export class TlsCredentials extends ReloadingTls {
  constructor(source: TlsSource, onError: (message: string) => void) {
    super(source, onError, nativePortRules);
  }

  /** Returns the options for listening. They let peers without a valid certificate connect. */
  listenOptions() {
    const { ca = '', clientCa } = this.material.options;
    return {
      ...this.#commonOptions(),
      ca: clientCa === undefined ? [ca] : [ca, clientCa],
      requestCert: true,
      rejectUnauthorized: false,
      // Disable session tickets, because a resumed session would skip the certificate check.
      secureOptions: constants.SSL_OP_NO_TICKET,
    } as const;
  }

  /** Returns the options for dialing. TLS rejects an invalid server before any data is sent. */
  dialOptions(): ConnectionOptions {
    this.reloadIfDue();
    return {
      ...this.#commonOptions(),
      ca: this.material.options.ca,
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
    const { serverCas, clientCas } = this.material;
    const isClient = clientCas === undefined || isSignedBy(certificate, clientCas);
    if (clientCas !== undefined && !isSignedBy(certificate, serverCas))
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

  /** Returns an error if this side's certificate is unusable. Reloads get the same check. */
  validateOwnCertificate(clusterId: string, serverId: ServerId): string | undefined {
    return this.setValidator((material) => validateOwner(material, clusterId, serverId));
  }

  #commonOptions() {
    const { cert, key } = this.material.options;
    return { cert, key, minVersion: 'TLSv1.3' } as const;
  }
}

function validateOwner(
  material: TlsMaterial,
  clusterId: string,
  serverId: ServerId,
): string | undefined {
  const { options, chain } = material;
  const name = certificateName(clusterId, serverId);
  if (options.cert === undefined || options.key === undefined)
    return `a server needs a certificate for ${name} and its key; give tls both cert and key`;
  const { subjectAltName = 'none' } = chain[0] ?? {};
  const isComplete = chain.length > 0 && options.key !== '';
  if (isComplete && !isCertified(serverNamesIn(subjectAltName), clusterId, serverId))
    return `${describePart(options, 'cert')} is not for ${name}: its names are ${subjectAltName}`;
  return validateKeyPair(material);
}

/** Returns an error if a server's certificate or key is empty, or the certificate has expired. */
export function validateKeyPair({
  options,
  chain: [ownCertificate],
}: TlsMaterial): string | undefined {
  const subject = describePart(options, 'cert');
  if (ownCertificate === undefined) return `${subject} is empty`;
  if (options.key === '') return `${describePart(options, 'key')} is empty`;
  if (Date.parse(ownCertificate.validTo) >= Date.now()) return undefined;
  return `${subject} expired on ${ownCertificate.validTo}; give this server a newer one`;
}

function wrapError(context: string, cause: unknown): Error {
  return new Error(`${context}: ${(cause as Error).message}`, { cause });
}

function invalidIdentity(certificateError: string): PeerIdentity {
  return { names: new Set(), certificateError, isClient: false };
}

/**
 * Matches one subject alternative name. Node JSON-quotes names that contain a comma or a quote. If
 * the pattern ignored these quotes, one crafted name could be read as several.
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
