/** The receiving end of a TCP request stream: decodes, responds and applies backpressure. */
import type { Subject } from 'rxjs';
import type { ServerId } from '../../../machines/state/entry.js';
import { isWitnessPoll } from '../../membersFormat.js';
import { WireError } from '../../wire/wireError.js';
import type { BufferRetainer } from '../bufferRetention.js';
import { tooManyWatches } from '../clientStream.js';
import {
  decodeForwardRequest,
  decodeWatchCancellation,
  encodeForwardResponse,
  type ForwardedRequest,
  isLongLivedRequest,
} from '../forwardFormat.js';
import { transportResponses } from '../pendingRequests.js';
import { RejectionLatch } from '../rejectionLatch.js';
import type { ForwardAnswer, Forwarded, ForwardRequest } from '../transport.js';
import { cancelledResponse } from '../watchCancellation.js';
import type { ConnectionHandler, TcpConnection } from './nodeTcpConnection.js';
import type { StreamLimits } from './nodeTcpForwardStream.js';

const pollBytesMax = 256;

export interface ForwardReceiverOptions {
  readonly kind: 'forward' | 'client';
  readonly limits: StreamLimits;
  readonly retainer: BufferRetainer;
  readonly requests$: Subject<Forwarded>;
  readonly pieces$: Subject<ServerId>;
}

/** Emits the requests of one connection, and sends their responses back on it. */
export class TcpForwardReceiver implements ConnectionHandler {
  /** Identifies the connection, without keeping its buffers in memory. */
  readonly link: object = {};
  readonly #connection: TcpConnection;
  readonly #options: ForwardReceiverOptions;
  readonly #reportError: (reason: string) => void;
  readonly #latch: RejectionLatch;
  readonly #pendingRequests: PendingCount = { count: 0, bytes: 0 };
  /** The pending watches. They are counted separately, so that they do not block other requests. */
  readonly #pendingWatches: PendingCount = { count: 0, bytes: 0 };
  readonly #watchesById = new Map<number, TcpForwardedRequest>();
  /** For each pending request, the callback to run if the connection ends before its response. */
  readonly #disconnectCallbacks = new Map<TcpForwardedRequest, () => void>();
  /** Callbacks that wait for the peer to read responses and so free the send buffer. */
  #capacityCallbacks: (() => void)[] = [];

  constructor(
    connection: TcpConnection,
    options: ForwardReceiverOptions,
    reportError: (reason: string) => void,
  ) {
    this.#connection = connection;
    this.#options = options;
    this.#reportError = reportError;
    this.#latch = new RejectionLatch(options.kind === 'client');
  }

  onMessage(body: Uint8Array): void {
    const cancelledId = decodeWatchCancellation(body);
    if (cancelledId !== undefined) return this.#cancelWatch(cancelledId);
    const { kind, retainer, requests$ } = this.#options;
    const request = decodeForwardRequest(
      isLongLivedRequest(body) ? body.slice() : retainer.retain(body),
    );
    if ((request.term === 0) !== (kind === 'client'))
      throw new WireError(`a request for term ${request.term} on a ${kind} connection`);
    const pending = this.#pendingCountFor(request);
    pending.count++;
    pending.bytes += countedBytesOf(request);
    const forwarded = new TcpForwardedRequest(this, request);
    if (request.kind === 'watch') this.#watchesById.set(request.id, forwarded);
    const rejection = this.#latch.rejectionOf(request) ?? this.#checkLimits(request);
    if (rejection !== undefined) forwarded.answer(rejection);
    else if (!requests$.observed) forwarded.answer(transportResponses.noHandler);
    else requests$.next(forwarded);
    if (request.kind === 'members' && isWitnessPoll(request.bytes))
      this.#connection.onWitnessPoll?.();
    this.#applyBackpressure();
  }

  /** Does nothing if the watch has had its response. */
  #cancelWatch(id: number): void {
    const watch = this.#watchesById.get(id);
    if (watch === undefined) return;
    this.#disconnectCallbacks.get(watch)?.();
    watch.answer(cancelledResponse);
  }

  onFragment(): void {
    this.#options.pieces$.next('');
  }

  onDrain(): void {
    const waitingCallbacks = this.#capacityCallbacks;
    this.#capacityCallbacks = [];
    for (const run of waitingCallbacks) this.whenWritable(run);
    this.#applyBackpressure();
  }

  /** Calls `run` once the send buffer has capacity. Drops `run` if the connection ends first. */
  whenWritable(run: () => void): void {
    if (this.#connection.isEnded) return;
    if (this.#hasCapacity && this.#capacityCallbacks.length === 0) run();
    else this.#capacityCallbacks.push(run);
  }

  onEnd(reason: string, isProtocolError: boolean): void {
    if (isProtocolError) this.#reportError(reason);
    const callbacks = [...this.#disconnectCallbacks.values()];
    this.#disconnectCallbacks.clear();
    this.#capacityCallbacks = [];
    for (const run of callbacks) run();
  }

  /** Calls `run` when the connection ends, unless `forwarded` gets its response first. */
  onDisconnect(forwarded: TcpForwardedRequest, run: () => void): void {
    if (this.#connection.isEnded) run();
    else this.#disconnectCallbacks.set(forwarded, run);
  }

  /**
   * Sends a response once the send buffer has capacity. If the buffer is full, a watch immediately
   * gets an *overloaded* response, since the client can repeat the watch without missing anything.
   */
  respond(forwarded: TcpForwardedRequest, response: ForwardAnswer): void {
    this.#latch.record(forwarded, response);
    if (forwarded.kind === 'watch') {
      this.#watchesById.delete(forwarded.id);
      this.#send(forwarded, this.#hasCapacity ? response : transportResponses.overloaded);
    } else this.whenWritable(() => this.#send(forwarded, response));
  }

  get #hasCapacity(): boolean {
    return this.#connection.unsentBytes <= this.#options.limits.queueBytesMax;
  }

  #send(forwarded: TcpForwardedRequest, response: ForwardAnswer): void {
    const { id } = forwarded;
    const pending = this.#pendingCountFor(forwarded);
    pending.count--;
    pending.bytes -= countedBytesOf(forwarded);
    this.#disconnectCallbacks.delete(forwarded);
    const connection = this.#connection;
    if (connection.isEnded) return;
    encodeForwardResponse(connection.beginFrame(), id, response);
    if (!connection.endFrame()) {
      const { messageBytesMax } = this.#options.limits;
      const reason = `the response exceeds the message limit of ${messageBytesMax} bytes`;
      encodeForwardResponse(connection.beginFrame(), id, { type: 'unknown', reason });
      connection.endFrame();
    }
    this.#applyBackpressure();
  }

  #pendingCountFor({ kind }: ForwardRequest): PendingCount {
    return kind === 'watch' ? this.#pendingWatches : this.#pendingRequests;
  }

  #checkLimits({ kind }: ForwardRequest): ForwardAnswer | undefined {
    const { limits } = this.#options;
    if (kind !== 'watch') {
      return this.#pendingRequests.count > limits.requestsMax
        ? transportResponses.overloaded
        : undefined;
    }
    const { count, bytes } = this.#pendingWatches;
    const isOverLimit = count > limits.watchesMax || bytes > limits.queueBytesMax;
    return isOverLimit ? tooManyWatches(limits) : undefined;
  }

  /** Pauses reading while unsent responses or pending requests exceed their size limit. */
  #applyBackpressure(): void {
    const connection = this.#connection;
    if (connection.isEnded) return;
    const { queueBytesMax } = this.#options.limits;
    const isDrained = this.#hasCapacity && this.#capacityCallbacks.length === 0;
    connection.setReading(isDrained && this.#pendingRequests.bytes <= queueBytesMax);
  }
}

/** A client's leadership poll is always pending, so its few bytes must not stop the reading. */
function countedBytesOf({ kind, bytes }: Pick<ForwardRequest, 'kind' | 'bytes'>): number {
  return kind === 'members' && bytes.length <= pollBytesMax ? 0 : bytes.length;
}

interface PendingCount {
  count: number;
  bytes: number;
}

class TcpForwardedRequest implements Forwarded {
  readonly kind: Forwarded['kind'];
  readonly sessionId: number;
  readonly sequence: number;
  readonly firstUnacknowledged: number;
  readonly bytes: Uint8Array;
  readonly answerBytesMax: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly term: number | undefined;
  readonly id: number;
  readonly link: object;
  #source: TcpForwardReceiver | undefined;

  constructor(source: TcpForwardReceiver, request: ForwardedRequest) {
    this.kind = request.kind;
    this.sessionId = request.sessionId;
    this.sequence = request.sequence;
    this.firstUnacknowledged = request.firstUnacknowledged;
    this.bytes = request.bytes;
    this.answerBytesMax = request.answerBytesMax;
    this.timeoutMs = request.timeoutMs;
    this.term = request.term === 0 ? undefined : request.term;
    this.#source = source;
    this.link = source.link;
    this.id = request.id;
  }

  answer(response: ForwardAnswer): void {
    const source = this.#source;
    this.#source = undefined;
    source?.respond(this, response);
  }

  whenGone(run: () => void): void {
    this.#source?.onDisconnect(this, run);
  }

  whenWritable(run: () => void): void {
    this.#source?.whenWritable(run);
  }
}
