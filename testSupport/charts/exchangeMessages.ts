/** Connects server harnesses through a lossless network and instant disks. */

import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import type { ServerHarness } from './serverHarness.js';

const messagesMax = 10_000;

/**
 * Delivers the servers' latest messages, and all that follow from them, until none is left. Writes
 * are durable immediately, and messages to other servers are dropped. Returns the delivered
 * messages.
 */
export function exchangeMessages(...servers: readonly ServerHarness[]): readonly Message[] {
  const inFlight: { to: ServerId; message: Message }[] = [];
  const collectOutput = (server: ServerHarness) => {
    inFlight.push(...server.sends);
    if (server.writes.length > 0) collectOutput(server.saves());
  };
  servers.forEach(collectOutput);
  const delivered: Message[] = [];
  for (let next = 0; next < inFlight.length; next++) {
    if (delivered.length === messagesMax) throw new Error('the servers never stop sending');
    const { to, message } = inFlight[next]!;
    const server = servers.find(({ context }) => context.id === to);
    if (server === undefined) continue;
    delivered.push(message);
    collectOutput(server.receives(message));
  }
  return delivered;
}
