/** The simulated network, with the production codec. A message takes 1 to 2 ms without faults. */

import type { Subject } from '../../actors/observing/rxjsImports.js';
import type { Forwarded, Transport } from '../../actors/transport/transport.js';
import { ByteReader, ByteWriter } from '../../actors/wire/bytes.js';
import { decodeMessage, encodeMessage, mayCarryEntries } from '../../actors/wire/wire.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import { draw, purposes } from '../random.js';
import type { Deviation } from '../schedule.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { ActiveFaults, OutgoingMessage } from './activeFaults.js';
import { type ConnectionEnd, SimulatedConnection } from './connection.js';
import { Endpoint, latencyMs } from './endpoint.js';
import { Handshakes } from './handshakes.js';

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
  readonly sender: Endpoint;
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
  /** Whether servers learn of closed connections and of fragments of messages, as over TCP. */
  hasSignals = false;
  /** Multiplies the whole delay of each message. */
  delayScale = 1;
  /** Called for each message that a server sends, even if it is lost. */
  onSend: ((transit: MessageTransit) => void) | undefined;
  /** Called before each delivery. */
  onDelivery: ((transit: MessageTransit) => void) | undefined;
  /** Called for each lost message. */
  onLoss: ((transit: MessageTransit) => void) | undefined;
  /** @internal Called when a deviation of the schedule meets its message. */
  onDeviation: ((deviation: Deviation) => void) | undefined;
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
    const { messages$, notices$, forwarded$, clients$, pieces$, endings$ } = endpoint;
    return {
      messages$,
      notices$,
      forwarded$,
      clients$,
      pieces$,
      endings$,
      open: (options, done) => {
        endpoint.isOpen = true;
        this.meetings.open(endpoint, options);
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
      reach: (reach) => this.meetings.reach(endpoint, reach),
      meet: (to, _address, done) => this.meetings.meet(endpoint, this.#ids.indexOf(to), done),
      close: (done) => {
        this.#close(endpoint);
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
    if (this.#endpoints[from]?.handshake !== undefined)
      this.#send(from, this.#ids.indexOf(to), message);
  }

  /** Closes the endpoint of a server that was killed. */
  disconnect(server: number): void {
    const endpoint = this.#endpoints[server];
    if (endpoint !== undefined) this.#close(endpoint);
  }

  #close(endpoint: Endpoint): void {
    if (endpoint.isOpen && this.hasSignals)
      for (const to of this.#ids.keys()) this.#signalIn(2 * latencyMs, endpoint, to, 'endings$');
    endpoint.close();
  }

  /** Signals a fragment or a closed connection to server `to`, if `sender` is connected to it. */
  #signalIn(ms: number, sender: Endpoint, to: number, signal: 'pieces$' | 'endings$'): void {
    this.#clock.schedule(ms, () => {
      const receiver = this.#endpoints[to];
      if (!receiver?.isOpen || !receiver.admitted.has(sender)) return;
      if (this.#activeFaults.stops(sender.number, to)) return;
      receiver.hear(() => receiver[signal].next(this.#ids[sender.number]!));
    });
  }

  #createEndpoint(server: number): Endpoint {
    return new Endpoint(server, (run) => this.#dispatch(server, run));
  }

  /** Connects `dialer` to `server`. The dialer shares the network faults of `colocatedWith`. */
  #openConnection(
    from: ConnectionEnd,
    [dialer, colocatedWith, server]: readonly [dialer: number, beside: number, server: number],
    term: number,
    requestsOf: (endpoint: Endpoint) => Subject<Forwarded>,
    onEnded?: () => void,
  ): SimulatedConnection {
    const listener = this.#endpoints[server];
    const needsHandshake = from instanceof Endpoint && from.isOpen && listener?.isOpen === true;
    const isRejected = needsHandshake && !this.meetings.connects(from, listener);
    const to = (isRejected ? undefined : listener) ?? this.#createEndpoint(server);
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
    if (deviation !== undefined) this.onDeviation?.(deviation);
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
    const sender = this.#endpoints[from]!;
    this.onSend?.({ from, to, number, message, sentAt });
    if (outgoing.isLost || this.#activeFaults.stops(from, to)) {
      this.#recordLoss({ from, to, number, message, sentAt });
      return;
    }
    const jitter = draw(this.#seed, purposes.latency, link, number);
    const delayMs = this.messageLatencyMs + (jitter % 16) / 16 + outgoing.extraMs;
    const { tellOnArrival: onArrival, copies } = outgoing;
    const inFlight = { from, to, number, bytes, sentAt, sender, onArrival };
    if (this.hasSignals && mayCarryEntries(bytes))
      this.#signalIn(delayMs / 2, sender, to, 'pieces$');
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
    this.#clock.schedule(delayMs * this.delayScale, () => this.#arrive(inFlight));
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
    const { from, to, number, bytes, sentAt, sender, onArrival } = inFlight;
    const endpoint = this.#endpoints[to];
    const message = this.#decode(from, bytes);
    if (message === undefined) return;
    const isReachable = endpoint?.isOpen && !this.#activeFaults.stops(from, to);
    if (!isReachable || !this.meetings.connects(sender, endpoint)) {
      this.#recordLoss({ from, to, number, message, sentAt });
      return;
    }
    const { isFair } = this.#activeFaults;
    if (!isFair && this.#activeFaults.holds(from, to, () => this.#arrive(inFlight), number)) return;
    this.#deliveredCount++;
    for (const listener of onArrival) listener();
    this.onDelivery?.({ from, to, number, message, sentAt });
    this.#dispatch(to, () => endpoint.messages$.next(message));
  }
}
