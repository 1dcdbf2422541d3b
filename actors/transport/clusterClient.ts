/**
 * The native client's connection to a cluster. It connects to any one server, which forwards
 * requests to the leader, and fails over to another server if the connection is lost.
 *
 * The cluster tells the client of a new leader, and of a failure of its server (`leaderWatch.ts`).
 * The timeouts in this file cover the failures that no server reports.
 *
 * With `prefersLeader`, a client that sends commands moves to the leader. It connects there first,
 * and moves only while no request is pending, so nothing is reordered or lost.
 *
 * Each request is sent at most once. Requests pending on a lost connection get *unknown*; retries
 * are left to the session layer above.
 */

import type { PolledReport } from '../membersFormat.js';
import type { Cancel, Clock } from '../time/clock.js';
import { backoffMs } from '../time/retry.js';
import { type Address, parseAddress } from './address.js';
import {
  type ClientStream,
  isTooManyWatches,
  type RequestLimits,
  type StreamListener,
  tooManyWatches,
} from './clientStream.js';
import { LeaderWatch, leadershipPoll, reportOf } from './leaderWatch.js';
import { PeerErrorReporter } from './peerErrorReporter.js';
import { type ResponseCallback, suggestsFailover, transportResponses } from './pendingRequests.js';
import { formatAddress, isSameAddress, ServerAddresses } from './serverAddresses.js';
import type { ForwardAnswer, ForwardRequest, TransportNotice } from './transport.js';
import { watchLimits } from './watches.js';

type ClientClock = Pick<Clock, 'monotonicMs' | 'schedule' | 'defer'>;

/** `TcpClientOptions` describes the optional times. */
export interface ClusterClientOptions {
  readonly seeds: readonly Address[];
  readonly clock: ClientClock;
  readonly random: () => number;
  readonly limits: RequestLimits;
  /** Whether the client's security settings allow an address that a server advertises. */
  readonly mayDial: (address: Address) => boolean;
  readonly reconnectMinMs?: number;
  readonly reconnectMaxMs?: number;
  readonly stayMs?: number;
  readonly silenceMs?: number;
  readonly watchHoldMs?: number;
}

/** A retry avoids a server that has owed a response for this long, in ms. */
const suspicionMs = 1_500;

/** The interval between attempts to move to the leader of one term, in ms. */
const leaderRetryMs = 10_000;

export abstract class ClusterClient {
  /** Called with connection errors, once for each distinct reason. */
  onNotice: (notice: TransportNotice) => void = () => {};
  /** Whether the client moves to the leader, which saves its commands a hop. */
  prefersLeader = false;
  protected readonly errorReporter = new PeerErrorReporter((peer, reason) =>
    this.onNotice({ type: 'refused', peer, reason }),
  );
  readonly #addresses: ServerAddresses;
  readonly #options: ClusterClientOptions;
  readonly #clock: ClientClock;
  readonly #reconnectDelayMs: { readonly min: number; readonly max: number };
  readonly #silenceMs: number;
  readonly #watchHoldMs: number;
  #queuedRequests: [ForwardRequest, ResponseCallback][] = [];
  #queuedBytes = 0;
  #queuedWatchCount = 0;
  #stream: ClientStream | undefined;
  #address: Address | undefined;
  #watch: LeaderWatch | undefined;
  /** The stream that has given the latest response. */
  #responsiveStream: ClientStream | undefined;
  /** A connection to the leader that waits to replace `#stream`. It counts as draining. */
  #leader: readonly [ClientStream, Address, PolledReport] | undefined;
  #leaderCheckDueMs = 0;
  /** The term of the leader that the own server has reported last. */
  #term = 0;
  /**
   * Streams that still have pending requests, although the client has switched to another server.
   * Each stream maps to the cancellation of the timer that closes it if they take too long.
   */
  readonly #drainingStreams = new Map<ClientStream, Cancel>();
  /** The time of the first request, other than a watch, since each stream's latest response. */
  readonly #silentSinceMs = new WeakMap<ClientStream, number>();
  /** The streams that the client has left for their silence, and that are still silent. */
  readonly #suspectedStreams = new Set<ClientStream>();
  /** The number of pending commands of sessions on each stream. */
  readonly #commandCounts = new WeakMap<ClientStream, number>();
  readonly #switchIntervalMs: number;
  #lastSwitchMs = Number.NEGATIVE_INFINITY;
  #retryCount = 0;
  #cancelRedial: Cancel | undefined;
  #cancelSilenceCheck: Cancel | undefined;
  #lastResponseMs = 0;
  #isClosed = false;

  constructor(options: ClusterClientOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#addresses = new ServerAddresses(options.seeds, options.random());
    const { reconnectMinMs: min = 20, reconnectMaxMs: max = 500 } = options;
    this.#reconnectDelayMs = { min, max };
    this.#switchIntervalMs = options.stayMs ?? 1_000;
    this.#silenceMs = options.silenceMs ?? 10_000;
    this.#watchHoldMs = options.watchHoldMs ?? watchLimits.holdMs;
  }

  /** Dials a server. An unverified address may be unreachable from here. */
  protected abstract openStream(
    address: Address,
    listener: StreamListener,
    isUnverified: boolean,
  ): ClientStream;

  request(request: ForwardRequest, done: ResponseCallback): void {
    if (this.#isClosed) return this.#respondAsync(done, transportResponses.notConnected);
    if (this.prefersLeader && request.kind === 'command') this.#seekLeader();
    if (this.#stream !== undefined) return this.#send(this.#stream, request, done);
    const { requestsMax, watchesMax, queueBytesMax } = this.#options.limits;
    const isWatch = request.kind === 'watch';
    const nonWatchCount = this.#queuedRequests.length - this.#queuedWatchCount;
    if (isWatch && this.#queuedWatchCount >= watchesMax)
      return this.#respondAsync(done, tooManyWatches(this.#options.limits));
    if ((!isWatch && nonWatchCount >= requestsMax) || this.#queuedBytes > queueBytesMax)
      return this.#respondAsync(done, transportResponses.overloaded);
    this.#queuedRequests.push([request, done]);
    this.#queuedBytes += request.bytes.length;
    if (isWatch) this.#queuedWatchCount++;
    if (this.#cancelRedial === undefined) this.#dial();
  }

  /**
   * Switches away from a silent server, since `silenceMs` exceeds the timeout of a typical call.
   * The server may only be slow, so its connection stays open until another one has done better.
   */
  beforeRetry(): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    if (this.#clock.monotonicMs() < (this.#silentSinceMs.get(stream) ?? Infinity) + suspicionMs)
      return;
    this.#switchServer(stream);
    if (stream !== this.#stream) this.#suspectedStreams.add(stream);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRedial?.();
    this.#cancelSilenceCheck?.();
    this.#watch?.stop();
    for (const drainingStream of this.#drainingStreams.keys()) drainingStream.close();
    this.#stream?.close();
    for (const [, callback] of this.#takeQueued())
      this.#respondAsync(callback, transportResponses.notConnected);
  }

  #respondAsync(done: ResponseCallback, response: ForwardAnswer): void {
    this.#clock.defer(() => done(response));
  }

  #dial(): void {
    this.#cancelRedial = undefined;
    const address = this.#addresses.nextAddress();
    this.#use(this.#open(address), address);
  }

  #open(address: Address): ClientStream {
    const listener: StreamListener = {
      onResponse: () => this.#onResponse(stream, address),
      onEnd: (reason) => this.#onStreamEnded(stream, address, reason),
    };
    const stream = this.openStream(address, listener, this.#addresses.isUnverified(address));
    return stream;
  }

  #use(stream: ClientStream, address: Address, report?: PolledReport): void {
    [this.#stream, this.#address, this.#leader] = [stream, address, undefined];
    for (const [request, done] of this.#takeQueued()) this.#send(stream, request, done);
    this.#watch?.stop();
    this.#watch = new LeaderWatch({
      clock: this.#clock,
      addresses: this.#addresses,
      stream,
      address,
      report,
      openWitness: (witness) => this.openStream(witness, {}, false),
      onReport: (latest, previous) => this.#onReport(address, latest, previous),
    });
  }

  #onReport(from: Address, report: PolledReport, previous: PolledReport | undefined): void {
    const voters = voterAddresses(report).filter(this.#options.mayDial);
    if (voters.length > 0 && report.index !== previous?.index)
      this.#addresses.setAdvertised(voters, from);
    const term = report.leadership?.term ?? this.#term;
    if (term === this.#term) return;
    this.#leader?.[0].close('the leader has changed');
    [this.#term, this.#leader, this.#leaderCheckDueMs] = [term, undefined, 0];
  }

  #seekLeader(): void {
    const [stream, leader, report] = [this.#stream, this.#leader, this.#watch?.report];
    if (stream === undefined || report === undefined) return;
    if (leader?.[0].isEnded === false && stream.pendingCount === 0) {
      this.#drainingStreams.get(leader[0])?.();
      this.#drainingStreams.delete(leader[0]);
      this.#addresses.markDialed(leader[1]);
      this.#use(leader[0], leader[1], leader[2]);
      this.#drain(stream);
      return stream.close('switched to the leader');
    }
    if (this.#clock.monotonicMs() < this.#leaderCheckDueMs) return;
    this.#leaderCheckDueMs = this.#clock.monotonicMs() + leaderRetryMs;
    this.#tryLeader(report);
  }

  #tryLeader(known: PolledReport): void {
    const leader = known.members.find(({ id }) => id === known.leaderId);
    const address = leader && parseAddress(leader.address);
    if (address === undefined || this.#isClosed || !this.#addresses.isTrusted(address)) return;
    if (isSameAddress(address, this.#address!)) return;
    const [stream, term] = [this.#open(address), this.#term];
    this.#drain(stream);
    stream.request(leadershipPoll(), (response) => {
      const report = reportOf(response);
      if (report !== undefined && term === this.#term) this.#leader = [stream, address, report];
    });
  }

  #send(stream: ClientStream, request: ForwardRequest, done: ResponseCallback): void {
    const wasIdle =
      stream.pendingCount === 0 && (request.kind !== 'watch' || stream.watchCount === 0);
    if (wasIdle) this.#lastResponseMs = this.#clock.monotonicMs();
    if (request.kind !== 'watch' && !this.#silentSinceMs.has(stream))
      this.#silentSinceMs.set(stream, this.#clock.monotonicMs());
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
    this.#cancelSilenceCheck ??= this.#clock.schedule(this.#silenceMs, () => this.#checkSilence());
  }

  #takeQueued(): [ForwardRequest, ResponseCallback][] {
    const queuedRequests = this.#queuedRequests;
    this.#queuedRequests = [];
    this.#queuedBytes = 0;
    this.#queuedWatchCount = 0;
    return queuedRequests;
  }

  #onResponse(stream: ClientStream, address: Address): void {
    this.#silentSinceMs.delete(stream);
    this.#suspectedStreams.delete(stream);
    this.#lastResponseMs = this.#clock.monotonicMs();
    if (stream === this.#responsiveStream && stream === this.#stream) return;
    this.#responsiveStream = stream;
    this.#addresses.markResponsive(address);
    this.#retryCount = 0;
    this.errorReporter.forget(formatAddress(address));
  }

  /** Switches to the next server for new requests, and lets `stream` finish its pending ones. */
  #switchServer(stream: ClientStream): void {
    const nowMs = this.#clock.monotonicMs();
    const isOnlyServer = this.#addresses.hasSingleAddress;
    if (
      stream !== this.#stream ||
      isOnlyServer ||
      nowMs < this.#lastSwitchMs + this.#switchIntervalMs
    )
      return;
    this.#lastSwitchMs = nowMs;
    this.#stream = undefined;
    this.#watch?.stop();
    this.#drain(stream);
  }

  #drain(stream: ClientStream): void {
    const timeoutReason = `no response for ${this.#silenceMs} ms after switching to another server`;
    this.#drainingStreams.set(
      stream,
      this.#clock.schedule(this.#silenceMs, () => stream.close(timeoutReason)),
    );
  }

  #onStreamEnded(stream: ClientStream, address: Address, reason: string): void {
    this.#drainingStreams.get(stream)?.();
    this.#suspectedStreams.delete(stream);
    const wasDraining = this.#drainingStreams.delete(stream);
    if (this.#isClosed || wasDraining) return;
    this.#stream = undefined;
    this.#watch?.stop();
    this.#addresses.markFailed(address);
    const { min, max } = this.#reconnectDelayMs;
    const firstMs = Math.max(min, Math.min(2 * min, max));
    const ceilingMs = backoffMs({ firstMs, maxMs: max }, this.#retryCount++);
    const waitMs = min + this.#options.random() * (ceilingMs - min);
    this.#cancelRedial = this.#clock.schedule(waitMs, () => this.#dial());
    // The notice comes last, because its listener may send a request or close the client.
    this.errorReporter.add(formatAddress(address), `${reason}; trying the next server`);
  }

  /** Disconnects if the server has been silent too long. A power failure closes no socket. */
  #checkSilence(): void {
    this.#cancelSilenceCheck = undefined;
    const stream = this.#stream;
    if (stream === undefined || stream.pendingCount + stream.watchCount === 0) return;
    const silenceMs = this.#silenceMs + (stream.pendingCount === 0 ? this.#watchHoldMs : 0);
    const remainingMs = this.#lastResponseMs + silenceMs - this.#clock.monotonicMs();
    if (remainingMs <= 0) {
      return stream.close(`no response to pending requests for ${silenceMs} ms`);
    }
    // Check again after at most `#silenceMs`, even if only watches are pending. A request sent
    // meanwhile has a shorter timeout than the watches.
    const nextCheckMs = Math.min(remainingMs, this.#silenceMs);
    this.#cancelSilenceCheck = this.#clock.schedule(nextCheckMs, () => this.#checkSilence());
  }
}

export function voterAddresses({ members }: Pick<PolledReport, 'members'>): Address[] {
  return members.flatMap(({ address, role }) => (role === 'voter' && parseAddress(address)) || []);
}
