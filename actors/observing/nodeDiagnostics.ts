/** Publishes server events on a Node diagnostics channel, for monitoring tools to subscribe to. */
import diagnosticsChannel from 'node:diagnostics_channel';
import type { ServerId } from '../../machines/state/entry.js';
import type { RaftEvent } from './raftEvents.js';

/** Name of the channel on which all servers of this process publish {@link DiagnosticsMessage}s. */
export const eventsChannelName = 'raftchart:event';

/** A published message: an event and the id of its server. */
export interface DiagnosticsMessage {
  readonly serverId: ServerId;
  readonly event: RaftEvent;
}

interface EventSource {
  readonly id: ServerId;
  readonly events$: { subscribe(next: (event: RaftEvent) => void): { unsubscribe(): void } };
}

/**
 * Publishes a server's events on `raftchart:event` until the returned function is called or the
 * server stops. If the channel has no subscribers, the only cost per event is checking for them.
 */
export function publishEvents({ id, events$ }: EventSource): () => void {
  const channel = diagnosticsChannel.channel(eventsChannelName);
  const subscription = events$.subscribe((event) => {
    if (!channel.hasSubscribers) return;
    const message: DiagnosticsMessage = { serverId: id, event };
    channel.publish(message);
  });
  return () => subscription.unsubscribe();
}
