/** What the tests of handshakes begin with: one side of them, and what it has proven. */
import { Handshake } from './handshake.js';
import type { Reply } from './handshakeFormat.js';
import type { Proof } from './handshakeProof.js';
import type { TransportOptions } from './transport.js';

/** A server of three, and whom it met for the first time, or that it was removed. */
export function side(serverId: string, changes: Partial<TransportOptions> = {}) {
  const met: string[] = [];
  const options: TransportOptions = {
    clusterId: 'north',
    serverId,
    storeId: `store ${serverId}`,
    servers: { a: 'a:1', b: 'b:1', c: 'c:1' },
    knownStores: {},
    ...changes,
  };
  const handshake = new Handshake(options, (notice) => {
    if (notice.type === 'metStore') met.push(`${notice.serverId}: ${notice.storeId}`);
    else met.push(notice.type);
  });
  return { handshake, met };
}

/** By a certificate with these names. */
export function certified(names: readonly string[], isClient = false): Proof {
  return { names: new Set(names), flaw: undefined, isClient };
}

/** Why it was refused, if it was. */
export function reasonOf(reply: Reply): string {
  return reply.type === 'refused' ? reply.reason : 'accepted';
}
