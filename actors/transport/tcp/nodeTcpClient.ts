/**
 * The native client's connection to a cluster. It connects to any one server, which forwards
 * requests to the leader, and fails over to another server if the connection is lost.
 *
 * Each request is sent at most once. Requests pending on a lost connection get *unknown*; retries
 * are left to the session layer above.
 */
import type { Observable } from 'rxjs';
import { watchLimits } from '../../applying/watches.js';
import { Subject } from '../../observing/subject.js';
import { messageBytesMaxDefault } from '../../wire/frame.js';
import type { Address } from '../address.js';
import { HandshakeClient } from '../handshakeClient.js';
import { handshakeMsDefault } from '../handshakeFormat.js';
import { answers, type TakeAnswer } from '../pendingAnswers.js';
import { Refusals } from '../refusals.js';
import { nameOf, ServerAddresses } from '../serverAddresses.js';
import type { ForwardAnswer, ForwardRequest, TransportNotice } from '../transport.js';
import { addressesIn, checkedAddresses, type TcpClientOptions } from './nodeTcpClientOptions.js';
import { dial } from './nodeTcpDial.js';
import {
  answerLater,
  type StreamLimits,
  TcpForwardStream,
  tooManyWatches,
} from './nodeTcpForwardStream.js';
import { watchesMaxDefault } from './nodeTcpLimits.js';
import { TlsCredentials } from './nodeTls.js';

export type { TcpClientOptions } from './nodeTcpClientOptions.js';

/** Sends a client's requests to a cluster. */
export interface TcpClientPort {
  /**
   * Sends a request as soon as there is a connection. Calls `done` exactly once, asynchronously.
   */
  request(request: ForwardRequest, done: TakeAnswer): void;
  /** Connection errors. Each distinct reason is emitted once. */
  readonly notices$: Observable<TransportNotice>;
  /** Fails all pending requests, and calls back once all sockets are closed. Idempotent. */
  close(done?: () => void): void;
}

/** Creates a client port, which dials on the first request. Throws for invalid options. */
export function tcpClientPort(options: TcpClientOptions): TcpClientPort {
  return new TcpClient(options);
}

/** Handshake timeout for an advertised address that may be unreachable from here, in ms. */
const guessMs = 1_000;

/** Delay before repeating a members request that returned no usable addresses, in ms. */
const askAgainMs = 1_000;

const none = new Uint8Array(0);

class TcpClient implements TcpClientPort {
  readonly notices$ = new Subject<TransportNotice>();
  readonly #refusals = new Refusals((peer, reason) =>
    this.notices$.next({ type: 'refused', peer, reason }),
  );
  readonly #addresses: ServerAddresses;
  readonly #options: TcpClientOptions;
  readonly #credentials: TlsCredentials | undefined;
  readonly #introduction: () => HandshakeClient;
  readonly #limits: StreamLimits;
  readonly #limitsOfGuesses: StreamLimits;
  readonly #pauseMs: { readonly least: number; readonly most: number };
  readonly #silenceMs: number;
  readonly #watchHoldMs: number;
  /** Requests queued for the next connection. */
  #waiting: [ForwardRequest, TakeAnswer][] = [];
  #waitingBytes = 0;
  #waitingWatches = 0;
  #stream: TcpForwardStream | undefined;
  /** Streams to abandoned servers that still have pending requests, with their timeouts. */
  readonly #left = new Map<TcpForwardStream, NodeJS.Timeout>();
  readonly #stayMs: number;
  #leftMs = Number.NEGATIVE_INFINITY;
  #backOffMs: number;
  #retry: NodeJS.Timeout | undefined;
  #look: NodeJS.Timeout | undefined;
  #heardMs = 0;
  #isClosed = false;
  /** Number of sockets that are not closed yet. */
  #socketCount = 0;
  #whenGone: (() => void)[] = [];

  constructor(options: TcpClientOptions) {
    this.#options = options;
    this.#addresses = new ServerAddresses(checkedAddresses(options), Math.random());
    const { tls, cluster, token = '' } = options;
    const complain = (reason: string) => this.#refusals.add('tls', reason);
    this.#credentials = tls === undefined ? undefined : new TlsCredentials(tls, complain);
    this.#introduction = () => new HandshakeClient(cluster, token);
    this.#limits = {
      handshakeMs: options.handshakeMs ?? handshakeMsDefault,
      queueBytesMax: options.queueBytesMax ?? 16 * 1024 * 1024,
      messageBytesMax: options.messageBytesMax ?? messageBytesMaxDefault,
      requestsMax: options.requestsMax ?? 4_096,
      watchesMax: options.watchesMax ?? watchesMaxDefault,
    };
    const handshakeMs = Math.min(guessMs, this.#limits.handshakeMs);
    this.#limitsOfGuesses = { ...this.#limits, handshakeMs };
    const { reconnectMinMs: least = 20, reconnectMaxMs: most = 500 } = options;
    this.#pauseMs = { least, most };
    this.#stayMs = options.stayMs ?? 1_000;
    this.#silenceMs = options.silenceMs ?? 10_000;
    this.#watchHoldMs = options.watchHoldMs ?? watchLimits.holdMs;
    this.#backOffMs = 2 * least;
  }

  request(request: ForwardRequest, done: TakeAnswer): void {
    if (this.#isClosed) return answerLater(done, answers.notConnected);
    if (this.#stream !== undefined) return this.#ask(this.#stream, request, done);
    const { requestsMax, watchesMax, queueBytesMax } = this.#limits;
    const isWatch = request.kind === 'watch';
    const requests = this.#waiting.length - this.#waitingWatches;
    if (isWatch && this.#waitingWatches >= watchesMax)
      return answerLater(done, tooManyWatches(this.#limits));
    if ((!isWatch && requests >= requestsMax) || this.#waitingBytes > queueBytesMax)
      return answerLater(done, answers.overloaded);
    this.#waiting.push([request, done]);
    this.#waitingBytes += request.bytes.length;
    if (isWatch) this.#waitingWatches++;
    if (this.#retry === undefined) this.#dial();
  }

  close(done: () => void = () => {}): void {
    this.#isClosed = true;
    clearTimeout(this.#retry);
    clearTimeout(this.#look);
    for (const left of this.#left.keys()) left.close();
    this.#stream?.close();
    for (const [, take] of this.#takeWaiting()) answerLater(take, answers.notConnected);
    if (this.#socketCount === 0) queueMicrotask(done);
    else this.#whenGone.push(done);
  }

  #dial(): void {
    this.#retry = undefined;
    const address = this.#addresses.next();
    const dialed = dial(address, this.#credentials, this.#limits.messageBytesMax);
    this.#socketCount++;
    dialed.socket.once('close', () => this.#socketGone());
    const limits = this.#addresses.isGuess(address) ? this.#limitsOfGuesses : this.#limits;
    const stream = new TcpForwardStream(dialed, this.#introduction(), limits, 0, {
      heard: () => this.#heard(address),
      ended: (reason) => this.#lost(stream, address, reason),
    });
    this.#stream = stream;
    for (const [request, done] of this.#takeWaiting()) this.#ask(stream, request, done);
    this.#follow(stream, address, 0);
  }

  /**
   * Long-polls the member list for the lifetime of this connection. Older servers do not support
   * this. A joining server that knows no members yet is polled again, since it may be the only
   * server that this client can reach.
   */
  #follow(stream: TcpForwardStream, from: Address, knownIndex: number): void {
    const question = { kind: 'members', sessionId: 0, sequence: knownIndex } as const;
    const told = (answer: ForwardAnswer) => {
      if (answer.type === 'threw' || stream.isOver) return;
      const isNews = answer.type === 'done' && answer.index !== knownIndex;
      const addresses = isNews ? addressesIn(answer.bytes, this.#options) : [];
      if (!isNews || addresses.length === 0) {
        const askAgain = () => stream === this.#stream && this.#follow(stream, from, knownIndex);
        setTimeout(askAgain, askAgainMs).unref();
        return;
      }
      this.#addresses.told(addresses, from);
      this.#follow(stream, from, answer.index);
    };
    stream.request({ ...question, firstUnacknowledged: 0, bytes: none }, told, true);
  }

  #ask(stream: TcpForwardStream, request: ForwardRequest, done: TakeAnswer): void {
    const isFirst = stream.unanswered === 0 && (request.kind !== 'watch' || stream.watches === 0);
    if (isFirst) this.#heardMs = performance.now();
    stream.request(request, (answer) => {
      const isRefused = answer.type === 'notDone' && answer !== answers.overloaded;
      if (isRefused && !stream.isOver) this.#leave(stream);
      if (stream.unanswered === 0 && this.#left.has(stream))
        stream.close('switched to another server');
      done(answer);
    });
    this.#look ??= setTimeout(() => this.#lookForSilence(), this.#silenceMs);
  }

  #takeWaiting(): [ForwardRequest, TakeAnswer][] {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#waitingWatches = 0;
    return waiting;
  }

  #heard(address: Address): void {
    this.#addresses.answered(address);
    this.#heardMs = performance.now();
    this.#backOffMs = 2 * this.#pauseMs.least;
    this.#refusals.forget(nameOf(address));
  }

  /** Sends further requests to the next server, while `stream` finishes its pending ones. */
  #leave(stream: TcpForwardStream): void {
    const nowMs = performance.now();
    const isAlone = this.#addresses.isSingle;
    if (stream !== this.#stream || isAlone || nowMs < this.#leftMs + this.#stayMs) return;
    this.#leftMs = nowMs;
    this.#stream = undefined;
    const silent = `no response for ${this.#silenceMs} ms after switching to another server`;
    this.#left.set(
      stream,
      setTimeout(() => stream.close(silent), this.#silenceMs),
    );
  }

  #lost(stream: TcpForwardStream, address: Address, reason: string): void {
    clearTimeout(this.#left.get(stream));
    const wasLeft = this.#left.delete(stream);
    if (this.#isClosed || wasLeft) return;
    this.#stream = undefined;
    this.#addresses.lost(address);
    this.#refusals.add(nameOf(address), `${reason}; trying the next server`);
    const { least, most } = this.#pauseMs;
    const waitMs = least + Math.random() * (this.#backOffMs - least);
    this.#backOffMs = Math.min(most, this.#backOffMs * 2);
    this.#retry = setTimeout(() => this.#dial(), waitMs);
  }

  /** Closes a silent connection. A machine that loses power does not close its sockets. */
  #lookForSilence(): void {
    this.#look = undefined;
    const stream = this.#stream;
    if (stream === undefined || stream.unanswered + stream.watches === 0) return;
    const silenceMs = this.#silenceMs + (stream.unanswered === 0 ? this.#watchHoldMs : 0);
    const leftMs = this.#heardMs + silenceMs - performance.now();
    if (leftMs <= 0) {
      return stream.close(`no response to pending requests for ${silenceMs} ms`);
    }
    // Check again within `silenceMs`: a new request has a shorter timeout than pending watches.
    const nextMs = Math.min(leftMs, this.#silenceMs);
    this.#look = setTimeout(() => this.#lookForSilence(), nextMs);
  }

  #socketGone(): void {
    this.#socketCount--;
    if (this.#socketCount > 0) return;
    for (const done of this.#whenGone.splice(0)) done();
  }
}
