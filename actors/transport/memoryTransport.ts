/**
 * An in-process network: for clusters inside one program, for tests, and for benchmarks that
 * exclude network costs.
 *
 * Messages are passed by reference, asynchronously, and in order on each link. All messages sent in
 * one tick share one `defer`. Servers perform the same handshake as over TCP, and links can be cut.
 * An RxJS operator on each link can delay, drop or repeat its messages.
 */

import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import { clockScheduler } from '../observing/clockScheduler.js';
import { type Link, Links } from '../observing/linkOperators.js';
import { Subject } from '../observing/rxjsImports.js';
import { asError } from '../raftError.js';
import { type Clock, systemClock } from '../time/clock.js';
import { Handshake, type ProbeCallback } from './handshake.js';
import type { HandshakeReply, Hello } from './handshakeFormat.js';
import { plainTextIdentity } from './peerIdentity.js';
import {
  PendingRequests,
  type ResponseCallback,
  requestsMaxDefault,
  transportResponses,
} from './pendingRequests.js';
import { RejectionLatch } from './rejectionLatch.js';
import type {
  Forwarded,
  ForwardRequest,
  ForwardStream,
  Newcomer,
  Reach,
  Transport,
  TransportNotice,
  TransportOptions,
} from './transport.js';

/** An in-process network that connects several transports. */
export interface MemoryNetwork {
  /** Creates a transport for `serverId`. Only one transport per id can be open at a time. */
  transport(serverId: ServerId): Transport;
  /** Drops all further messages from `from` to `to`, and closes their forward streams. */
  cut(from: ServerId, to: ServerId): void;
  /** Restores the delivery of messages from `from` to `to` after a call of `cut`. */
  heal(from: ServerId, to: ServerId): void;
}

export interface MemoryNetworkOptions {
  /** Runs its callback once, after the current call returns. */
  readonly defer: Clock['defer'];
  /** An RxJS operator applied to each link's RPCs, e.g. to delay them. Requests bypass it. */
  readonly link?: Link | undefined;
  /** The clock for the time operators in `link`. Default: the system clock. */
  readonly clock?: Clock | undefined;
}

const knownMemoryNetworkOptions: KnownOptions<MemoryNetworkOptions> = {
  defer: true,
  link: true,
  clock: true,
};

/**
 * Creates an empty network.
 *
 * @example
 * ```ts
 * import { bootstrapServer, createServer, fromReducer } from 'raftchart';
 * import { memoryNetwork, memoryStore } from 'raftchart';
 *
 * const store = memoryStore({ defer: setImmediate });
 * const transport = memoryNetwork({ defer: setImmediate }).transport('s1');
 * const member = { id: 's1', cluster: 'test', servers: { s1: 's1' }, store };
 * await bootstrapServer(member);
 * const stateMachine = fromReducer({ initial: 0, apply: (state) => ({ state, result: 'done' }) });
 * const server = createServer({ ...member, stateMachine, transport });
 * await server.start();
 * console.log(await server.execute(1)); // done
 * await server.stop();
 * ```
 */
export function memoryNetwork(options: MemoryNetworkOptions): MemoryNetwork {
  // A clock can serve as the options, since it has `defer`.
  if (!('monotonicMs' in Object(options)))
    assertKnownOptions('memoryNetwork', options, knownMemoryNetworkOptions);
  if (typeof options?.defer !== 'function')
    throw new TypeError('memoryNetwork needs the option defer, such as { defer: setImmediate }');
  const network = new Network(options);
  return {
    transport: (serverId) => new MemoryTransport(network, serverId),
    cut: (from, to) => network.cut(from, to),
    heal: (from, to) => network.heal(from, to),
  };
}

/** The state that all transports of a network share: which are open, and which links are cut. */
class Network {
  readonly queue: DeliveryQueue;
  readonly transports = new Map<ServerId, MemoryTransport>();
  readonly #cutLinks = new Set<string>();
  readonly #options: MemoryNetworkOptions;

  constructor(options: MemoryNetworkOptions) {
    this.#options = options;
    this.queue = new DeliveryQueue(options.defer);
  }

  /** Returns the links from a server, or undefined if the network has no link operator. */
  linksFrom(from: ServerId, deliver: (to: ServerId, message: Message) => void): Links | undefined {
    const { link, clock } = this.#options;
    if (link === undefined) return undefined;
    return new Links({ link, scheduler: clockScheduler(clock ?? systemClock()), from, deliver });
  }

  cut(from: ServerId, to: ServerId): void {
    this.#cutLinks.add(linkName(from, to));
    this.transports.get(from)?.endStreamsWith(to);
    this.transports.get(to)?.endStreamsWith(from);
  }

  heal(from: ServerId, to: ServerId): void {
    this.#cutLinks.delete(linkName(from, to));
  }

  isCut(from: ServerId, to: ServerId): boolean {
    return this.#cutLinks.size > 0 && this.#cutLinks.has(linkName(from, to));
  }
}

function linkName(from: ServerId, to: ServerId): string {
  return JSON.stringify([from, to]);
}

interface Peer {
  readonly to: MemoryTransport;
  readonly isAccepted: boolean;
}

class MemoryTransport implements Transport {
  readonly messages$ = new Subject<Message>();
  readonly notices$ = new Subject<TransportNotice>();
  readonly forwarded$ = new Subject<Forwarded>();
  /** Never emits, because in-process clients call the server directly. */
  readonly clients$ = new Subject<Forwarded>();
  /** The streams that start or end here. Closing this transport closes them too. */
  readonly streams = new Set<MemoryForwardStream>();
  readonly serverId: ServerId;
  readonly #network: Network;
  readonly #peers = new Map<ServerId, Peer>();
  /** The peers that were disconnected. Messages from them that are still in flight are dropped. */
  readonly #disconnectedPeers = new Set<ServerId>();
  readonly #linkOperators: Links | undefined;
  #handshake: Handshake | undefined;

  constructor(network: Network, serverId: ServerId) {
    this.#network = network;
    this.serverId = serverId;
    this.#linkOperators = network.linksFrom(serverId, (to, message) => this.#deliver(to, message));
  }

  get isOpen(): boolean {
    return this.#network.transports.get(this.serverId) === this;
  }

  open(options: TransportOptions, done: (error: Error | undefined) => void): void {
    const { queue, transports } = this.#network;
    if (options.serverId !== this.serverId || transports.has(this.serverId)) {
      const problem = `the memory network cannot open server ${options.serverId}`;
      return queue.run(() =>
        done(new Error(`${problem}: close the transport that has its id first`)),
      );
    }
    this.#handshake = new Handshake(options, (notice) => this.#emitNotice(notice));
    try {
      for (const peer of transports.values()) {
        this.#linkOperators?.open(peer.serverId);
        peer.#linkOperators?.open(this.serverId);
      }
    } catch (error) {
      return queue.run(() => done(asError(error)));
    }
    transports.set(this.serverId, this);
    queue.run(() => done(undefined));
  }

  send(to: ServerId, group: number, message: Message): void {
    if (group !== 0)
      return this.#reportRejection(to, `only group 0 is supported, not group ${group}`);
    if (this.#linkOperators === undefined) this.#deliver(to, message);
    else this.#linkOperators.send(to, message);
  }

  #deliver(to: ServerId, message: Message): void {
    const receiver = this.#resolvePeer(to);
    if (receiver !== undefined) this.#network.queue.send(receiver, message);
  }

  forward(to: ServerId, term: number): ForwardStream {
    return new MemoryForwardStream(this.#network.queue, this, this.#resolvePeer(to), term);
  }

  reach(reach: Reach): void {
    if (!this.isOpen) return;
    const { knownServers } = this.#handshake!;
    knownServers.setMembership(reach);
    for (const peer of this.#network.transports.values()) {
      if (peer === this) continue;
      if (!knownServers.isAllowed(peer.serverId)) this.#disconnect(peer);
      this.#forgetRejections(peer);
    }
  }

  meet(serverId: ServerId, _address: string, done: ProbeCallback): void {
    const { queue, transports } = this.#network;
    const peer = transports.get(serverId);
    const isReachable = this.isOpen && peer !== undefined;
    if (!isReachable || this.#network.isCut(this.serverId, serverId))
      return queue.run(() => done(new Error('it does not answer; start it first')));
    let joiningServer: Newcomer | undefined;
    const dialer = this.#handshake!.joinHandshake(serverId, (info) => {
      joiningServer = info;
    });
    const rejection = dialer.validateReply(peer.#replyTo(dialer.hello()), plainTextIdentity);
    queue.run(() =>
      rejection === undefined ? done(undefined, joiningServer) : done(new Error(rejection)),
    );
  }

  close(done: () => void): void {
    if (this.isOpen) this.#network.transports.delete(this.serverId);
    this.#linkOperators?.close();
    for (const stream of this.streams) stream.close();
    this.#network.queue.run(done);
  }

  /** Emits an incoming message, unless this transport is closed or has disconnected the sender. */
  receive(message: Message): void {
    const isDisconnected =
      this.#disconnectedPeers.size > 0 && this.#disconnectedPeers.has(message.from);
    if (this.isOpen && !isDisconnected) this.messages$.next(message);
  }

  endStreamsWith(serverId: ServerId): void {
    for (const stream of this.streams)
      if (stream.isBetween(this.serverId, serverId)) stream.close();
  }

  /** Returns the transport of `to`, after a handshake if needed; undefined if it is unreachable. */
  #resolvePeer(to: ServerId): MemoryTransport | undefined {
    if (!this.isOpen || this.#network.isCut(this.serverId, to)) return undefined;
    let link = this.#peers.get(to);
    if (link === undefined || !link.to.isOpen) {
      link = this.#shakeHands(to);
      if (link === undefined) return undefined;
      this.#peers.set(to, link);
    }
    return link.isAccepted ? link.to : undefined;
  }

  #shakeHands(to: ServerId): Peer | undefined {
    const peer = this.#network.transports.get(to);
    const handshake = this.#handshake;
    if (peer === undefined || peer === this || handshake === undefined) return undefined;
    if (handshake.knownServers.addressesOf(to).length === 0) return undefined;
    const rejection = handshake.validateReply(peer.#replyTo(handshake.hello('raft', to)), to);
    if (rejection !== undefined) this.#reportRejection(to, rejection);
    else this.#disconnectedPeers.delete(to);
    return { to: peer, isAccepted: rejection === undefined };
  }

  #replyTo(hello: Hello): HandshakeReply {
    const reply = this.#handshake!.replyTo(hello);
    if (reply.type === 'refused') this.#reportRejection(hello.serverId, reply.reason);
    else this.#disconnectedPeers.delete(hello.serverId);
    return reply;
  }

  /** Drops the links and streams with `peer`. Further traffic needs a new handshake. */
  #disconnect(peer: MemoryTransport): void {
    this.#disconnectedPeers.add(peer.serverId);
    this.#peers.delete(peer.serverId);
    peer.#peers.delete(this.serverId);
    this.endStreamsWith(peer.serverId);
  }

  /** Forgets rejected handshakes with `peer`, since they may succeed under the new membership. */
  #forgetRejections(peer: MemoryTransport): void {
    if (this.#peers.get(peer.serverId)?.isAccepted === false) this.#peers.delete(peer.serverId);
    if (peer.#peers.get(this.serverId)?.isAccepted === false) peer.#peers.delete(this.serverId);
  }

  #reportRejection(serverId: ServerId, reason: string): void {
    this.#emitNotice({ type: 'refused', peer: serverId, reason });
  }

  #emitNotice(notice: TransportNotice): void {
    this.#network.queue.run(() => {
      if (this.isOpen) this.notices$.next(notice);
    });
  }
}

/** Delivers all links' messages and tasks asynchronously and in order, one batch per tick. */
class DeliveryQueue {
  readonly #defer: Clock['defer'];
  /** The receiver of each queued message. A parallel array avoids an allocation per message. */
  #receivers: MemoryTransport[] = [];
  #messages: Message[] = [];
  #tasks: (() => void)[] = [];
  #isDeliveryScheduled = false;

  constructor(defer: Clock['defer']) {
    this.#defer = defer;
  }

  /** Delivers `message` in a later tick, after all earlier messages. */
  send(to: MemoryTransport, message: Message): void {
    this.#receivers.push(to);
    this.#messages.push(message);
    if (!this.#isDeliveryScheduled) this.#scheduleDelivery();
  }

  /** Runs `task` in a later tick, after earlier tasks and this tick's messages. */
  run(task: () => void): void {
    this.#tasks.push(task);
    if (!this.#isDeliveryScheduled) this.#scheduleDelivery();
  }

  #scheduleDelivery(): void {
    this.#isDeliveryScheduled = true;
    this.#defer(() => this.#deliver());
  }

  #deliver(): void {
    const receivers = this.#receivers;
    const messages = this.#messages;
    const tasks = this.#tasks;
    this.#receivers = [];
    this.#messages = [];
    this.#tasks = [];
    this.#isDeliveryScheduled = false;
    for (let i = 0; i < receivers.length; i++) receivers[i]!.receive(messages[i]!);
    for (const task of tasks) task();
  }
}

/** An in-process forward stream, with the same guarantees as one over TCP. */
class MemoryForwardStream implements ForwardStream {
  readonly #queue: DeliveryQueue;
  readonly #from: MemoryTransport;
  readonly #to: MemoryTransport | undefined;
  readonly #term: number;
  readonly #pending = new PendingRequests();
  readonly #senderLatch = new RejectionLatch(false);
  readonly #receiverLatch = new RejectionLatch(false);
  /** For each pending request id, the callback to run if the stream closes before the response. */
  readonly #disconnectCallbacks = new Map<number, () => void>();
  #isOpen: boolean;

  /** If `to` is undefined, the stream is closed from the start. */
  constructor(
    queue: DeliveryQueue,
    from: MemoryTransport,
    to: MemoryTransport | undefined,
    term: number,
  ) {
    this.#queue = queue;
    this.#from = from;
    this.#to = to;
    this.#term = term;
    this.#isOpen = to !== undefined;
    if (to !== undefined) for (const end of [from, to]) end.streams.add(this);
  }

  isBetween(serverA: ServerId, serverB: ServerId): boolean {
    const ends = [this.#from.serverId, this.#to?.serverId];
    return ends.includes(serverA) && ends.includes(serverB);
  }

  request(request: ForwardRequest, onResponse: ResponseCallback): void {
    if (!this.#isOpen) return this.#queue.run(() => onResponse(transportResponses.notConnected));
    if (this.#pending.size >= requestsMaxDefault || this.#senderLatch.rejectionOf(request)) {
      const rejection = this.#senderLatch.record(request, transportResponses.overloaded);
      return this.#queue.run(() => onResponse(rejection));
    }
    const id = this.#pending.add(onResponse);
    this.#queue.run(() => this.#deliver(id, request));
  }

  close(): void {
    this.#isOpen = false;
    this.#from.streams.delete(this);
    this.#to?.streams.delete(this);
    const callbacks = [...this.#disconnectCallbacks.values()];
    this.#disconnectCallbacks.clear();
    for (const run of callbacks) this.#queue.run(run);
    this.#pending.settleAll(transportResponses.streamEnded);
  }

  #deliver(id: number, request: ForwardRequest): void {
    if (!this.#isOpen) return;
    const { forwarded$ } = this.#to!;
    const rejection = forwarded$.observed
      ? this.#receiverLatch.rejectionOf(request)
      : this.#receiverLatch.record(request, transportResponses.noHandler);
    if (rejection !== undefined) return void this.#pending.settle(id, rejection);
    const { kind, sessionId, sequence, firstUnacknowledged, bytes, answerBytesMax } = request;
    let hasResponded = false;
    forwarded$.next({
      kind,
      sessionId,
      sequence,
      firstUnacknowledged,
      bytes,
      answerBytesMax,
      timeoutMs: request.timeoutMs,
      term: this.#term,
      link: this,
      answer: (response) => {
        hasResponded = true;
        this.#receiverLatch.record(request, response);
        this.#disconnectCallbacks.delete(id);
        this.#queue.run(() => this.#pending.settle(id, response));
      },
      whenGone: (run) => {
        if (hasResponded) return;
        if (this.#isOpen) this.#disconnectCallbacks.set(id, run);
        else this.#queue.run(run);
      },
    });
  }
}
