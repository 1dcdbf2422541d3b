/**
 * Connects a server's statechart to its transport. RPCs are RxJS streams in both directions:
 *
 *     sender:    statechart ─▶ rpcs.outbound$ ─▶ link ─▶ transport
 *     receiver:  transport.messages$ ─▶ post ─▶ statechart
 *
 * The `link` is an RxJS operator of the user's choice, such as `(rpcs$) => rpcs$.pipe(delay(5))`.
 * It is applied to the RPCs for each peer. Without one, delivery is synchronous.
 *
 * The transport has three more streams. `pieces$` and `endings$` tell the statechart that a peer is
 * still sending or has disconnected. `notices$` reports the peers' clocks and data folders, and the
 * removal of this server.
 */
import type { Unsubscribable } from 'rxjs';
import type { ServerContext, ServerEvent } from '../machines/state/context.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Message } from '../machines/state/messages.js';
import { clockScheduler } from './observing/clockScheduler.js';
import { type Link, Links } from './observing/linkOperators.js';
import type { OutboundRpc, RpcStreams } from './observing/rpcs.js';
import { Observable } from './observing/rxjsImports.js';
import type { ServerTime } from './serverTime.js';
import type { Transport } from './transport/transport.js';

export interface ConnectOptions {
  readonly id: ServerId;
  /** The servers that are known at startup. */
  readonly peers: readonly ServerId[];
  /** Delays, drops or reorders the RPCs to a peer. */
  readonly link: Link | undefined;
  readonly transport: Transport;
  /** Emits what the statechart sends, and shows all RPCs to the observers of `rpcs$`. */
  readonly rpcs: RpcStreams;
  readonly time: ServerTime;
  readonly context: () => ServerContext | undefined;
  /** Gives an event to the statechart. */
  readonly post: (event: ServerEvent) => void;
  /** Returns false for a message that the server has no memory for. */
  readonly admit: (message: Message) => boolean;
  readonly onStoreId: (id: ServerId, storeId: string) => void;
  readonly onDemandsProof: (demandsProof: boolean) => void;
  readonly onRemoved: () => void;
  /** Called if the transport's `send` throws, or a link fails. */
  readonly onError: (error: unknown) => void;
}

export function connectTransport(options: ConnectOptions): readonly Unsubscribable[] {
  const { transport, rpcs, time, context, post } = options;
  const { clock, clusterTime } = time;
  const deliver = (message: Message): void => {
    message.atMs = clock.monotonicMs();
    // A dropped message still shows that the leader is alive.
    if (!options.admit(message))
      return post({ type: 'pieceArrived', from: message.from, atMs: message.atMs });
    rpcs.onReceived(message);
    post(message);
    if (message.type !== 'AppendEntriesRequest') return;
    const { leaderId, currentTerm } = context() ?? {};
    if (message.from === leaderId && message.term === currentTerm)
      clusterTime.onAppendEntries(message);
  };
  const subscribeToSignal = (
    type: 'pieceArrived' | 'connectionEnded',
    servers$: Observable<ServerId> | undefined,
  ): readonly Unsubscribable[] => {
    const postSignal = (from: ServerId) => post({ type, from, atMs: clock.monotonicMs() });
    return servers$ === undefined ? [] : [servers$.subscribe(postSignal)];
  };
  return [
    subscribeToOutbound(options),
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
      else if (notice.type === 'demandsProof') options.onDemandsProof(notice.demandsProof);
    }),
  ];
}

/** Subscribes the transport to the outbound RPCs. By default, each RPC goes to its `send`. */
function subscribeToOutbound(options: ConnectOptions): Unsubscribable {
  const { transport, rpcs, link, onError } = options;
  const outbound$ = link === undefined ? rpcs.outbound$ : throughLinks(link, options);
  if (transport.subscribeTo !== undefined) return transport.subscribeTo(outbound$);
  return outbound$.subscribe(({ to, message }) => {
    try {
      transport.send(to, 0, message);
    } catch (error) {
      onError(error);
    }
  });
}

/**
 * Returns the outbound RPCs that the links let through. The links to known servers open at once, so
 * that they miss no value of an outside stream. Any other link opens with its first RPC.
 */
function throughLinks(link: Link, options: ConnectOptions): Observable<OutboundRpc> {
  const { id: from, peers, rpcs, time, onError } = options;
  return new Observable((subscriber) => {
    const deliver = (to: ServerId, message: Message) => subscriber.next({ to, message });
    const scheduler = clockScheduler(time.clock);
    const links = new Links({ link, scheduler, from, deliver, onError });
    const open = (to: ServerId): void => {
      try {
        links.open(to);
      } catch (error) {
        onError(error);
      }
    };
    subscriber.add(() => links.close());
    for (const to of peers) open(to);
    return rpcs.outbound$.subscribe({
      next({ to, message }) {
        open(to);
        links.send(to, message);
      },
      complete: () => subscriber.complete(),
    });
  });
}

/**
 * Whether a message requests a vote. Such messages are delayed by one event-loop tick, so that a
 * heartbeat that arrived on another socket is handled first.
 */
function isVoteRequest({ type }: Message): boolean {
  return type === 'PreVoteRequest' || type === 'RequestVoteRequest';
}
