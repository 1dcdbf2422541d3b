/**
 * Lets the `stop` of a connection wait for events that nobody awaits. A sender is registered with
 * its connection for as long as it has such events.
 */
import { RaftError } from '../raftError.js';
import type { Clock } from '../time/clock.js';

export interface BusySender {
  /** Reports all remaining events as rejected, and unregisters the sender. */
  abandon(reason: RaftError): void;
}

/** How long `stop` waits for queued events, in ms. */
export const flushMsMax = 3_000;

interface Registry {
  readonly senders: Set<BusySender>;
  /** Each is called whenever the last sender has left. */
  readonly waiters: Set<() => void>;
}

const registries = new WeakMap<object, Registry>();

export function addBusySender(connection: object, sender: BusySender): void {
  if (!registries.has(connection))
    registries.set(connection, { senders: new Set(), waiters: new Set() });
  registries.get(connection)!.senders.add(sender);
}

export function removeBusySender(connection: object, sender: BusySender): void {
  const registry = registries.get(connection);
  if (registry?.senders.delete(sender) && registry.senders.size === 0)
    for (const waiter of registry.waiters) waiter();
}

export function hasBusySenders(connection: object): boolean {
  return (registries.get(connection)?.senders.size ?? 0) > 0;
}

/**
 * Waits until the connections have no queued events, and abandons those that remain after
 * {@link flushMsMax}. Returns undefined if there are none, so that the caller can stop at once.
 */
export function flushSenders(
  connections: readonly object[],
  clock: Pick<Clock, 'schedule'>,
): Promise<void> | undefined {
  if (!connections.some(hasBusySenders)) return undefined;
  const known = connections.flatMap((connection) => registries.get(connection) ?? []);
  return new Promise((resolve) => {
    const finish = (): void => {
      cancelTimer();
      for (const { waiters } of known) waiters.delete(finishIfIdle);
      for (const connection of connections) abandonSenders(connection);
      resolve();
    };
    const finishIfIdle = (): void => {
      if (known.every(({ senders }) => senders.size === 0)) finish();
    };
    const cancelTimer = clock.schedule(flushMsMax, finish);
    for (const { waiters } of known) waiters.add(finishIfIdle);
  });
}

export function abandonSenders(connection: object): void {
  for (const sender of registries.get(connection)?.senders ?? [])
    sender.abandon(new RaftError('RAFT_STOPPED', 'notDone', 'the connection was stopped'));
}
