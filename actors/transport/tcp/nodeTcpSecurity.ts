/** Restricts unencrypted connections to loopback addresses by default, and checks client tokens. */

import { createHash, timingSafeEqual } from 'node:crypto';
import { encoder } from '../../wire/utf8.js';
import { type Address, isLoopback } from '../address.js';
import type { ClientTokenCheck } from '../handshake.js';
import { tokenBytesMax } from '../handshakeFormat.js';
import { normalizeSecret } from './nodeSecretFile.js';
import type { TcpOptions } from './nodeTcpOptions.js';

type SecurityOptions = Pick<
  TcpOptions,
  'tls' | 'plainTextBeyondLoopback' | 'clientToken' | 'previousSecret'
>;

/** Returns an error for a non-loopback address without TLS, unless plain text is allowed. */
export function validatePlainText(
  { tls, plainTextBeyondLoopback = false }: SecurityOptions,
  addresses: Iterable<readonly [string, Address]>,
): string | undefined {
  if (tls !== undefined || plainTextBeyondLoopback) return undefined;
  for (const [addressLabel, address] of addresses) {
    if (isLoopback(address)) continue;
    return (
      `the address ${addressLabel}, ${address.host}:${address.port}, is beyond this machine, and ` +
      'the traffic would be unprotected; give tls (ca, cert and key), or, in a fully ' +
      'trusted network, set plainTextBeyondLoopback'
    );
  }
  return undefined;
}

/** Returns a function that checks the token of a client that has no certificate. */
export function createTokenCheck({
  tls,
  clientToken,
  previousSecret,
}: SecurityOptions): ClientTokenCheck {
  if (clientToken === undefined) return () => tls === undefined;
  const digests = [clientToken, previousSecret ?? clientToken].map(digestOf);
  // Compare digests in constant time, so that timing reveals nothing about the secret.
  const isSecret = (token: string): boolean =>
    digests.some((digest) => timingSafeEqual(digestOf(token), digest));
  // Also try the normalized token: clients of release 0.2.0 send their token file unchanged,
  // including any white space that an editor has added. A password from a variable may end with a
  // newline, which clients leave out.
  const formsOf = (token: string) => [token, normalizeSecret(token), `${token}\n`, `${token}\r\n`];
  return (token) => formsOf(token).some(isSecret);
}

/** Returns the secrets that a challenge may prove. With TLS, there is no challenge. */
export function challengeSecretsOf(options: SecurityOptions): readonly string[] {
  const { tls, clientToken, previousSecret } = options;
  return tls === undefined ? [clientToken ?? [], previousSecret ?? []].flat() : [];
}

/** Returns an error message if `token` has an invalid length. */
export function validateToken(token: string | undefined): string | undefined {
  if (token === undefined) return undefined;
  const byteCount = encoder.encode(token).length;
  if (byteCount > 0 && byteCount <= tokenBytesMax) return undefined;
  return `a token must have 1 to ${tokenBytesMax} bytes, but this one has ${byteCount}`;
}

export function digestOf(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
