/** Exposes Raft RPCs as two RxJS streams: one for the transport to send, one for observers. */
import type { Subscriber, Subscription } from 'rxjs';
import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import { Observable, Subject } from './rxjsImports.js';

/** A message that a server wants delivered to the server `to`. */
export interface OutboundRpc {
  readonly to: ServerId;
  readonly message: Message;
}

/** One request or response between two servers. Checking `type` narrows the type of `message`. */
export type Rpc<M extends Message = Message> = M extends Message
  ? {
      readonly type: M['type'];
      /** `outbound` when `from` sends the message, and `inbound` when `to` receives it. */
      readonly direction: 'outbound' | 'inbound';
      readonly from: ServerId;
      readonly to: ServerId;
      /** When the message was sent or received, in ms on the monotonic clock. */
      readonly atMs: number;
      /** The servers share this object, so do not modify it. */
      readonly message: M;
      /** On the link of a test cluster: the cluster's seed, which the random operators use. */
      readonly seed?: number;
    }
  : never;

export function toRpc(
  direction: Rpc['direction'],
  to: ServerId,
  message: Message,
  atMs: number,
): Rpc {
  return { type: message.type, direction, from: message.from, to, atMs, message } as Rpc;
}

export class RpcStreams {
  readonly #id: ServerId;
  readonly #nowMs: () => number;
  readonly #outbound = new Subject<OutboundRpc>();
  readonly #rpcs = new Subject<Rpc>();
  /** The messages that the transport must send. */
  readonly outbound$: Observable<OutboundRpc> = this.#outbound.asObservable();
  /** The messages in both directions. An `Rpc` is created only if there is a subscriber. */
  readonly rpcs$: Observable<Rpc> = this.#rpcs.asObservable();

  constructor(id: ServerId, nowMs: () => number) {
    this.#id = id;
    this.#nowMs = nowMs;
  }

  send(rpc: OutboundRpc): void {
    if (this.#rpcs.observed) this.#rpcs.next(toRpc('outbound', rpc.to, rpc.message, this.#nowMs()));
    this.#outbound.next(rpc);
  }

  onReceived(message: Message): void {
    if (this.#rpcs.observed) this.#rpcs.next(toRpc('inbound', this.#id, message, message.atMs));
  }

  complete(): void {
    this.#outbound.complete();
    this.#rpcs.complete();
  }
}

/**
 * Merges the RPC streams of a changing set of servers. It subscribes to those streams only while it
 * has subscribers itself.
 */
export class ClusterRpcs {
  readonly #rpcsByServer = new Map<ServerId, Observable<Rpc>>();
  readonly #changedServerIds = new Subject<ServerId>();
  readonly rpcs$: Observable<Rpc> = new Observable((subscriber) => this.#subscribe(subscriber));

  /** Adds a server, or replaces the stream of a server that has restarted. */
  set(id: ServerId, rpcs$: Observable<Rpc>): void {
    this.#rpcsByServer.set(id, rpcs$);
    this.#changedServerIds.next(id);
  }

  complete(): void {
    this.#changedServerIds.complete();
  }

  #subscribe(subscriber: Subscriber<Rpc>): Subscription {
    const subscriptions = new Map<ServerId, Subscription>();
    const subscribeToServer = (id: ServerId): void => {
      subscriptions.get(id)?.unsubscribe();
      const subscription = this.#rpcsByServer.get(id)!.subscribe((rpc) => subscriber.next(rpc));
      subscriptions.set(id, subscription);
      subscriber.add(subscription);
    };
    for (const id of this.#rpcsByServer.keys()) subscribeToServer(id);
    return this.#changedServerIds.subscribe({
      next: subscribeToServer,
      complete: () => subscriber.complete(),
    });
  }
}
