/**
 * Connects a transport's input to the server. Messages and liveness signals become timestamped
 * statechart events; notices about clocks, store ids and removal go to their handlers.
 */
import type { Subscription } from 'rxjs';
import type { ServerContext, ServerEvent } from '../machines/context.js';
import type { ServerId } from '../machines/entry.js';
import type { Message } from '../machines/messages.js';
import type { Observable } from './observing/subject.js';
import type { ServerTime } from './serverTime.js';
import type { Transport } from './transport/transport.js';

export interface ReceptionOptions {
  readonly transport: Transport;
  readonly time: ServerTime;
  readonly context: () => ServerContext | undefined;
  readonly post: (event: ServerEvent) => void;
  /** Called when a handshake reveals a peer's store id. */
  readonly met: (id: ServerId, storeId: string) => void;
  /** Called when a peer reports that this server was removed. */
  readonly removed: () => void;
}

/** Subscribes to the transport's streams, and returns the subscriptions. */
export function receiveFrom(options: ReceptionOptions): readonly Subscription[] {
  const { transport, time, context, post } = options;
  const { clock, heard } = time;
  const hear = (message: Message): void => {
    message.atMs = clock.monotonicMs();
    post(message);
    if (message.type !== 'AppendEntriesRequest') return;
    const { leaderId, currentTerm } = context() ?? {};
    if (message.from === leaderId && message.term === currentTerm) heard.heardLeader(message);
  };
  const signs = (
    type: 'pieceArrived' | 'connectionEnded',
    servers$: Observable<ServerId> | undefined,
  ): readonly Subscription[] => {
    const sign = (from: ServerId) => post({ type, from, atMs: clock.monotonicMs() });
    return servers$ === undefined ? [] : [servers$.subscribe(sign)];
  };
  return [
    transport.messages$.subscribe((message) => {
      if (isOfCandidate(message)) clock.defer(() => hear(message));
      else hear(message);
    }),
    ...signs('pieceArrived', transport.pieces$),
    ...signs('connectionEnded', transport.endings$),
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'removed') options.removed();
      else if (notice.type === 'toldTime') heard.heardServer(notice.serverId, notice.wallMs);
      else if (notice.type === 'metStore') options.met(notice.serverId, notice.storeId);
    }),
  ];
}

/** Vote requests are deferred by a tick, so that a heartbeat on another socket is seen first. */
function isOfCandidate({ type }: Message): boolean {
  return type === 'PreVoteRequest' || type === 'RequestVoteRequest';
}
