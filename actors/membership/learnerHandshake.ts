/**
 * Performs a handshake with each server before it is added to the cluster. This way the server's
 * store id is in the log from the start, and an unreachable or wrong server never becomes a member.
 */

import type { Member } from '../../machines/state/configuration.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { Transport } from '../transport/transport.js';

/** Timeout for the handshakes, in ms. Shorter than the default request timeout. */
export const handshakeTimeoutMs = 3_000;

export interface LearnerHandshakeOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  /** The addresses given at startup. A transport without handshakes can reach only these. */
  readonly servers: Readonly<Record<ServerId, string>>;
}

/**
 * Performs a handshake with each joining server. Calls `done` once, either with the new learners or
 * with the reason why a server cannot be added.
 */
export function handshakeWithLearners(
  { transport, clock, servers }: LearnerHandshakeOptions,
  addresses: Readonly<Record<ServerId, string>>,
  done: (rejection: string | undefined, learners: readonly Member[]) => void,
): void {
  const pendingAddresses = new Map(Object.entries(addresses));
  const learners: Member[] = [];
  let cancelTimeout: Cancel = () => {};
  const finish = (rejection?: string) => {
    cancelTimeout();
    pendingAddresses.clear();
    done(rejection, learners);
  };
  const rejectServer = (id: ServerId, reason: string) => {
    if (pendingAddresses.has(id)) finish(`${id} at ${addresses[id]} cannot be added: ${reason}`);
  };
  const onHandshake = (id: ServerId, storeId: string) => {
    if (!pendingAddresses.delete(id)) return;
    learners.push({ id, address: addresses[id]!, storeId, role: 'learner' });
    if (pendingAddresses.size === 0) finish();
  };
  if (pendingAddresses.size === 0) return finish();
  cancelTimeout = clock.schedule(handshakeTimeoutMs, () => {
    for (const id of pendingAddresses.keys())
      rejectServer(id, `it has not answered for ${handshakeTimeoutMs} ms`);
  });
  for (const [id, address] of pendingAddresses) {
    if (transport.meet !== undefined) {
      transport.meet(id, address, (error, peer) => {
        if (peer !== undefined) onHandshake(id, peer.storeId);
        else rejectServer(id, error?.message ?? 'it does not answer');
      });
    } else if (Object.hasOwn(servers, id)) onHandshake(id, '');
    else rejectServer(id, 'this transport reaches only the servers that it was opened with');
  }
}
