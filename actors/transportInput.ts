/**
 * Connects a transport's input to the server. Messages and liveness signals become timestamped
 * statechart events; notices about clocks, store ids and removal go to their handlers.
 */
import type { Subscription } from 'rxjs';
import type { ServerContext, ServerEvent } from '../machines/context.js';
import type { ServerId } from '../machines/entry.js';
import type { Message } from '../machines/messages.js';
import type { Observable } from './observing/rxjsImports.js';
import type { ServerTime } from './serverTime.js';
import type { Transport } from './transport/transport.js';

export interface TransportInputOptions {
  readonly transport: Transport;
  readonly time: ServerTime;
  readonly context: () => ServerContext | undefined;
  readonly post: (event: ServerEvent) => void;
  /** Called when a handshake reveals a peer's store id. */
  readonly onStoreId: (id: ServerId, storeId: string) => void;
  /** Called when a peer reports that this server was removed. */
  readonly onRemoved: () => void;
}

/** Subscribes to the transport's streams, and returns the subscriptions. */
export function subscribeToTransport(options: TransportInputOptions): readonly Subscription[] {
  const { transport, time, context, post } = options;
  const { clock, clusterTime } = time;
  const deliver = (message: Message): void => {
    message.atMs = clock.monotonicMs();
    post(message);
    if (message.type !== 'AppendEntriesRequest') return;
    const { leaderId, currentTerm } = context() ?? {};
    if (message.from === leaderId && message.term === currentTerm)
      clusterTime.onAppendEntries(message);
  };
  const subscribeToSignal = (
    type: 'pieceArrived' | 'connectionEnded',
    servers$: Observable<ServerId> | undefined,
  ): readonly Subscription[] => {
    const postSignal = (from: ServerId) => post({ type, from, atMs: clock.monotonicMs() });
    return servers$ === undefined ? [] : [servers$.subscribe(postSignal)];
  };
  return [
    transport.messages$.subscribe((message) => {
      if (isVoteRequest(message)) clock.defer(() => deliver(message));
      else deliver(message);
    }),
    ...subscribeToSignal('pieceArrived', transport.pieces$),
    ...subscribeToSignal('connectionEnded', transport.endings$),
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'removed') options.onRemoved();
      else if (notice.type === 'toldTime') clusterTime.onPeerTime(notice.serverId, notice.wallMs);
      else if (notice.type === 'metStore') options.onStoreId(notice.serverId, notice.storeId);
    }),
  ];
}

/** Vote requests are deferred by a tick, so that a heartbeat on another socket goes first. */
function isVoteRequest({ type }: Message): boolean {
  return type === 'PreVoteRequest' || type === 'RequestVoteRequest';
}
