/**
 * An in-process network: for clusters inside one program, for tests, and for benchmarks that
 * exclude network costs.
 *
 * Messages are passed by reference, asynchronously, and in order on each link. All messages sent in
 * one tick share one `defer`. Servers perform the same handshake as over TCP, and links can be cut.
 */
import type { ServerId } from '../../machines/entry.js';
import type { Message } from '../../machines/messages.js';
import { Subject } from '../observing/subject.js';
import type { Clock } from '../time/clock.js';
import { Handshake } from './handshake.js';
import type { Hello, Reply } from './handshakeFormat.js';
import { nothingProven } from './handshakeProof.js';
import { MemoryForwardStream } from './memoryForwardStream.js';
import { MemoryPost } from './memoryPost.js';
import type {
  Forwarded,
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
  /**
   * Drops all further messages from `from` to `to`, and closes the forward streams between them.
   */
  cut(from: ServerId, to: ServerId): void;
  /** Undoes `cut`. */
  heal(from: ServerId, to: ServerId): void;
}

/** Creates an empty network. `defer` must run its callback once, after the current call returns. */
export function memoryNetwork(options: { defer: Clock['defer'] }): MemoryNetwork {
  const network = new Network(options.defer);
  return {
    transport: (serverId) => new MemoryTransport(network, serverId),
    cut: (from, to) => network.cut(from, to),
    heal: (from, to) => network.heal(from, to),
  };
}

/** The open transports and the cut links. */
class Network {
  readonly post: MemoryPost;
  readonly open = new Map<ServerId, MemoryTransport>();
  readonly #cuts = new Set<string>();

  constructor(defer: Clock['defer']) {
    this.post = new MemoryPost(defer);
  }

  cut(from: ServerId, to: ServerId): void {
    this.#cuts.add(linkName(from, to));
    this.open.get(from)?.endStreamsWith(to);
    this.open.get(to)?.endStreamsWith(from);
  }

  heal(from: ServerId, to: ServerId): void {
    this.#cuts.delete(linkName(from, to));
  }

  isCut(from: ServerId, to: ServerId): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(linkName(from, to));
  }
}

function linkName(from: ServerId, to: ServerId): string {
  return JSON.stringify([from, to]);
}

/** The result of a handshake with another transport. */
interface Link {
  readonly to: MemoryTransport;
  readonly isAccepted: boolean;
}

class MemoryTransport implements Transport {
  readonly messages$ = new Subject<Message>();
  readonly notices$ = new Subject<TransportNotice>();
  readonly forwarded$ = new Subject<Forwarded>();
  /** Never emits: in-process clients call the server directly. */
  readonly clients$ = new Subject<Forwarded>();
  readonly serverId: ServerId;
  readonly #network: Network;
  readonly #links = new Map<ServerId, Link>();
  readonly #streams = new Set<MemoryForwardStream>();
  /** Disconnected peers, whose in-flight messages are dropped. */
  readonly #gone = new Set<ServerId>();
  #handshake: Handshake | undefined;

  constructor(network: Network, serverId: ServerId) {
    this.#network = network;
    this.serverId = serverId;
  }

  get isOpen(): boolean {
    return this.#network.open.get(this.serverId) === this;
  }

  open(options: TransportOptions, done: (error: Error | undefined) => void): void {
    const { post, open } = this.#network;
    if (options.serverId !== this.serverId || open.has(this.serverId)) {
      const what = `the memory network cannot open server ${options.serverId}`;
      return post.run(() => done(new Error(`${what}: close the transport that has its id first`)));
    }
    this.#handshake = new Handshake(options, (notice) => this.#notice(notice));
    open.set(this.serverId, this);
    post.run(() => done(undefined));
  }

  send(to: ServerId, group: number, message: Message): void {
    if (group !== 0) return this.#refuse(to, `only group 0 is supported, not group ${group}`);
    const receiver = this.#receiver(to);
    if (receiver !== undefined) this.#network.post.send(receiver, message);
  }

  forward(to: ServerId, term: number): ForwardStream {
    return new MemoryForwardStream(this.#network.post, this, this.#receiver(to), term);
  }

  reach(reach: Reach): void {
    if (!this.isOpen) return;
    const { known } = this.#handshake!;
    known.reach(reach);
    for (const other of this.#network.open.values()) {
      if (other === this) continue;
      if (!known.mayStay(other.serverId)) this.#part(other);
      this.#forgetRefusals(other);
    }
  }

  meet(
    serverId: ServerId,
    _address: string,
    done: (error: Error | undefined, newcomer?: Newcomer) => void,
  ): void {
    const { post, open } = this.#network;
    const other = open.get(serverId);
    const isThere = this.isOpen && other !== undefined && other !== this;
    if (!isThere || this.#network.isCut(this.serverId, serverId))
      return post.run(() => done(new Error('it does not answer; start it first')));
    let met: Newcomer | undefined;
    const introduction = this.#handshake!.firstMeeting(serverId, (newcomer) => {
      met = newcomer;
    });
    const objection = introduction.objectionToReply(
      other.#answer(introduction.hello()),
      nothingProven,
    );
    post.run(() => (objection === undefined ? done(undefined, met) : done(new Error(objection))));
  }

  close(done: () => void): void {
    if (this.isOpen) this.#network.open.delete(this.serverId);
    for (const stream of this.#streams) stream.close();
    this.#network.post.run(done);
  }

  /** Emits a delivered message. */
  receive(message: Message): void {
    const isGone = this.#gone.size > 0 && this.#gone.has(message.from);
    if (this.isOpen && !isGone) this.messages$.next(message);
  }

  /** Registers `stream`, so that closing this transport closes it too. */
  keep(stream: MemoryForwardStream): void {
    this.#streams.add(stream);
  }

  forget(stream: MemoryForwardStream): void {
    this.#streams.delete(stream);
  }

  endStreamsWith(serverId: ServerId): void {
    for (const stream of this.#streams)
      if (stream.isBetween(this.serverId, serverId)) stream.close();
  }

  /** Returns the transport for `to`, shaking hands if necessary; undefined if it is unreachable. */
  #receiver(to: ServerId): MemoryTransport | undefined {
    if (!this.isOpen || this.#network.isCut(this.serverId, to)) return undefined;
    let link = this.#links.get(to);
    if (link === undefined || !link.to.isOpen) {
      link = this.#meet(to);
      if (link === undefined) return undefined;
      this.#links.set(to, link);
    }
    return link.isAccepted ? link.to : undefined;
  }

  #meet(to: ServerId): Link | undefined {
    const other = this.#network.open.get(to);
    const own = this.#handshake;
    if (other === undefined || other === this || own === undefined) return undefined;
    if (own.known.addressesOf(to).length === 0) return undefined;
    const objection = own.objectionToReply(other.#answer(own.hello('raft', to)), to);
    if (objection !== undefined) this.#refuse(to, objection);
    else this.#gone.delete(to);
    return { to: other, isAccepted: objection === undefined };
  }

  #answer(hello: Hello): Reply {
    const reply = this.#handshake!.answer(hello);
    if (reply.type === 'refused') this.#refuse(hello.serverId, reply.reason);
    else this.#gone.delete(hello.serverId);
    return reply;
  }

  /** Drops the links and streams with `peer`. Further traffic needs a new handshake. */
  #part(other: MemoryTransport): void {
    this.#gone.add(other.serverId);
    this.#links.delete(other.serverId);
    other.#links.delete(this.serverId);
    this.endStreamsWith(other.serverId);
  }

  /** Forgets rejected handshakes, since the new membership may allow them. */
  #forgetRefusals(other: MemoryTransport): void {
    if (this.#links.get(other.serverId)?.isAccepted === false) this.#links.delete(other.serverId);
    if (other.#links.get(this.serverId)?.isAccepted === false) other.#links.delete(this.serverId);
  }

  #refuse(serverId: ServerId, reason: string): void {
    this.#notice({ type: 'refused', peer: serverId, reason });
  }

  #notice(notice: TransportNotice): void {
    this.#network.post.run(() => {
      if (this.isOpen) this.notices$.next(notice);
    });
  }
}
