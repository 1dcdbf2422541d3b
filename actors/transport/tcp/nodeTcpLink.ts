/**
 * The way of messages to one server over TCP: one connection, dialed anew for as long as it takes.
 *
 * While it cannot be had, messages are dropped, as Raft allows: what a server has to say now
 * matters more than what it had to say then. While one is being dialed they wait for it, which
 * spares an election its first lost request.
 */
import type { ServerId } from '../../../machines/entry.js';
import type { Message } from '../../../machines/messages.js';
import { encodeMessage, largePayloadOf } from '../../wire/wire.js';
import type { Address } from '../address.js';
import { refusesUs } from '../refusals.js';
import type { Connection } from './nodeTcpConnection.js';
import type { TcpStation } from './nodeTcpContext.js';
import { introduce } from './nodeTcpHandshake.js';

/** Messages further apart than this part of the time of silence are no row. */
const rowGap = 0.2;

/** Where a server may be: the next one is tried when it is not there. */
export type Places = readonly [Address, ...Address[]];

/** Sends to one server, and keeps trying to reach it, until it is closed. */
export class TcpLink {
  readonly #station: TcpStation;
  readonly #to: ServerId;
  #places: Places;
  /** Which of them is dialed. */
  #place = 0;
  /** Dialing, or up; undefined while waiting for the next attempt. */
  #connection: Connection | undefined;
  #isUp = false;
  /** Whether the server has been heard from since this connection is up: it works both ways. */
  #isProven = false;
  #retry: NodeJS.Timeout | undefined;
  #backOffMs: number;
  /** Since when messages have gone out and none has come back, ms; and when the latest one went. */
  #unheardSinceMs: number | undefined;
  #sentMs = 0;

  constructor(station: TcpStation, to: ServerId, places: Places) {
    this.#station = station;
    this.#to = to;
    this.#places = places;
    this.#backOffMs = station.limits.reconnectMinMs;
    this.#dial();
  }

  /** Where it is dialed. */
  get address(): Address {
    return this.#places[this.#place]!;
  }

  /** Sends at the end of this turn, or drops. */
  send(message: Message): void {
    const connection = this.#connection;
    if (connection === undefined || this.#isStale(connection)) return;
    const { queueBytesMax, messageBytesMax } = this.#station.limits;
    const isOvertaking = isUrgent(message, connection.waitingStandsOn);
    const bytesAhead = isOvertaking ? connection.urgentBytes : connection.unsentBytes;
    if (bytesAhead > queueBytesMax)
      return this.#complain(`more than ${queueBytesMax} bytes wait for it; messages are dropped`);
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

  /** The server has been heard from: it lives. */
  heard(): void {
    this.#unheardSinceMs = undefined;
    if (!this.#isUp || this.#isProven) return;
    this.#isProven = true;
    this.#station.refusals.forget(this.#to);
  }

  /**
   * Where it is from now on. If the first place is another one, it is dialed anew, and what was
   * written for it and has not left is dropped.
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

  /** The server has just dialed us: it is worth trying now. */
  hurry(): void {
    if (this.#retry === undefined) return;
    clearTimeout(this.#retry);
    this.#dial();
  }

  /** Ends its connection, and dials no more. */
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
        frame: () => connection.close('it sent a frame on a connection that is ours to send on'),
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
    // What it refuses us for, it may be refused for here: that is one line, and not two.
    const isRefusal = reason.startsWith(refusesUs);
    this.#complain(isRefusal ? reason : `${what} ${host}:${port}: ${reason}; trying again`);
    const { reconnectMinMs, reconnectMaxMs } = this.#station.limits;
    // Drawn at random, or servers that lost each other at one moment would meet again and again.
    const waitMs = reconnectMinMs + Math.random() * (this.#backOffMs - reconnectMinMs);
    this.#backOffMs = Math.min(reconnectMaxMs, this.#backOffMs * 2);
    this.#retry = setTimeout(() => this.#dial(), waitMs);
  }

  /**
   * Whether nothing has come back for so long that the connection must be given up. A cut cable or
   * a machine without power breaks no connection: TCP would go on repeating itself for minutes
   * after the server is back.
   */
  #isStale(connection: Connection): boolean {
    if (!this.#isUp) return false;
    const { silenceMs } = this.#station.limits;
    const nowMs = performance.now();
    // Not every message is answered (a vote that stickiness ignores): only a row of them tells.
    const isRow = nowMs - this.#sentMs < silenceMs * rowGap;
    if (!isRow || this.#unheardSinceMs === undefined) this.#unheardSinceMs = nowMs;
    this.#sentMs = nowMs;
    if (nowMs - this.#unheardSinceMs < silenceMs) return false;
    connection.close(`nothing was heard from it for ${silenceMs} ms`);
    return true;
  }

  #complain(reason: string): void {
    this.#station.refusals.add(this.#to, reason);
  }
}

function isSame(one: Address, other: Address): boolean {
  return one.host === other.host && one.port === other.port;
}

/** After which entry of the log a message has to arrive to be of use. */
function standsOn(message: Message): number {
  if (message.type === 'AppendEntriesRequest') return message.prevLogIndex;
  return message.type === 'InstallSnapshotRequest' ? message.base.index : 0;
}

/**
 * Whether a message may overtake those that carry entries and pieces of snapshots. A heartbeat may
 * not that stands on entries which still wait: it would be refused, and they sent twice.
 */
function isUrgent(message: Message, waitingStandsOn: number): boolean {
  if (message.type === 'InstallSnapshotRequest') return false;
  if (message.type !== 'AppendEntriesRequest') return true;
  return message.entries.length === 0 && message.prevLogIndex <= waitingStandsOn;
}
