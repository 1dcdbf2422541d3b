/** Helpers for handshake tests: one side of a handshake, and TLS identities. */
import { Handshake } from '../transport/handshake.js';
import type { HandshakeReply } from '../transport/handshakeFormat.js';
import type { PeerIdentity } from '../transport/peerIdentity.js';
import type { TransportOptions } from '../transport/transport.js';

/** Creates one server of three, and records its notices in `notices`. */
export function handshakeSide(serverId: string, overrides: Partial<TransportOptions> = {}) {
  const notices: string[] = [];
  const options: TransportOptions = {
    clusterId: 'north',
    serverId,
    storeId: `store ${serverId}`,
    servers: { a: 'a:1', b: 'b:1', c: 'c:1' },
    knownStores: {},
    ...overrides,
  };
  const handshake = new Handshake(options, (notice) => {
    if (notice.type === 'metStore') notices.push(`${notice.serverId}: ${notice.storeId}`);
    else notices.push(notice.type);
  });
  return { handshake, notices };
}

/** Returns the identity of a peer whose certificate has these names. */
export function certifiedIdentity(names: readonly string[], isClient = false): PeerIdentity {
  return { names: new Set(names), certificateError: undefined, isClient };
}

/** Returns the rejection reason, or `accepted`. */
export function reasonOf(reply: HandshakeReply): string {
  return reply.type === 'refused' ? reply.reason : 'accepted';
}
