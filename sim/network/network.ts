/** The simulated network, with the production codec. A message takes 1 to 2 ms without faults. */

import { capabilities } from '../../actors/capabilities.js';
import { Subject } from '../../actors/observing/rxjsImports.js';
import type {
  Forwarded,
  Newcomer,
  Transport,
  TransportNotice,
  TransportOptions,
} from '../../actors/transport/transport.js';
import { ByteReader, ByteWriter } from '../../actors/wire/bytes.js';
import { decodeMessage, encodeMessage } from '../../actors/wire/wire.js';
import type { ServerId } from '../../machines/entry.js';
import type { Message } from '../../machines/messages.js';
import { draw, purposes } from '../random.js';
import type { Deviation } from '../schedule.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { ActiveFaults, OutgoingMessage } from './activeFaults.js';
import { type ConnectionEnd, SimulatedConnection } from './connection.js';
import { PeerVerifier, type StoreIds } from './peerIdentity.js';

export interface HandshakesOptions {
  readonly clock: VirtualClock;
  readonly activeFaults: ActiveFaults;
  readonly ids: readonly ServerId[];
  readonly endpoints: readonly (Endpoint | undefined)[];
}

/** Simulates the transport handshake, which admits or rejects peers and notifies removed ones. */
export class Handshakes {
  /**
   * Whether each server learns its peers' store ids in handshakes and persists them. If false, all
   * servers use one shared table of store ids.
   */
  areTold = false;
  readonly #options: HandshakesOptions;
  readonly #sharedStoreIds: StoreIds = new Map();

  constructor(options: HandshakesOptions) {
    this.#options = options;
  }

  /** Performs a handshake between the newly opened server `from` and every reachable peer. */
  dialAll(from: number): void {
    if (!this.areTold) return;
    const { clock, activeFaults, ids, endpoints } = this.#options;
    const local = endpoints[from]!;
    clock.schedule(2 * latencyMs, () => {
      for (const [to, remote] of endpoints.entries()) {
        if (to === from || !local.isOpen || !remote?.isOpen) continue;
        if (activeFaults.stops(from, to) || activeFaults.stops(to, from)) continue;
        if (!this.accepts(from, to) || !this.accepts(to, from)) continue;
        local.hands!.meet(ids[to]!, remote.hands!.storeId);
        remote.hands!.meet(ids[from]!, local.hands!.storeId);
      }
    });
  }

  handsOf(endpoint: Endpoint, options: TransportOptions): PeerVerifier {
    if (!this.areTold) return new PeerVerifier(options, this.#sharedStoreIds);
    const knownStores = new Map(Object.entries(options.knownStores));
    return new PeerVerifier(options, knownStores, (serverId, storeId) => {
      const notice = { type: 'metStore', serverId, storeId } as const;
      endpoint.hear(() => endpoint.notices$.next(notice));
    });
  }

  /** Whether server `from` accepts the store id of server `to`. True if `to` is not open yet. */
  accepts(from: number, to: number): boolean {
    const { ids, endpoints } = this.#options;
    const remote = endpoints[to]?.hands;
    if (remote === undefined) return true;
    return endpoints[from]!.hands!.accepts(ids[to]!, remote.storeId, remote.configurationIndex);
  }

  /**
   * Whether server `to` accepts a handshake from server `from`. If `from` was removed from the
   * cluster, it is notified of that.
   */
  admits(to: number, from: number, storeId: string): boolean {
    const { ids, endpoints } = this.#options;
    const verifier = endpoints[to]!.hands!;
    const configurationIndex = endpoints[from]?.hands?.configurationIndex ?? 0;
    const isAccepted = verifier.accepts(ids[from]!, storeId, configurationIndex);
    if (isAccepted) verifier.meet(ids[from]!, storeId);
    else if (verifier.knowsRemoved(ids[from]!)) this.#notifyRemoved(from, to);
    return isAccepted;
  }

  /** Performs one handshake between `from` and the server `to`, which is about to join. */
  meet(from: number, to: number, done: (error?: Error, newcomer?: Newcomer) => void): void {
    const { clock, activeFaults, endpoints } = this.#options;
    const local = endpoints[from]!;
    clock.schedule(2 * latencyMs, () => {
      const remote = endpoints[to];
      const isCut = activeFaults.stops(from, to) || activeFaults.stops(to, from);
      if (!local.isOpen) return;
      local.hear(() => {
        if (isCut || !remote?.isOpen) return done(new Error('it does not answer'));
        done(undefined, {
          storeId: remote.hands!.storeId,
          featureLevel: capabilities.membershipChanges,
        });
      });
    });
  }

  #notifyRemoved(removed: number, notifier: number): void {
    const { clock, activeFaults, ids, endpoints } = this.#options;
    const endpoint = endpoints[removed];
    clock.schedule(latencyMs, () => {
      if (endpoint?.isOpen !== true || activeFaults.stops(notifier, removed)) return;
      endpoint.hear(() => endpoint.notices$.next({ type: 'removed', peer: ids[notifier]! }));
    });
  }
}

export class Endpoint implements ConnectionEnd {
  readonly messages$ = new Subject<Message>();
  readonly notices$ = new Subject<TransportNotice>();
  readonly forwarded$ = new Subject<Forwarded>();
  readonly clients$ = new Subject<Forwarded>();
  /** Calls `run` as soon as the process can handle input. */
  readonly hear: (run: () => void) => void;
  readonly connections: SimulatedConnection[] = [];
  isOpen = false;
  /** Verifies this process's peers in handshakes; undefined until the endpoint opens. */
  hands: PeerVerifier | undefined;

  constructor(hear: (run: () => void) => void) {
    this.hear = hear;
  }

  /** Stops sending and receiving, and breaks the inbound connections. */
  close(): void {
    this.isOpen = false;
    for (const connection of this.connections.splice(0)) connection.end();
  }
}

/** Minimum latency, in ms. Up to 1 ms of jitter is added, except to handshakes. */
const latencyMs = 1;

export interface MessageTransit {
  readonly from: number;
  readonly to: number;
  /** The message's sequence number on its link, by which a `Deviation` refers to it. */
  readonly number: number;
  readonly message: Message;
  readonly sentAt: number;
}

interface InFlightMessage extends Omit<MessageTransit, 'message'> {
  readonly bytes: Uint8Array;
  readonly storeId: string;
  readonly onArrival: readonly (() => void)[];
}

/** Converts the messages of a protocol to the bytes that the network carries, and back. */
export interface MessageCodec {
  /** Returns bytes that the caller may keep. */
  encode(message: Message): Uint8Array;
  decode(bytes: Uint8Array, from: ServerId): Message;
  /** Whether a value is a message of the protocol. Default: whether it is one of Raft. */
  readonly isMessage?: (value: unknown) => boolean;
}

function raftCodec(): MessageCodec {
  const writer = new ByteWriter();
  return {
    encode(message) {
      writer.reset();
      encodeMessage(writer, message);
      return writer.finish().slice();
    },
    decode: (bytes, from) => decodeMessage(new ByteReader(bytes), from),
  };
}

export class Network {
  readonly #clock: VirtualClock;
  readonly #seed: number;
  readonly #activeFaults: ActiveFaults;
  readonly #ids: readonly ServerId[];
  readonly meetings: Handshakes;
  readonly #endpoints: (Endpoint | undefined)[] = [];
  readonly #sentCountByLink: number[] = [];
  readonly #dialCountByLink: number[] = [];
  readonly #deviations = new Map<string, Deviation>();
  /** Raft's wire format, unless the network carries another protocol. */
  codec = raftCodec();
  /** Calls `deliver` as soon as the receiving process can handle input. */
  readonly #dispatch: (to: number, deliver: () => void) => void;
  /** The minimum latency of a Raft message, in ms. */
  messageLatencyMs = latencyMs;
  /** Called for each message that a server sends, even if it is lost. */
  onSend: ((transit: MessageTransit) => void) | undefined;
  /** Called before each delivery. */
  onDelivery: ((transit: MessageTransit) => void) | undefined;
  /** Called for each lost message. */
  onLoss: ((transit: MessageTransit) => void) | undefined;
  /** Called when a message cannot be decoded. */
  onUnreadable: ((from: number, reason: string) => void) | undefined;
  /** If set, receives every message instead of the network. It calls `send` to let one through. */
  intercept: ((from: number, to: ServerId, message: Message) => void) | undefined;
  #sendListeners: { matches(message: Message): boolean; listener(from: number): void }[] = [];
  #lostCount = 0;
  #deliveredCount = 0;
  #sentCount = 0;
  #sentBytes = 0;

  constructor(
    clock: VirtualClock,
    seed: number,
    activeFaults: ActiveFaults,
    ids: readonly ServerId[],
    deviations: readonly Deviation[],
    dispatch: (to: number, deliver: () => void) => void = (_to, deliver) => deliver(),
  ) {
    this.#dispatch = dispatch;
    this.#clock = clock;
    this.#seed = seed;
    this.#activeFaults = activeFaults;
    this.#ids = ids;
    this.meetings = new Handshakes({ clock, activeFaults, ids, endpoints: this.#endpoints });
    for (const deviation of deviations)
      this.#deviations.set(`${deviation.from} ${deviation.to} ${deviation.message}`, deviation);
  }

  get lost(): number {
    return this.#lostCount;
  }

  get delivered(): number {
    return this.#deliveredCount;
  }

  /** The number of messages and bytes that servers have sent to each other. */
  get sent(): { readonly messages: number; readonly bytes: number } {
    return { messages: this.#sentCount, bytes: this.#sentBytes };
  }

  /** Creates the transport for a new incarnation of a server, and disconnects the previous one. */
  transport(server: number): Transport {
    this.disconnect(server);
    const endpoint = this.#createEndpoint(server);
    this.#endpoints[server] = endpoint;
    const { messages$, notices$, forwarded$, clients$ } = endpoint;
    return {
      messages$,
      notices$,
      forwarded$,
      clients$,
      open: (options, done) => {
        endpoint.hands = this.meetings.handsOf(endpoint, options);
        endpoint.isOpen = true;
        this.meetings.dialAll(server);
        done(undefined);
      },
      send: (to, group, message) => {
        if (!endpoint.isOpen || group !== 0) return;
        if (this.intercept === undefined) this.send(server, to, message);
        else this.intercept(server, to, message);
      },
      forward: (to, term) => {
        const serverNumbers = [server, server, this.#ids.indexOf(to)] as const;
        return this.#openConnection(
          endpoint,
          serverNumbers,
          term,
          (endpoint) => endpoint.forwarded$,
        );
      },
      reach: (reach) => endpoint.hands?.reach(reach),
      meet: (to, _address, done) => this.meetings.meet(server, this.#ids.indexOf(to), done),
      close: (done) => {
        endpoint.close();
        done();
      },
    };
  }

  /**
   * Connects a client to server `to`. The client shares the network faults of the server
   * `colocatedWith`. If no server has that number, the client is free of network faults. `onEnded`
   * is called when the connection breaks.
   */
  connect(
    client: number,
    to: number,
    onEnded: () => void,
    colocatedWith?: number,
  ): SimulatedConnection {
    const serverCount = this.#ids.length;
    const end: ConnectionEnd = { isOpen: true, hear: (run) => run() };
    const serverNumbers = [
      client + serverCount,
      colocatedWith ?? client % serverCount,
      to,
    ] as const;
    return this.#openConnection(end, serverNumbers, 0, (endpoint) => endpoint.clients$, onEnded);
  }

  /** Calls `listener` the next time that a matching message is sent, even if it is lost. */
  onceSent(matches: (message: Message) => boolean, listener: (from: number) => void): void {
    this.#sendListeners.push({ matches, listener });
  }

  /** Sends a message from server number `from`, even if that server has crashed in the meantime. */
  send(from: number, to: ServerId, message: Message): void {
    if (this.#endpoints[from]?.hands !== undefined)
      this.#send(from, this.#ids.indexOf(to), message);
  }

  /** Closes the endpoint of a server that was killed. */
  disconnect(server: number): void {
    this.#endpoints[server]?.close();
  }

  #createEndpoint(server: number): Endpoint {
    return new Endpoint((run) => this.#dispatch(server, run));
  }

  /** Connects `dialer` to `server`. The dialer shares the network faults of `colocatedWith`. */
  #openConnection(
    from: ConnectionEnd,
    [dialer, colocatedWith, server]: readonly [dialer: number, beside: number, server: number],
    term: number,
    requestsOf: (endpoint: Endpoint) => Subject<Forwarded>,
    onEnded?: () => void,
  ): SimulatedConnection {
    const isRejected = dialer < this.#ids.length && !this.meetings.accepts(dialer, server);
    const to = (isRejected ? undefined : this.#endpoints[server]) ?? this.#createEndpoint(server);
    const link = dialer * this.#ids.length + server;
    const connectionNumber = (this.#dialCountByLink[link] = (this.#dialCountByLink[link] ?? 0) + 1);
    const requests$ = requestsOf(to);
    const connection = new SimulatedConnection({
      clock: this.#clock,
      activeFaults: this.#activeFaults,
      seed: this.#seed,
      key: [link, connectionNumber],
      from,
      to,
      between: [colocatedWith, server],
      term,
      onEnded,
      onRequest: (request) => {
        const hasListener = requests$.observed;
        if (hasListener) requests$.next(request);
        return hasListener;
      },
    });
    to.connections.push(connection);
    return connection;
  }

  #send(from: number, to: number, message: Message): void {
    if (this.#sendListeners.length > 0) this.#notifySendListener(from, message);
    const link = from * this.#ids.length + to;
    const number = (this.#sentCountByLink[link] = (this.#sentCountByLink[link] ?? 0) + 1);
    const deviation =
      this.#deviations.size > 0 ? this.#deviations.get(`${from} ${to} ${number}`) : undefined;
    const bytes = this.codec.encode(message);
    this.#sentCount++;
    this.#sentBytes += bytes.length;
    const outgoing: OutgoingMessage = {
      from,
      to,
      link,
      number,
      type: message.type,
      bytes,
      isLost: deviation?.drop === true,
      extraMs: deviation?.extraMs ?? 0,
      copies: [],
      tellOnArrival: [],
    };
    this.#activeFaults.touch(outgoing);
    const sentAt = this.#clock.nowMs;
    const { storeId } = this.#endpoints[from]!.hands!;
    this.onSend?.({ from, to, number, message, sentAt });
    if (outgoing.isLost || this.#activeFaults.stops(from, to) || !this.meetings.accepts(from, to)) {
      this.#recordLoss({ from, to, number, message, sentAt });
      return;
    }
    const jitter = draw(this.#seed, purposes.latency, link, number);
    const delayMs = this.messageLatencyMs + (jitter % 16) / 16 + outgoing.extraMs;
    const { tellOnArrival: onArrival, copies } = outgoing;
    const inFlight = { from, to, number, bytes, sentAt, storeId, onArrival };
    this.#deliverIn(delayMs, inFlight);
    for (const { laterMs, arrived } of copies)
      this.#deliverIn(delayMs + laterMs, { ...inFlight, onArrival: [arrived] });
  }

  #notifySendListener(from: number, message: Message): void {
    const index = this.#sendListeners.findIndex((entry) => entry.matches(message));
    if (index >= 0) this.#sendListeners.splice(index, 1)[0]!.listener(from);
  }

  #recordLoss(transit: MessageTransit): void {
    this.#lostCount++;
    this.onLoss?.(transit);
  }

  #deliverIn(delayMs: number, inFlight: InFlightMessage): void {
    this.#clock.schedule(delayMs, () => this.#arrive(inFlight));
  }

  #decode(from: number, bytes: Uint8Array): Message | undefined {
    try {
      return this.codec.decode(bytes, this.#ids[from]!);
    } catch (error) {
      this.onUnreadable?.(from, (error as Error).message);
      return undefined;
    }
  }

  #arrive(inFlight: InFlightMessage): void {
    const { from, to, number, bytes, sentAt, storeId, onArrival } = inFlight;
    const endpoint = this.#endpoints[to];
    const message = this.#decode(from, bytes);
    if (message === undefined) return;
    const isReachable = endpoint?.isOpen && !this.#activeFaults.stops(from, to);
    if (!isReachable || !this.meetings.admits(to, from, storeId)) {
      this.#recordLoss({ from, to, number, message, sentAt });
      return;
    }
    const { isFair } = this.#activeFaults;
    if (!isFair && this.#activeFaults.holds(from, to, () => this.#arrive(inFlight))) return;
    this.#deliveredCount++;
    for (const listener of onArrival) listener();
    this.onDelivery?.({ from, to, number, message, sentAt });
    this.#dispatch(to, () => endpoint.messages$.next(message));
  }
}
