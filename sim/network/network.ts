/**
 * The simulated network. Every message is encoded and decoded with the production codec. Without
 * faults, a message takes 1 to 2 ms and may overtake others.
 */
import type { Subject } from '../../actors/observing/subject.js';
import type { Forwarded, Transport } from '../../actors/transport/transport.js';
import { ByteReader, ByteWriter } from '../../actors/wire/bytes.js';
import { decodeMessage, encodeMessage } from '../../actors/wire/wire.js';
import type { ServerId } from '../../machines/entry.js';
import type { Message } from '../../machines/messages.js';
import { draw, purposes } from '../chance.js';
import type { Deviation } from '../schedule.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Passage, Weather } from './activeFaults.js';
import { Connection, type ConnectionEnd } from './connection.js';
import { Endpoint } from './endpoint.js';
import { Meetings } from './meetings.js';

/** Minimum latency, in ms. Up to 1 ms of jitter is added. */
const latencyMs = 1;

/** A delivered or lost message, as reported to listeners. */
export interface Crossing {
  readonly from: number;
  readonly to: number;
  readonly message: Message;
  readonly sentAt: number;
}

/** An encoded message in flight. */
interface Flight {
  readonly from: number;
  readonly to: number;
  readonly bytes: Uint8Array;
  readonly sentAt: number;
  /** The store id of the sender. */
  readonly storeId: string;
  readonly tellOnArrival: readonly (() => void)[];
}

export class Network {
  readonly #clock: VirtualClock;
  readonly #seed: number;
  readonly #weather: Weather;
  readonly #ids: readonly ServerId[];
  readonly meetings: Meetings;
  readonly #endpoints: (Endpoint | undefined)[] = [];
  readonly #sentOnLink: number[] = [];
  readonly #dialed: number[] = [];
  readonly #deviations = new Map<string, Deviation>();
  readonly #writer = new ByteWriter();
  /** Calls `deliver` as soon as the receiving process can handle input. */
  readonly #hearing: (to: number, hear: () => void) => void;
  /** Called before each delivery. */
  onDelivery: ((crossing: Crossing) => void) | undefined;
  /** Called for each lost message. */
  onLoss: ((crossing: Crossing) => void) | undefined;
  /** Called when a message cannot be decoded. */
  onUnreadable: ((from: number, reason: string) => void) | undefined;
  #awaited: { is(message: Message): boolean; tell(from: number): void }[] = [];
  #lost = 0;
  #delivered = 0;
  #sent = 0;
  #sentBytes = 0;

  constructor(
    clock: VirtualClock,
    seed: number,
    weather: Weather,
    ids: readonly ServerId[],
    deviations: readonly Deviation[],
    hearing: (to: number, hear: () => void) => void = (_to, hear) => hear(),
  ) {
    this.#hearing = hearing;
    this.#clock = clock;
    this.#seed = seed;
    this.#weather = weather;
    this.#ids = ids;
    this.meetings = new Meetings({ clock, weather, ids, endpoints: this.#endpoints });
    for (const d of deviations) this.#deviations.set(`${d.from} ${d.to} ${d.message}`, d);
  }

  get lost(): number {
    return this.#lost;
  }

  get delivered(): number {
    return this.#delivered;
  }

  /** The number of messages and bytes that servers have sent to each other. */
  get sent(): { readonly messages: number; readonly bytes: number } {
    return { messages: this.#sent, bytes: this.#sentBytes };
  }

  /** Creates the transport for a new incarnation of a server, and disconnects the previous one. */
  transport(server: number): Transport {
    this.disconnect(server);
    const endpoint = this.#endpoint(server);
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
        if (endpoint.isOpen && group === 0) this.#send(server, this.#ids.indexOf(to), message);
      },
      forward: (to, term) => {
        const ends = [server, server, this.#ids.indexOf(to)] as const;
        return this.#dial(endpoint, ends, term, (at) => at.forwarded$);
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
   * Connects a client to a server. The client shares the network faults of server `beside`, or of
   * none if no server has that number. `onEnded` is called when the connection breaks.
   */
  connect(client: number, to: number, ended: () => void, beside?: number): Connection {
    const count = this.#ids.length;
    const end: ConnectionEnd = { isOpen: true, hear: (run) => run() };
    const ends = [client + count, beside ?? client % count, to] as const;
    return this.#dial(end, ends, 0, (at) => at.clients$, ended);
  }

  /**
   * Calls `listener` once, when a server next sends a matching message, even if that is then lost.
   */
  onceSent(is: (message: Message) => boolean, tell: (from: number) => void): void {
    this.#awaited.push({ is, tell });
  }

  /** Closes the endpoint of a server that was killed. */
  disconnect(server: number): void {
    this.#endpoints[server]?.close();
  }

  #endpoint(server: number): Endpoint {
    return new Endpoint((run) => this.#hearing(server, run));
  }

  /** Opens a connection from `dialer`, which is located at server `beside`, to `server`. */
  #dial(
    from: ConnectionEnd,
    [dialer, beside, server]: readonly [dialer: number, beside: number, server: number],
    term: number,
    requestsOf: (endpoint: Endpoint) => Subject<Forwarded>,
    ended?: () => void,
  ): Connection {
    const isStranger = dialer < this.#ids.length && !this.meetings.accepts(dialer, server);
    const to = (isStranger ? undefined : this.#endpoints[server]) ?? this.#endpoint(server);
    const link = dialer * this.#ids.length + server;
    const count = (this.#dialed[link] = (this.#dialed[link] ?? 0) + 1);
    const requests$ = requestsOf(to);
    const connection = new Connection({
      clock: this.#clock,
      weather: this.#weather,
      seed: this.#seed,
      key: [link, count],
      from,
      to,
      between: [beside, server],
      term,
      ended,
      arrived: (request) => {
        const isTaken = requests$.observed;
        if (isTaken) requests$.next(request);
        return isTaken;
      },
    });
    to.connections.push(connection);
    return connection;
  }

  #send(from: number, to: number, message: Message): void {
    if (this.#awaited.length > 0) this.#notice(from, message);
    const link = from * this.#ids.length + to;
    const number = (this.#sentOnLink[link] = (this.#sentOnLink[link] ?? 0) + 1);
    const deviation =
      this.#deviations.size > 0 ? this.#deviations.get(`${from} ${to} ${number}`) : undefined;
    this.#writer.reset();
    encodeMessage(this.#writer, message);
    const bytes = this.#writer.finish().slice();
    this.#sent++;
    this.#sentBytes += bytes.length;
    const passage: Passage = {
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
    this.#weather.touch(passage);
    const sentAt = this.#clock.nowMs;
    const { storeId } = this.#endpoints[from]!.hands!;
    if (passage.isLost || this.#weather.stops(from, to) || !this.meetings.accepts(from, to)) {
      this.#lose({ from, to, message, sentAt });
      return;
    }
    const jitter = draw(this.#seed, purposes.latency, link, number);
    const ms = latencyMs + (jitter % 16) / 16 + passage.extraMs;
    const { tellOnArrival, copies } = passage;
    const flight = { from, to, bytes, sentAt, storeId, tellOnArrival };
    this.#deliverIn(ms, flight);
    for (const { laterMs, arrived } of copies)
      this.#deliverIn(ms + laterMs, { ...flight, tellOnArrival: [arrived] });
  }

  #notice(from: number, message: Message): void {
    const at = this.#awaited.findIndex((awaited) => awaited.is(message));
    if (at >= 0) this.#awaited.splice(at, 1)[0]!.tell(from);
  }

  #lose(crossing: Crossing): void {
    this.#lost++;
    this.onLoss?.(crossing);
  }

  #deliverIn(ms: number, flight: Flight): void {
    this.#clock.schedule(ms, () => this.#arrive(flight));
  }

  /** Decodes a message, or reports it as unreadable and returns undefined. */
  #decoded(from: number, bytes: Uint8Array): Message | undefined {
    try {
      return decodeMessage(new ByteReader(bytes), this.#ids[from]!);
    } catch (error) {
      this.onUnreadable?.(from, (error as Error).message);
      return undefined;
    }
  }

  #arrive(flight: Flight): void {
    const { from, to, bytes, sentAt, storeId, tellOnArrival } = flight;
    const endpoint = this.#endpoints[to];
    const message = this.#decoded(from, bytes);
    if (message === undefined) return;
    const isHeard = endpoint?.isOpen && !this.#weather.stops(from, to);
    if (!isHeard || !this.meetings.admits(to, from, storeId)) {
      this.#lose({ from, to, message, sentAt });
      return;
    }
    const { isFair } = this.#weather;
    if (!isFair && this.#weather.holds(from, to, () => this.#arrive(flight))) return;
    this.#delivered++;
    for (const tell of tellOnArrival) tell();
    this.onDelivery?.({ from, to, message, sentAt });
    this.#hearing(to, () => endpoint.messages$.next(message));
  }
}
