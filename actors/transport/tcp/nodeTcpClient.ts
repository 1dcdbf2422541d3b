/**
 * The native client's connection to a cluster. It connects to any one server, which forwards
 * requests to the leader, and fails over to another server if the connection is lost.
 *
 * With `prefersLeader`, a client that sends commands moves to the leader. It connects there first,
 * and moves only while no request is pending, so nothing is reordered or lost.
 *
 * Each request is sent at most once. Requests pending on a lost connection get *unknown*; retries
 * are left to the session layer above.
 */

import type { TLSSocket } from 'node:tls';
import { decodeReport, type MembersReport } from '../../membersFormat.js';
import { backoffMs } from '../../time/retry.js';
import { messageBytesMaxDefault } from '../../wire/frame.js';
import { type Address, invalidAddressMessage, parseAddress } from '../address.js';
import { ClientHandshake, type LastingFailure } from '../handshake.js';
import { handshakeMsDefault } from '../handshakeFormat.js';
import { PeerErrorReporter } from '../peerErrorReporter.js';
import { type ResponseCallback, suggestsFailover, transportResponses } from '../pendingRequests.js';
import { formatAddress, ServerAddresses } from '../serverAddresses.js';
import type { ForwardAnswer, ForwardRequest, TransportNotice } from '../transport.js';
import { watchLimits } from '../watches.js';
import { dial } from './nodeTcpDial.js';
import {
  isTooManyWatches,
  respondAsync,
  type StreamLimits,
  TcpForwardStream,
  tooManyWatches,
} from './nodeTcpForwardStream.js';
import { watchesMaxDefault } from './nodeTcpOptions.js';
import { validatePlainText, validateToken } from './nodeTcpSecurity.js';
import { TlsCredentials, type TlsSource } from './nodeTls.js';

/** Options of the native client. Sizes are in bytes, times in ms. */
export interface TcpClientOptions {
  /** Seed addresses of some servers, as `host:port`. The client starts with a random one. */
  readonly servers: readonly string[];
  /** The id of the cluster. */
  readonly cluster: string;
  /** TLS settings: the servers' CA, and a client certificate unless `token` is used. */
  readonly tls?: TlsSource;
  /** The secret that the servers are configured with as `clientToken`. */
  readonly token?: string;
  /** Allows unencrypted connections to other machines when `tls` is not set. */
  readonly plainTextBeyondLoopback?: boolean;
  /** Timeout for connecting and completing the handshake. Default: 5,000. */
  readonly handshakeMs?: number;
  /** Minimum delay before dialing the next server after a failure. Default: 20. */
  readonly reconnectMinMs?: number;
  /** Upper limit for the reconnect delay, which grows with repeated failures. Default: 500. */
  readonly reconnectMaxMs?: number;
  /**
   * Minimum interval between server switches. The client switches when a server responds with
   * `notDone`, or with `unknown` in a session, for example because it knows no leader.
   * Default: 1,000.
   */
  readonly stayMs?: number;
  /**
   * Timeout after which the client disconnects from a server that has responded to none of its
   * pending requests. Default: 10,000.
   */
  readonly silenceMs?: number;
  /** Limit on unsent bytes. Beyond it, requests fail with `notDone`. Default: 16 MiB. */
  readonly queueBytesMax?: number;
  /** Maximum size of a request or response. It must equal the servers' setting. Default: 16 MiB. */
  readonly messageBytesMax?: number;
  /** Limit on pending requests. Further requests fail with `notDone`. Default: 4,096. */
  readonly requestsMax?: number;
  /** Separate limit on pending watches. Further watches fail with `notDone`. Default: 4,096. */
  readonly watchesMax?: number;
  /**
   * How long servers keep an idle watch open (their `watches.holdMs` setting). This time is added
   * to `silenceMs` while only watches are pending. Default: 25,000.
   */
  readonly watchHoldMs?: number;
}

/** Handshake timeout for an advertised address that may be unreachable from here, in ms. */
const unverifiedAddressTimeoutMs = 1_000;

/** A retry avoids a server that has owed a response for this long, in ms. */
const suspicionMs = 1_500;

/** How often a client that sends commands asks which server leads, in ms. */
const leaderCheckMs = 10_000;

const membersRequest: ForwardRequest = {
  kind: 'members',
  sessionId: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  bytes: new Uint8Array(0),
};

export class TcpClient {
  /** Called after the notice of a connection whose credentials or cluster name do not fit. */
  onLastingFailure: (peer: string, failure: LastingFailure) => void = () => {};
  /** Called with connection errors, once for each distinct reason. */
  onNotice: (notice: TransportNotice) => void = () => {};
  /** Whether the client moves to the leader, which saves its commands a hop. */
  prefersLeader = false;
  readonly #errorReporter = new PeerErrorReporter((peer, reason) =>
    this.onNotice({ type: 'refused', peer, reason }),
  );
  readonly #addresses: ServerAddresses;
  readonly #options: TcpClientOptions;
  readonly #credentials: TlsCredentials | undefined;
  readonly #createHandshake: () => ClientHandshake;
  readonly #limits: StreamLimits;
  readonly #unverifiedAddressLimits: StreamLimits;
  readonly #reconnectDelayMs: { readonly min: number; readonly max: number };
  readonly #silenceMs: number;
  readonly #watchHoldMs: number;
  #queuedRequests: [ForwardRequest, ResponseCallback][] = [];
  #queuedBytes = 0;
  #queuedWatchCount = 0;
  #stream: TcpForwardStream | undefined;
  #address: Address | undefined;
  /** The stream that has given the latest response. */
  #responsiveStream: TcpForwardStream | undefined;
  /** A connection to the leader that waits to replace `#stream`. It counts as draining. */
  #leader: readonly [TcpForwardStream, Address] | undefined;
  #leaderCheckDueMs = 0;
  /**
   * Streams that still have pending requests, although the client has switched to another server.
   * Each stream maps to a timer that closes the stream if the responses take too long.
   */
  readonly #drainingStreams = new Map<TcpForwardStream, NodeJS.Timeout>();
  /** The time of the first request, other than a watch, since each stream's latest response. */
  readonly #silentSinceMs = new WeakMap<TcpForwardStream, number>();
  /** The streams that the client has left for their silence, and that are still silent. */
  readonly #suspectedStreams = new Set<TcpForwardStream>();
  /** The number of pending commands of sessions on each stream. */
  readonly #commandCounts = new WeakMap<TcpForwardStream, number>();
  readonly #switchIntervalMs: number;
  #lastSwitchMs = Number.NEGATIVE_INFINITY;
  #retryCount = 0;
  #retryTimer: NodeJS.Timeout | undefined;
  #silenceTimer: NodeJS.Timeout | undefined;
  #lastResponseMs = 0;
  #isClosed = false;
  #membersTimer: NodeJS.Timeout | undefined;
  #socketCount = 0;
  #closeCallbacks: (() => void)[] = [];

  constructor(options: TcpClientOptions) {
    this.#options = options;
    this.#addresses = new ServerAddresses(parseSeedAddresses(options), Math.random());
    const { tls, cluster, token = '' } = options;
    const onTlsError = (reason: string) => this.#errorReporter.add('tls', reason);
    this.#credentials = tls === undefined ? undefined : new TlsCredentials(tls, onTlsError);
    this.#createHandshake = () => new ClientHandshake(cluster, token);
    this.#limits = {
      handshakeMs: options.handshakeMs ?? handshakeMsDefault,
      queueBytesMax: options.queueBytesMax ?? 16 * 1024 * 1024,
      messageBytesMax: options.messageBytesMax ?? messageBytesMaxDefault,
      requestsMax: options.requestsMax ?? 4_096,
      watchesMax: options.watchesMax ?? watchesMaxDefault,
    };
    const handshakeMs = Math.min(unverifiedAddressTimeoutMs, this.#limits.handshakeMs);
    this.#unverifiedAddressLimits = { ...this.#limits, handshakeMs };
    const { reconnectMinMs: min = 20, reconnectMaxMs: max = 500 } = options;
    this.#reconnectDelayMs = { min, max };
    this.#switchIntervalMs = options.stayMs ?? 1_000;
    this.#silenceMs = options.silenceMs ?? 10_000;
    this.#watchHoldMs = options.watchHoldMs ?? watchLimits.holdMs;
  }

  request(request: ForwardRequest, done: ResponseCallback): void {
    if (this.#isClosed) return respondAsync(done, transportResponses.notConnected);
    if (this.prefersLeader && request.kind === 'command') this.#seekLeader();
    if (this.#stream !== undefined) return this.#send(this.#stream, request, done);
    const { requestsMax, watchesMax, queueBytesMax } = this.#limits;
    const isWatch = request.kind === 'watch';
    const nonWatchCount = this.#queuedRequests.length - this.#queuedWatchCount;
    if (isWatch && this.#queuedWatchCount >= watchesMax)
      return respondAsync(done, tooManyWatches(this.#limits));
    if ((!isWatch && nonWatchCount >= requestsMax) || this.#queuedBytes > queueBytesMax)
      return respondAsync(done, transportResponses.overloaded);
    this.#queuedRequests.push([request, done]);
    this.#queuedBytes += request.bytes.length;
    if (isWatch) this.#queuedWatchCount++;
    if (this.#retryTimer === undefined) this.#dial();
  }

  /**
   * Switches away from a silent server, since `silenceMs` exceeds the timeout of a typical call.
   * The server may only be slow, so its connection stays open until another one has done better.
   */
  beforeRetry(): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    if (performance.now() < (this.#silentSinceMs.get(stream) ?? Infinity) + suspicionMs) return;
    this.#switchServer(stream);
    if (stream !== this.#stream) this.#suspectedStreams.add(stream);
  }

  close(done: () => void = () => {}): void {
    this.#isClosed = true;
    clearTimeout(this.#retryTimer);
    clearTimeout(this.#silenceTimer);
    clearTimeout(this.#membersTimer);
    for (const drainingStream of this.#drainingStreams.keys()) drainingStream.close();
    this.#stream?.close();
    for (const [, callback] of this.#takeQueued())
      respondAsync(callback, transportResponses.notConnected);
    if (this.#socketCount === 0) queueMicrotask(done);
    else this.#closeCallbacks.push(done);
  }

  #dial(): void {
    this.#retryTimer = undefined;
    const address = this.#addresses.nextAddress();
    this.#use(this.#open(address), address);
  }

  #open(address: Address): TcpForwardStream {
    const outgoing = dial(address, this.#credentials, this.#limits.messageBytesMax);
    this.#socketCount++;
    outgoing.socket.once('close', () => this.#onSocketClosed());
    const limits = this.#addresses.isUnverified(address)
      ? this.#unverifiedAddressLimits
      : this.#limits;
    const handshake = this.#createHandshake();
    const stream: TcpForwardStream = new TcpForwardStream(outgoing, handshake, limits, 0, {
      onResponse: () => this.#onResponse(stream, address),
      onEnd: (reason) => {
        this.#onStreamEnded(stream, address, reason);
        if (handshake.lastingFailure !== undefined || hasCertificateError(outgoing.socket))
          this.onLastingFailure(formatAddress(address), handshake.lastingFailure ?? {});
      },
    });
    return stream;
  }

  #use(stream: TcpForwardStream, address: Address): void {
    [this.#stream, this.#address, this.#leader] = [stream, address, undefined];
    for (const [request, done] of this.#takeQueued()) this.#send(stream, request, done);
    this.#watchMembers(stream, address, 0);
  }

  #seekLeader(): void {
    const [stream, leader] = [this.#stream, this.#leader];
    if (stream === undefined) return;
    if (leader?.[0].isEnded === false && stream.pendingCount === 0) {
      clearTimeout(this.#drainingStreams.get(leader[0]));
      this.#drainingStreams.delete(leader[0]);
      this.#addresses.markDialed(leader[1]);
      this.#use(leader[0], leader[1]);
      this.#drain(stream);
      return stream.close('switched to the leader');
    }
    if (performance.now() < this.#leaderCheckDueMs) return;
    this.#leaderCheckDueMs = performance.now() + leaderCheckMs;
    stream.request(membersRequest, (response) => this.#tryLeader(leaderOf(response)), true);
  }

  #tryLeader(address: Address | undefined): void {
    if (address === undefined || this.#isClosed || !this.#addresses.isTrusted(address)) return;
    if (formatAddress(address) === formatAddress(this.#address!)) return;
    const stream = this.#open(address);
    this.#drain(stream);
    stream.request(membersRequest, ({ type }) => {
      if (type === 'done') this.#leader = [stream, address];
    });
  }

  /**
   * Long-polls the server for the member list as long as this connection lasts. Older servers do
   * not support this request. A joining server may know no members yet. Such a server is polled
   * again, since it may be the only server that this client can reach.
   */
  #watchMembers(stream: TcpForwardStream, from: Address, knownIndex: number): void {
    const onMembers = (response: ForwardAnswer) => {
      if (response.type === 'threw' || stream.isEnded) return;
      const hasChanged = response.type === 'done' && response.index !== knownIndex;
      const addresses = hasChanged ? advertisedAddresses(response.bytes, this.#options) : [];
      if (!hasChanged || addresses.length === 0) {
        const retry = () => stream === this.#stream && this.#watchMembers(stream, from, knownIndex);
        if (stream !== this.#stream) return;
        clearTimeout(this.#membersTimer);
        this.#membersTimer = setTimeout(retry, backoffMs('background')).unref();
        return;
      }
      this.#addresses.setAdvertised(addresses, from);
      this.#watchMembers(stream, from, response.index);
    };
    stream.request({ ...membersRequest, sequence: knownIndex }, onMembers, true);
  }

  #send(stream: TcpForwardStream, request: ForwardRequest, done: ResponseCallback): void {
    const wasIdle =
      stream.pendingCount === 0 && (request.kind !== 'watch' || stream.watchCount === 0);
    if (wasIdle) this.#lastResponseMs = performance.now();
    if (request.kind !== 'watch' && !this.#silentSinceMs.has(stream))
      this.#silentSinceMs.set(stream, performance.now());
    const [counts, isInSession] = [this.#commandCounts, request.sessionId !== 0];
    if (isInSession) counts.set(stream, (counts.get(stream) ?? 0) + 1);
    stream.request(request, (response) => {
      if (isInSession) counts.set(stream, counts.get(stream)! - 1);
      // Every connection has a limit on watches, and a switch would end the others.
      if (suggestsFailover(request, response) && !isTooManyWatches(response) && !stream.isEnded)
        this.#switchServer(stream);
      if (stream.pendingCount === 0 && this.#drainingStreams.has(stream))
        stream.close('switched to another server');
      done(response);
      // The watches of a silent server must move too. But a read does not show that writes work
      // elsewhere, and closing would make the outcome of a waiting command unknown.
      if (this.#suspectedStreams.size > 0 && response.type === 'done')
        for (const suspected of this.#suspectedStreams)
          if (isInSession || !counts.get(suspected)) suspected.close('the server is silent');
    });
    this.#silenceTimer ??= setTimeout(() => this.#checkSilence(), this.#silenceMs);
  }

  #takeQueued(): [ForwardRequest, ResponseCallback][] {
    const queuedRequests = this.#queuedRequests;
    this.#queuedRequests = [];
    this.#queuedBytes = 0;
    this.#queuedWatchCount = 0;
    return queuedRequests;
  }

  #onResponse(stream: TcpForwardStream, address: Address): void {
    this.#silentSinceMs.delete(stream);
    // A follower is silent while it waits for a frozen leader, which the client may be dialing.
    if (this.#suspectedStreams.delete(stream) && this.#stream?.isEstablished === false)
      this.#stream.close('the server is silent');
    this.#lastResponseMs = performance.now();
    if (stream === this.#responsiveStream && stream === this.#stream) return;
    this.#responsiveStream = stream;
    this.#addresses.markResponsive(address);
    this.#retryCount = 0;
    this.#errorReporter.forget(formatAddress(address));
  }

  /** Switches to the next server for new requests, and lets `stream` finish its pending ones. */
  #switchServer(stream: TcpForwardStream): void {
    const nowMs = performance.now();
    const isOnlyServer = this.#addresses.hasSingleAddress;
    if (
      stream !== this.#stream ||
      isOnlyServer ||
      nowMs < this.#lastSwitchMs + this.#switchIntervalMs
    )
      return;
    this.#lastSwitchMs = nowMs;
    this.#stream = undefined;
    this.#drain(stream);
  }

  #drain(stream: TcpForwardStream): void {
    const timeoutReason = `no response for ${this.#silenceMs} ms after switching to another server`;
    this.#drainingStreams.set(
      stream,
      setTimeout(() => stream.close(timeoutReason), this.#silenceMs),
    );
  }

  #onStreamEnded(stream: TcpForwardStream, address: Address, reason: string): void {
    clearTimeout(this.#drainingStreams.get(stream));
    this.#suspectedStreams.delete(stream);
    const wasDraining = this.#drainingStreams.delete(stream);
    if (this.#isClosed || wasDraining) return;
    this.#stream = undefined;
    this.#addresses.markFailed(address);
    const { min, max } = this.#reconnectDelayMs;
    const firstMs = Math.max(min, Math.min(2 * min, max));
    const ceilingMs = backoffMs({ firstMs, maxMs: max }, this.#retryCount++);
    const waitMs = min + Math.random() * (ceilingMs - min);
    this.#retryTimer = setTimeout(() => this.#dial(), waitMs);
    // The notice comes last, because its listener may send a request or close the client.
    this.#errorReporter.add(formatAddress(address), `${reason}; trying the next server`);
  }

  /** Disconnects if the server has been silent too long. A power failure closes no socket. */
  #checkSilence(): void {
    this.#silenceTimer = undefined;
    const stream = this.#stream;
    if (stream === undefined || stream.pendingCount + stream.watchCount === 0) return;
    const silenceMs = this.#silenceMs + (stream.pendingCount === 0 ? this.#watchHoldMs : 0);
    const remainingMs = this.#lastResponseMs + silenceMs - performance.now();
    if (remainingMs <= 0) {
      return stream.close(`no response to pending requests for ${silenceMs} ms`);
    }
    // Check again after at most `#silenceMs`, even if only watches are pending. A request sent
    // meanwhile has a shorter timeout than the watches.
    const nextCheckMs = Math.min(remainingMs, this.#silenceMs);
    this.#silenceTimer = setTimeout(() => this.#checkSilence(), nextCheckMs);
  }

  #onSocketClosed(): void {
    this.#socketCount--;
    if (this.#socketCount > 0) return;
    for (const done of this.#closeCallbacks.splice(0)) done();
  }
}

/** Whether either side of a TLS connection has rejected the other's certificate. */
function hasCertificateError({
  authorizationError,
  errored,
}: Partial<Pick<TLSSocket, 'authorizationError' | 'errored'>>): boolean {
  const { code = '' } = Object(errored) as NodeJS.ErrnoException;
  return Boolean(authorizationError) || /CERTIFICATE|UNKNOWN_CA/u.test(code);
}

/** Returns the voters' addresses from a report. Without TLS, omits those that require it. */
export function advertisedAddresses(report: Uint8Array, options: TcpClientOptions): Address[] {
  return parseReport(report).members.flatMap(({ address, role }) => {
    const parsed = role === 'voter' ? parseAddress(address) : undefined;
    if (parsed === undefined) return [];
    return validatePlainText(options, [['of a server', parsed]]) === undefined ? [parsed] : [];
  });
}

function leaderOf(response: ForwardAnswer): Address | undefined {
  if (response.type !== 'done') return undefined;
  const { members, leaderId } = parseReport(response.bytes);
  const leader = members.find(({ id }) => id === leaderId);
  return leader && parseAddress(leader.address);
}

/** Decodes a report. A malformed one has no members. */
function parseReport(report: Uint8Array): Pick<MembersReport, 'members' | 'leaderId'> {
  try {
    return decodeReport(report);
  } catch {
    return { members: [] };
  }
}

/** Validates the options and returns the seed addresses. Throws for invalid options. */
function parseSeedAddresses(options: TcpClientOptions): Address[] {
  if (options.servers.length === 0) throw new Error('a client needs the address of a server');
  const addresses = options.servers.map((text) => {
    const address = parseAddress(text);
    if (address === undefined) throw new Error(invalidAddressMessage('of a server', text));
    return address;
  });
  const labeledAddresses = addresses.map((address): [string, Address] => ['of a server', address]);
  const error = validatePlainText(options, labeledAddresses) ?? validateToken(options.token);
  if (error !== undefined) throw new Error(error);
  return addresses;
}
