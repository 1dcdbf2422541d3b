/**
 * Generates certificates for tests, which Node can parse but not create. Keys use the P-256 curve;
 * the encoding is the minimal X.509 DER (RFC 5280) that OpenSSL accepts.
 */
import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';

/** A certificate and its key, as PEM text. */
export interface CertificateWithKey {
  readonly cert: string;
  readonly key: string;
}

/** The names and validity period of a certificate. */
export interface Claims {
  readonly uris?: readonly string[];
  readonly dnsNames?: readonly string[];
  readonly ipv4Addresses?: readonly string[];
  /** First and last year of validity. Default: 2000 to 2100. */
  readonly years?: readonly [number, number];
  /** Extended key usages: 1 is serverAuth, and 2 is clientAuth. Default: any. */
  readonly usages?: readonly number[];
}

/** A test certificate authority. */
export interface Authority {
  readonly cert: string;
  readonly issuer: { readonly name: string; readonly key: KeyObject };
  issue(claims: Claims): CertificateWithKey;
}

/** Creates a certificate authority, which is self-signed unless it has a `parent`. */
export function createAuthority(
  name: string,
  ownClaims: Claims = {},
  parent?: Authority,
): Authority {
  const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const issuer = { name, key: keys.privateKey };
  return {
    issuer,
    cert: certificate(parent?.issuer ?? issuer, name, keys.publicKey, ownClaims, true),
    issue(claims) {
      const leafKeys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      return {
        cert: certificate(issuer, 'leaf', leafKeys.publicKey, claims, false),
        key: leafKeys.privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
      };
    },
  };
}

let lastSerial = 0;

function certificate(
  issuer: Authority['issuer'],
  subject: string,
  publicKey: KeyObject,
  { uris = [], dnsNames = [], ipv4Addresses = [], years = [2000, 2100], usages }: Claims,
  isCa: boolean,
): string {
  const ecdsaWithSha256 = der(0x30, der(0x06, [0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2]));
  const names = [
    ...uris.map((uri) => der(0x86, ascii(uri))),
    ...dnsNames.map((dns) => der(0x82, ascii(dns))),
    ...ipv4Addresses.map((address) => der(0x87, address.split('.').map(Number))),
  ];
  const constraints = extension(19, der(0x30, isCa ? der(0x01, [0xff]) : []));
  const altNames = names.length === 0 ? [] : extension(17, der(0x30, names.flat()));
  const usageIds = usages?.flatMap((usage) => der(0x06, [0x2b, 6, 1, 5, 5, 7, 3, usage]));
  const keyUsages = usageIds === undefined ? [] : extension(37, der(0x30, usageIds));
  const signed = der(0x30, [
    ...der(0xa0, der(0x02, [2])),
    ...der(0x02, [0x40, ++lastSerial >> 8, lastSerial & 0xff]),
    ...ecdsaWithSha256,
    ...distinguishedName(issuer.name),
    ...der(
      0x30,
      years.flatMap((year) => der(0x18, ascii(`${year}0101000000Z`))),
    ),
    ...distinguishedName(subject),
    ...publicKey.export({ type: 'spki', format: 'der' }),
    ...der(0xa3, der(0x30, [...constraints, ...altNames, ...keyUsages])),
  ]);
  const signature = sign('sha256', Uint8Array.from(signed), issuer.key);
  const encoded = der(0x30, [...signed, ...ecdsaWithSha256, ...der(0x03, [0, ...signature])]);
  const lines = Buffer.from(encoded)
    .toString('base64')
    .match(/.{1,64}/gu)!;
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
}

/** Encodes a DER element: tag, length and content. */
function der(tag: number, content: readonly number[]): number[] {
  const { length } = content;
  if (length < 0x80) return [tag, length, ...content];
  if (length < 0x100) return [tag, 0x81, length, ...content];
  return [tag, 0x82, length >> 8, length & 0xff, ...content];
}

/** Encodes the critical extension 2.5.29.`number`. */
function extension(number: number, value: readonly number[]): number[] {
  return der(0x30, [...der(0x06, [0x55, 0x1d, number]), ...der(0x01, [0xff]), ...der(0x04, value)]);
}

/** Encodes a distinguished name that has only a common name. */
function distinguishedName(commonName: string): number[] {
  const attribute = [...der(0x06, [0x55, 0x04, 0x03]), ...der(0x0c, ascii(commonName))];
  return der(0x30, der(0x31, der(0x30, attribute)));
}

function ascii(text: string): number[] {
  return [...Buffer.from(text, 'latin1')];
}
