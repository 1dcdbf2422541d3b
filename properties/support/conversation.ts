/** Connects server harnesses through a lossless network and instant disks. */

import type { ServerId } from '../../machines/entry.js';
import type { Message } from '../../machines/messages.js';
import type { Stage } from './stage.js';

const messagesMax = 10_000;

/**
 * Delivers the servers' latest messages, and all that follow from them, until none is left. Writes
 * are durable immediately, and messages to other servers are dropped. Returns the delivered
 * messages.
 */
export function converse(...servers: readonly Stage[]): readonly Message[] {
  const underWay: { to: ServerId; message: Message }[] = [];
  const listen = (server: Stage) => {
    underWay.push(...server.sends);
    if (server.writes.length > 0) listen(server.saves());
  };
  servers.forEach(listen);
  const delivered: Message[] = [];
  for (let next = 0; next < underWay.length; next++) {
    if (delivered.length === messagesMax) throw new Error('the servers never stop sending');
    const { to, message } = underWay[next]!;
    const server = servers.find(({ context }) => context.id === to);
    if (server === undefined) continue;
    delivered.push(message);
    listen(server.receives(message));
  }
  return delivered;
}
