/**
 * Outgoing links for Raft messages: one connection to each peer, redialed with backoff.
 *
 * While a link is down, messages are dropped, which Raft tolerates; fresh messages matter more than
 * stale ones. While it is being dialed, messages are buffered, so an election does not lose its
 * first request.
 */

import type { ServerId } from '../../../machines/state/entry.js';
import type { Message } from '../../../machines/state/messages.js';
import { backoffMs } from '../../time/retry.js';
import { encodeMessage, largePayloadOf } from '../../wire/wire.js';
import { type Address, invalidAddressMessage, parseAddress } from '../address.js';
import type { TcpConnection } from './nodeTcpConnection.js';
import type { TcpContext } from './nodeTcpContext.js';
import { runDialerHandshake } from './nodeTcpHandshake.js';

/** A pause in sending of this fraction of `silenceMs` restarts the timeout for a peer's reply. */
const sendPauseFraction = 0.2;

/** The candidate addresses of a server. After a failed dial, the next one is tried. */
export type CandidateAddresses = readonly [Address, ...Address[]];

/** Sends messages to one server, and keeps reconnecting until it is closed. */
export class TcpLink {
  readonly #context: TcpContext;
  readonly #peerId: ServerId;
  #addresses: CandidateAddresses;
  #addressIndex = 0;
  /** The connection, whether dialing or established. Undefined during backoff. */
  #connection: TcpConnection | undefined;
  #isEstablished = false;
  /** Whether a message from the server has arrived since this connection was established. */
  #hasReceivedMessage = false;
  #retryTimer: NodeJS.Timeout | undefined;
  #retryCount = 0;
  /** When this link began to send without receiving anything from the server, in ms. */
  #silentSinceMs: number | undefined;
  #lastSendMs = 0;
  /** When a handshake or a response last showed that the server receives from this link, in ms. */
  #confirmedMs = 0;

  constructor(context: TcpContext, peerId: ServerId, addresses: CandidateAddresses) {
    this.#context = context;
    this.#peerId = peerId;
    this.#addresses = addresses;
    this.#dial();
  }

  get address(): Address {
    return this.#addresses[this.#addressIndex]!;
  }

  /** Sends a message at the end of this tick, or drops it if the link is down or full. */
  send(message: Message): void {
    const connection = this.#connection;
    if (connection === undefined || this.#closeIfSilent(connection)) return;
    const { queueBytesMax, messageBytesMax } = this.#context.limits;
    const skipsQueue = isUrgent(message, connection.oldestQueuedTag);
    const bytesAhead = skipsQueue ? connection.bytesAheadOfUrgentFrame : connection.unsentBytes;
    if (bytesAhead > queueBytesMax)
      return this.#reportError(
        `more than ${queueBytesMax} bytes are queued for it; messages are dropped`,
      );
    const writer = skipsQueue
      ? connection.beginUrgentFrame()
      : connection.beginFrame(prerequisiteIndex(message));
    const payload = largePayloadOf(message);
    encodeMessage(writer, message, payload === undefined);
    const isSent = payload === undefined ? connection.endFrame() : connection.endLongFrame(payload);
    if (!isSent)
      this.#reportError(
        `a message of more than ${messageBytesMax} bytes was dropped; raise messageBytesMax`,
      );
  }

  markAlive({ type }: Message): void {
    // The time of the last send is close enough, and saves reading the clock for each response.
    if (type.endsWith('Response'))
      this.#confirmedMs = Math.max(this.#confirmedMs, this.#lastSendMs);
    this.#silentSinceMs = undefined;
    if (!this.#isEstablished || this.#hasReceivedMessage) return;
    this.#hasReceivedMessage = true;
    this.#context.errorReporter.forget(this.#peerId);
  }

  /**
   * Updates the server's addresses. If the preferred address changed or the current one was
   * removed, redials and drops any unsent data.
   */
  setAddresses(addresses: CandidateAddresses): void {
    const addressIndex = addresses.findIndex((candidate) => isSameAddress(candidate, this.address));
    const isPreferredUnchanged = isSameAddress(addresses[0], this.#addresses[0]);
    this.#addresses = addresses;
    this.#addressIndex = isPreferredUnchanged ? Math.max(0, addressIndex) : 0;
    if (isPreferredUnchanged && addressIndex >= 0) return;
    this.#retryCount = 0;
    this.close();
    this.#dial();
  }

  /** Redials without the backoff, because the peer has just connected to this server. */
  redialNow(): void {
    if (this.#retryTimer === undefined) return;
    clearTimeout(this.#retryTimer);
    this.#dial();
  }

  /**
   * Called when the peer has redialed, perhaps because it receives nothing on this connection. The
   * peer's own messages would hide that from `#closeIfSilent`. Redials if the connection is in use,
   * or if the end of the peer's previous connection never arrived (`isEndLost`).
   *
   * A connection that is known to have worked within `silenceMs` stays. Otherwise two servers would
   * make each other redial forever, and a follower would take its leader's redial for a crash.
   */
  redialIfSuspect(isEndLost: boolean): void {
    const cutoffMs = performance.now() - this.#context.limits.silenceMs;
    if (!this.#isEstablished || this.#confirmedMs > cutoffMs) return;
    if (!isEndLost && this.#lastSendMs <= cutoffMs) return;
    this.close();
    this.#dial();
  }

  close(): void {
    clearTimeout(this.#retryTimer);
    this.#retryTimer = undefined;
    const connection = this.#connection;
    this.#connection = undefined;
    this.#isEstablished = false;
    this.#hasReceivedMessage = false;
    connection?.close('closed');
  }

  #dial(): void {
    this.#retryTimer = undefined;
    this.#silentSinceMs = undefined;
    const { handshake, limits } = this.#context;
    const outgoing = this.#context.dial(this.address, this.#peerId);
    const { connection } = outgoing;
    this.#connection = connection;
    const dialer = handshake.dialerHandshake('raft', this.#peerId);
    runDialerHandshake(outgoing, dialer, limits.handshakeMs, (rejection, isRefused) => {
      if (rejection !== undefined) return this.#onConnectionLost(connection, rejection, isRefused);
      this.#isEstablished = true;
      this.#confirmedMs = performance.now();
      this.#retryCount = 0;
      connection.handler = {
        onMessage: () => connection.close('it sent a frame on a send-only connection'),
        onEnd: (reason) => this.#onConnectionLost(connection, reason),
      };
    });
  }

  #onConnectionLost(connection: TcpConnection, reason: string, isRefused = false): void {
    if (connection !== this.#connection) return;
    const { host, port } = this.address;
    if (!this.#isEstablished)
      this.#addressIndex = (this.#addressIndex + 1) % this.#addresses.length;
    const problem = this.#isEstablished ? 'lost the connection to' : 'cannot connect to';
    this.#connection = undefined;
    this.#isEstablished = false;
    this.#hasReceivedMessage = false;
    const { reconnectMinMs, reconnectMaxMs } = this.#context.limits;
    const ceilingMs = backoffMs(
      { firstMs: reconnectMinMs, maxMs: reconnectMaxMs },
      this.#retryCount++,
    );
    // Jitter keeps servers that disconnected at the same time from redialing in lockstep.
    const waitMs = reconnectMinMs + Math.random() * (ceilingMs - reconnectMinMs);
    this.#retryTimer = setTimeout(() => this.#dial(), waitMs);
    // The notice comes last, because its listener may close the link.
    // Report the peer's rejection unchanged. If this server has already reported the same reason,
    // the error reporter then recognizes the duplicate.
    this.#reportError(isRefused ? reason : `${problem} ${host}:${port}: ${reason}; trying again`);
  }

  /**
   * Closes the connection and returns true if this link has kept sending for `silenceMs` without
   * any message from the server. A cut cable or a power failure closes no socket, and TCP's
   * retransmission backoff would last for minutes after the server is back.
   */
  #closeIfSilent(connection: TcpConnection): boolean {
    if (!this.#isEstablished) return false;
    const { silenceMs } = this.#context.limits;
    const nowMs = performance.now();
    // Silence counts only while messages are sent continuously, because some messages get no reply
    // (an ignored vote request, for example).
    const isContinuous = nowMs - this.#lastSendMs < silenceMs * sendPauseFraction;
    if (!isContinuous || this.#silentSinceMs === undefined) this.#silentSinceMs = nowMs;
    this.#lastSendMs = nowMs;
    if (nowMs - this.#silentSinceMs < silenceMs) return false;
    connection.close(`no message received for ${silenceMs} ms`);
    return true;
  }

  #reportError(reason: string): void {
    this.#context.errorReporter.add(this.#peerId, reason);
  }
}

function isSameAddress(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}

/** Returns the log index that the receiver must have reached for `message` to be useful. */
function prerequisiteIndex(message: Message): number {
  if (message.type === 'AppendEntriesRequest') return message.prevLogIndex;
  return message.type === 'InstallSnapshotRequest' ? message.base.index : 0;
}

/**
 * Whether a message may overtake queued entries and snapshot chunks. A heartbeat must not overtake
 * entries that it depends on: the follower would reject the heartbeat, and the leader would resend
 * the entries.
 */
function isUrgent(message: Message, oldestQueuedIndex: number): boolean {
  if (message.type === 'InstallSnapshotRequest') return false;
  if (message.type !== 'AppendEntriesRequest') return true;
  return message.entries.length === 0 && message.prevLogIndex <= oldestQueuedIndex;
}

/** Returns an error message if the address must not be dialed. */
export type AddressValidator = (addressLabel: string, address: Address) => string | undefined;

/** The links of one transport, by server id. Kept in sync with the membership. */
export class TcpLinks {
  readonly #context: TcpContext;
  readonly #ownId: ServerId;
  readonly #validateAddress: AddressValidator;
  readonly #links = new Map<ServerId, TcpLink>();
  #isClosed = false;

  constructor(context: TcpContext, ownId: ServerId, validateAddress: AddressValidator) {
    this.#context = context;
    this.#ownId = ownId;
    this.#validateAddress = validateAddress;
  }

  get(id: ServerId): TcpLink | undefined {
    return this.#links.get(id);
  }

  /** Disconnects removed servers, and dials new members and changed addresses. */
  reconcile(): void {
    const { knownServers } = this.#context.handshake;
    for (const id of new Set([...this.#links.keys(), ...this.#context.connectedPeers()])) {
      if (knownServers.isAllowed(id)) continue;
      this.#links.get(id)?.close();
      this.#links.delete(id);
      this.#context.disconnect(id);
    }
    for (const id of knownServers.servers) this.#ensureLink(id);
  }

  /** Called when `id` connects. Updates the address of the link to `id`, and redials it at once. */
  onIncomingConnection(id: ServerId): TcpLink | undefined {
    this.#ensureLink(id);
    const link = this.#links.get(id);
    link?.redialNow();
    return link;
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  #ensureLink(id: ServerId): void {
    if (id === this.#ownId) return;
    const addresses = this.#context.handshake.knownServers.addressesOf(id);
    const [preferred, ...fallbacks] = addresses.flatMap(
      (text) => this.#parseDialable(id, text) ?? [],
    );
    // A listener may have closed the transport at the notice of an invalid address.
    if (preferred === undefined || this.#isClosed) return;
    const link = this.#links.get(id);
    if (link === undefined)
      this.#links.set(id, new TcpLink(this.#context, id, [preferred, ...fallbacks]));
    else link.setAddresses([preferred, ...fallbacks]);
  }

  /** Parses and validates an address. Reports an invalid one, and returns undefined for it. */
  #parseDialable(id: ServerId, text: string): Address | undefined {
    const addressLabel = `of server ${id}`;
    const address = parseAddress(text);
    const error =
      address === undefined
        ? invalidAddressMessage(addressLabel, text)
        : this.#validateAddress(addressLabel, address);
    if (error === undefined) return address;
    this.#context.errorReporter.add(id, error);
    return undefined;
  }
}
