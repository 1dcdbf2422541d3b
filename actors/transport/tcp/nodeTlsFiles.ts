/** Reads certificates and keys from files, and explains why a set of them is unusable. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { assertKnownOptions } from '../../../machines/basics/knownOptions.js';
import { readSecretFile } from './nodeSecretFile.js';

/** Certificates and a key, as PEM text. */
export interface TlsOptions {
  /** The CA that signs the certificates of servers. */
  readonly ca: string;
  /** This side's certificate, followed by any intermediates. Optional for a client. */
  readonly cert?: string | undefined;
  /** The private key of `cert`. */
  readonly key?: string | undefined;
  /** The CA of client certificates, which cannot identify a server. Default: `ca`. */
  readonly clientCa?: string | undefined;
}

/** PEM certificates and key for a listener whose clients verify its host name. */
export interface ListenerTlsOptions {
  /** The server's certificate, followed by any intermediates. */
  readonly cert: string;
  readonly key: string;
  /** If set, every client must present a certificate that this CA has signed. */
  readonly clientCa?: string | undefined;
}

type TlsPart = keyof TlsOptions;

/** The certificates and key of a listener. `ca` is needed only if it also opens connections. */
export type TlsParts = { readonly [Part in TlsPart]?: string | undefined };

/** Maps loaded options to the paths of their files, so that error messages can name the files. */
const pathsByOptions = new WeakMap<TlsParts, TlsParts>();

/** Returns a source that reads PEM files, so that replaced files take effect without a restart. */
export function tlsFiles(paths: TlsOptions): () => TlsOptions;
export function tlsFiles(paths: ListenerTlsOptions): () => ListenerTlsOptions;
export function tlsFiles(paths: TlsParts): () => TlsParts {
  assertKnownTlsParts('tlsFiles', paths);
  return () => readTlsFiles(paths);
}

export function readTlsFiles(paths: TlsParts): TlsParts {
  const readOptionalPem = (path: string | undefined) =>
    path === undefined ? undefined : readPem(path);
  const { ca, cert, key, clientCa } = paths;
  const options = {
    ca: readOptionalPem(ca),
    cert: readOptionalPem(cert),
    key: readOptionalPem(key),
    clientCa: readOptionalPem(clientCa),
  };
  pathsByOptions.set(options, paths);
  return options;
}

function readPem(path: string): string {
  // Split PEM markers that share a line. That happens when files without a final newline are
  // concatenated.
  const text = readSecretFile(path).replaceAll(/-----\uFEFF?-----BEGIN/gu, '-----\n-----BEGIN');
  return text === '' ? '' : `${text}\n`;
}

const partNames = {
  ca: 'the CA',
  cert: 'the certificate',
  key: 'the key',
  clientCa: 'the client CA',
} as const;

export function assertKnownTlsParts(subject: string, parts: TlsParts): void {
  assertKnownOptions(subject, parts, partNames satisfies Record<TlsPart, string>);
}

/** Names a part of the options for an error message, such as `the key in s1.key`. */
export function describePart(options: TlsParts, part: TlsPart): string {
  const path = pathsByOptions.get(options)?.[part];
  return path === undefined ? partNames[part] : `${partNames[part]} in ${path}`;
}

/** Parsed options that TLS can load. */
export interface TlsMaterial {
  readonly options: TlsParts;
  readonly serverCas: readonly X509Certificate[];
  readonly clientCas: readonly X509Certificate[] | undefined;
  /** This side's certificate and its intermediates; empty without a certificate. */
  readonly chain: readonly X509Certificate[];
}

/** Parses the options. Throws an error that names the unusable part and the cause. */
export function parseTls(options: TlsParts, needsCa = true): TlsMaterial {
  const { ca, cert, key, clientCa } = options;
  const serverCas = needsCa ? parseCertificates(options, 'ca') : [];
  const clientCas = clientCa === undefined ? undefined : parseCertificates(options, 'clientCa');
  const chain = cert ? parseCertificates(options, 'cert') : [];
  const privateKey = key ? parseKey(options) : undefined;
  const certName = describePart(options, 'cert');
  if (privateKey !== undefined && chain[0]?.checkPrivateKey(privateKey) === false)
    throw new Error(`${describePart(options, 'key')} does not match ${certName}`);
  try {
    createSecureContext({ ca, cert, key });
  } catch (cause) {
    throw new Error(`${certName} is refused by OpenSSL: ${(cause as Error).message}`, { cause });
  }
  return { options, serverCas, clientCas, chain };
}

const certificatePattern =
  /-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]+-----END \1-----/gu;

function parseCertificates(options: TlsParts, part: TlsPart): X509Certificate[] {
  const blocks = String(options[part]).match(certificatePattern);
  if (blocks === null) throw formatError(options, part);
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new Error(`${describePart(options, part)} is damaged; copy it again`, { cause });
  }
}

function parseKey(options: TlsParts): KeyObject {
  try {
    return createPrivateKey(options.key!);
  } catch {
    throw formatError(options, 'key');
  }
}

function formatError(options: TlsParts, part: TlsPart): Error {
  const cause = describeFormat(String(options[part]), part === 'key');
  return new Error(`${describePart(options, part)} ${cause}`);
}

/** Explains why a text yields no key or no certificate. */
function describeFormat(text: string, isKey: boolean): string {
  if (text.trim() === '') return 'is empty';
  // Detect the binary DER format. It starts with the SEQUENCE tag, which reads as the character
  // `0`, followed by a length and another tag.
  if (/^0.{0,3}[\p{Cc}\uFFFD]/su.test(text)) {
    const command = `openssl ${isKey ? 'pkey' : 'x509'} -inform DER`;
    return `is binary (DER or PKCS #12), not PEM; convert it with "${command}" or "openssl pkcs12"`;
  }
  if (isTruncated(text)) return 'is truncated: its END line is missing';
  if (isKey && /ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/u.test(text))
    return 'is encrypted; remove its passphrase with "openssl pkey"';
  const expected = isKey ? 'PRIVATE KEY' : 'CERTIFICATE';
  if (text.includes(`${expected}-----`)) return 'is damaged; copy it again';
  const pemType = /-----BEGIN ([\w ]+)-----/u.exec(text)?.[1];
  return pemType === undefined ? 'is not in PEM form' : `has the type ${pemType}, not ${expected}`;
}

function isTruncated(text: string): boolean {
  return text.split('-----BEGIN').length > text.split(/-----END [\w ]+-----/u).length;
}

/**
 * Finds configuration defects that would show only when TLS connects, and returns one message per
 * kind of defect. Some setups work despite a defect: a client may have a token, and peers may trust
 * different CAs than this side does.
 */
export function findDefects(material: TlsMaterial, isServer: boolean): ReadonlyMap<string, string> {
  const { options, chain, serverCas, clientCas } = material;
  const defects = new Map<string, string>();
  const addDefect = (kind: string, part: TlsPart, cause: string | undefined | false): void => {
    if (cause) defects.set(`${part} ${kind}`, `${describePart(options, part)} ${cause}`);
  };
  for (const part of ['ca', 'clientCa', 'cert', 'key'] as const) {
    const text = String(options[part]);
    addDefect('format', part, (text === '' || isTruncated(text)) && describeFormat(text, false));
  }
  const checkValidityPeriod = (
    part: TlsPart,
    certificates: readonly X509Certificate[] = [],
  ): void => {
    const causes = certificates.map(validateDates);
    addDefect('period', part, !causes.includes(undefined) && causes[0]);
  };
  checkValidityPeriod('ca', serverCas);
  checkValidityPeriod('clientCa', clientCas);
  checkValidityPeriod('cert', chain.slice(0, 1));
  const [ownCertificate] = chain;
  if (ownCertificate === undefined || !isServer) return defects;
  // If a client CA is configured, peers require that a server CA signed the certificate directly,
  // so intermediates do not count. See `TlsCredentials.identify`.
  const issuers = clientCas === undefined ? [...serverCas, ...chain.slice(1)] : serverCas;
  const cause = `is not signed by ${describePart(options, 'ca')}`;
  const hint = 'or a certificate in between is missing or expired';
  addDefect(
    'issuer',
    'cert',
    !isTrusted(ownCertificate, issuers, serverCas) && `${cause}, ${hint}`,
  );
  // A certificate without the extended key usage extension may be used for anything.
  const usages = (ownCertificate.keyUsage as readonly string[] | undefined) ?? tlsUsages;
  const lacksUsage = tlsUsages.some((usage) => !usages.includes(usage));
  addDefect(
    'usage',
    'cert',
    lacksUsage && 'needs the extended key usages serverAuth and clientAuth',
  );
  return defects;
}

/** The key usages serverAuth and clientAuth. A server listens and dials, so it needs both. */
const tlsUsages = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];

function validateDates({ validFrom, validTo }: X509Certificate): string | undefined {
  if (Date.parse(validTo) < Date.now()) return `expired on ${validTo}`;
  return Date.parse(validFrom) > Date.now() ? `is not valid before ${validFrom}` : undefined;
}

/** Whether a path of valid `issuers` leads from the certificate to a self-signed one in `cas`. */
function isTrusted(
  certificate: X509Certificate,
  issuers: readonly X509Certificate[],
  cas: readonly X509Certificate[],
): boolean {
  const isRoot = certificate.subject === certificate.issuer;
  if (isRoot && cas.some(({ raw }) => raw.equals(certificate.raw))) return true;
  return issuers.some((issuer) => {
    if (!isSignedBy(certificate, [issuer]) || validateDates(issuer) !== undefined) return false;
    const remainingIssuers = issuers.filter((other) => other !== issuer);
    return isTrusted(issuer, remainingIssuers, cas);
  });
}

/** Whether one of `cas`, which must include intermediates, signed the certificate directly. */
export function isSignedBy(certificate: X509Certificate, cas: readonly X509Certificate[]): boolean {
  return cas.some((ca) => certificate.checkIssued(ca) && certificate.verify(ca.publicKey));
}
