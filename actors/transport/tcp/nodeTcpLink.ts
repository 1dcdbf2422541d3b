/**
 * Outgoing links for Raft messages: one connection to each peer, redialed with backoff.
 *
 * While a link is down, messages are dropped, which Raft tolerates; fresh messages matter more than
 * stale ones. While it is being dialed, messages are buffered, so an election does not lose its
 * first request.
 */
import type { ServerId } from '../../../machines/entry.js';
import type { Message } from '../../../machines/messages.js';
import { encodeMessage, largePayloadOf } from '../../wire/wire.js';
import type { Address } from '../address.js';
import { refusesUs } from '../refusals.js';
import type { Connection } from './nodeTcpConnection.js';
import type { TcpStation } from './nodeTcpContext.js';
import { introduce } from './nodeTcpHandshake.js';

/** A gap between sends longer than this fraction of `silenceMs` restarts the silence timeout. */
const rowGap = 0.2;

/** The candidate addresses of a server. After a failed dial, the next one is tried. */
export type Places = readonly [Address, ...Address[]];

/** Sends messages to one server, and keeps reconnecting until it is closed. */
export class TcpLink {
  readonly #station: TcpStation;
  readonly #to: ServerId;
  #places: Places;
  /** Index of the address being dialed. */
  #place = 0;
  /** The connection, whether dialing or established. Undefined during backoff. */
  #connection: Connection | undefined;
  #isUp = false;
  /** Whether a message from the server has arrived since this connection was established. */
  #isProven = false;
  #retry: NodeJS.Timeout | undefined;
  #backOffMs: number;
  /** Start of the current run of sends without a message from the server, in ms. */
  #unheardSinceMs: number | undefined;
  #sentMs = 0;

  constructor(station: TcpStation, to: ServerId, places: Places) {
    this.#station = station;
    this.#to = to;
    this.#places = places;
    this.#backOffMs = station.limits.reconnectMinMs;
    this.#dial();
  }

  /** The address currently in use. */
  get address(): Address {
    return this.#places[this.#place]!;
  }

  /** Sends a message at the end of this tick, or drops it. */
  send(message: Message): void {
    const connection = this.#connection;
    if (connection === undefined || this.#isStale(connection)) return;
    const { queueBytesMax, messageBytesMax } = this.#station.limits;
    const isOvertaking = isUrgent(message, connection.waitingStandsOn);
    const bytesAhead = isOvertaking ? connection.urgentBytes : connection.unsentBytes;
    if (bytesAhead > queueBytesMax)
      return this.#complain(
        `more than ${queueBytesMax} bytes are queued for it; messages are dropped`,
      );
    const writer = isOvertaking
      ? connection.beginUrgentFrame()
      : connection.beginFrame(standsOn(message));
    const long = largePayloadOf(message);
    encodeMessage(writer, message, long === undefined);
    const isSent = long === undefined ? connection.endFrame() : connection.endLongFrame(long);
    if (!isSent)
      this.#complain(
        `a message of more than ${messageBytesMax} bytes was dropped; raise messageBytesMax`,
      );
  }

  /** Records that a message from the server arrived. */
  heard(): void {
    this.#unheardSinceMs = undefined;
    if (!this.#isUp || this.#isProven) return;
    this.#isProven = true;
    this.#station.refusals.forget(this.#to);
  }

  /**
   * Updates the addresses. Redials, dropping unsent data, if the preferred address has changed or
   * the current one was removed.
   */
  moveTo(places: Places): void {
    const place = places.findIndex((one) => isSame(one, this.address));
    const isFirstSame = isSame(places[0], this.#places[0]);
    this.#places = places;
    this.#place = isFirstSame ? Math.max(0, place) : 0;
    if (isFirstSame && place >= 0) return;
    this.#backOffMs = this.#station.limits.reconnectMinMs;
    this.close();
    this.#dial();
  }

  /** Skips the remaining backoff, because the server has just connected to this one. */
  hurry(): void {
    if (this.#retry === undefined) return;
    clearTimeout(this.#retry);
    this.#dial();
  }

  /** Closes the connection and stops redialing. */
  close(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    const connection = this.#connection;
    this.#connection = undefined;
    this.#isUp = false;
    this.#isProven = false;
    connection?.close('closed');
  }

  #dial(): void {
    this.#retry = undefined;
    this.#unheardSinceMs = undefined;
    const { handshake, limits } = this.#station;
    const dialed = this.#station.dial(this.address, this.#to);
    const { connection } = dialed;
    this.#connection = connection;
    const introduction = handshake.introduction('raft', this.#to);
    introduce(dialed, introduction, limits.handshakeMs, (objection) => {
      if (objection !== undefined) return this.#lost(connection, objection);
      this.#isUp = true;
      this.#backOffMs = this.#station.limits.reconnectMinMs;
      connection.user = {
        frame: () => connection.close('it sent a frame on a send-only connection'),
        ended: (reason) => this.#lost(connection, reason),
      };
    });
  }

  #lost(connection: Connection, reason: string): void {
    if (connection !== this.#connection) return;
    const { host, port } = this.address;
    if (!this.#isUp) this.#place = (this.#place + 1) % this.#places.length;
    const what = this.#isUp ? 'lost the connection to' : 'cannot connect to';
    this.#connection = undefined;
    this.#isUp = false;
    this.#isProven = false;
    // Report a rejection verbatim, so that it is deduplicated against the same local reason.
    const isRefusal = reason.startsWith(refusesUs);
    this.#complain(isRefusal ? reason : `${what} ${host}:${port}: ${reason}; trying again`);
    const { reconnectMinMs, reconnectMaxMs } = this.#station.limits;
    // Jitter keeps servers that disconnected at the same time from redialing in lockstep.
    const waitMs = reconnectMinMs + Math.random() * (this.#backOffMs - reconnectMinMs);
    this.#backOffMs = Math.min(reconnectMaxMs, this.#backOffMs * 2);
    this.#retry = setTimeout(() => this.#dial(), waitMs);
  }

  /**
   * Closes the connection and returns true if sends have gone without any message from the server
   * for `silenceMs`. A cut cable or a power failure closes no socket, and TCP's retransmission
   * backoff would last for minutes after the server is back.
   */
  #isStale(connection: Connection): boolean {
    if (!this.#isUp) return false;
    const { silenceMs } = this.#station.limits;
    const nowMs = performance.now();
    // Some messages get no response, such as ignored vote requests, so only a run of them counts.
    const isRow = nowMs - this.#sentMs < silenceMs * rowGap;
    if (!isRow || this.#unheardSinceMs === undefined) this.#unheardSinceMs = nowMs;
    this.#sentMs = nowMs;
    if (nowMs - this.#unheardSinceMs < silenceMs) return false;
    connection.close(`no message received for ${silenceMs} ms`);
    return true;
  }

  #complain(reason: string): void {
    this.#station.refusals.add(this.#to, reason);
  }
}

function isSame(one: Address, other: Address): boolean {
  return one.host === other.host && one.port === other.port;
}

/** Returns the log index that the receiver must have reached for `message` to be useful. */
function standsOn(message: Message): number {
  if (message.type === 'AppendEntriesRequest') return message.prevLogIndex;
  return message.type === 'InstallSnapshotRequest' ? message.base.index : 0;
}

/**
 * Whether a message may overtake queued entries and snapshot chunks. A heartbeat must not overtake
 * entries that it depends on: it would be rejected, and the entries resent.
 */
function isUrgent(message: Message, waitingStandsOn: number): boolean {
  if (message.type === 'InstallSnapshotRequest') return false;
  if (message.type !== 'AppendEntriesRequest') return true;
  return message.entries.length === 0 && message.prevLogIndex <= waitingStandsOn;
}
