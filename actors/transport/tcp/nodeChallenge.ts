/**
 * Mutual challenge-response authentication for connections without TLS. Both sides prove that they
 * have a secret, and neither sends it:
 *
 *     dialer:    hello, with its identity, the receiver's id and a nonce
 *     listener:  nonce
 *     dialer:    HMAC(secret, "dialer", hello, nonce), once for each of its secrets
 *     listener:  HMAC(secret, "listener", hello, nonce, its own identity), if one of those is right
 *
 * The nonces prevent replays, and the roles prevent reflection. The listener's identity prevents a
 * stranger from passing one server's proof off as another's. The dialer proves first, so a stranger
 * who connects gets nothing to test guesses against.
 *
 * Limits: later frames are neither encrypted nor signed. Whoever relays the handshake between the
 * two real sides can take the connection over, and whoever sees a proof can guess offline.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { Hello } from '../handshakeFormat.js';
import { normalizeSecret } from './nodeSecretFile.js';

/** The listener's cluster and id. The id is empty towards a client, which accepts any server. */
export type ListenerIdentity = Pick<Hello, 'clusterId' | 'receiverId'>;

export function createNonce(): string {
  return randomBytes(16).toString('hex');
}

/** The proofs of one connection. */
export class Challenge {
  readonly #secrets: readonly string[];
  readonly #transcript: readonly unknown[];

  constructor(secrets: readonly string[], hello: Hello, listenerNonce: string) {
    const { kind, clusterId, serverId, storeId, receiverId, featureLevel, nonce } = hello;
    const dialer = [kind, clusterId, serverId, storeId, receiverId, featureLevel];
    this.#secrets = secrets;
    this.#transcript = [...dialer, nonce, listenerNonce];
  }

  dialerProofs(): readonly string[] {
    return this.#secrets.map((secret) => this.#sign(secret, 'dialer'));
  }

  /** Returns the listener's proof, or none unless one of the dialer's proofs is right. */
  listenerProofs(dialerProofs: readonly string[], listener: ListenerIdentity): readonly string[] {
    const secret = this.#secrets.find((own) => includes(dialerProofs, this.#sign(own, 'dialer')));
    return secret === undefined ? [] : [this.#signAsListener(secret, listener)];
  }

  isListenerProved(proofs: readonly string[], expected: ListenerIdentity): boolean {
    return this.#secrets.some((secret) => includes(proofs, this.#signAsListener(secret, expected)));
  }

  #signAsListener(secret: string, { clusterId, receiverId }: ListenerIdentity): string {
    return this.#sign(secret, 'listener', clusterId, receiverId);
  }

  #sign(secret: string, role: 'dialer' | 'listener', ...identity: readonly string[]): string {
    // One side may have the secret from a file, and the other from a variable with a newline.
    return createHmac('sha256', normalizeSecret(secret) || secret)
      .update(JSON.stringify(['raftchart', role, ...this.#transcript, ...identity]))
      .digest('hex');
  }
}

/** Compares in constant time. */
function includes(proofs: readonly string[], expectedProof: string): boolean {
  const expected = Buffer.from(expectedProof);
  return proofs
    .map((proof) => Buffer.from(proof))
    .some((proof) => proof.length === expected.length && timingSafeEqual(proof, expected));
}
