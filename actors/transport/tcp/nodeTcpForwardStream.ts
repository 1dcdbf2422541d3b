/** Sends requests over a dedicated connection, so that a large command never delays a heartbeat. */

import { largePayloadBytesMin } from '../../wire/wire.js';
import { WireError } from '../../wire/wireError.js';
import { type ClientStream, type StreamListener, tooManyWatches } from '../clientStream.js';
import {
  decodeForwardResponse,
  encodeForwardRequest,
  encodeWatchCancellation,
} from '../forwardFormat.js';
import type { DialerHandshake } from '../handshake.js';
import { PendingRequests, type ResponseCallback, transportResponses } from '../pendingRequests.js';
import { RejectionLatch } from '../rejectionLatch.js';
import type { ForwardAnswer, ForwardRequest, ForwardStream } from '../transport.js';
import { isCancellable, whenCancelled } from '../watchCancellation.js';
import type { TcpConnection } from './nodeTcpConnection.js';
import type { OutgoingConnection } from './nodeTcpDial.js';
import { runDialerHandshake } from './nodeTcpHandshake.js';
import type { ConnectionLimits } from './nodeTcpOptions.js';

/** A stream that fails every request. Used for unknown servers and if the transport is closed. */
export const unopenedStream: ForwardStream = {
  request: (_request, onResponse) => respondAsync(onResponse, transportResponses.notConnected),
  close: () => {},
};

export interface StreamLimits extends ConnectionLimits {
  readonly requestsMax: number;
  readonly watchesMax: number;
}

/** A request stream over one connection. */
export class TcpForwardStream implements ClientStream {
  readonly #connection: TcpConnection;
  readonly #limits: StreamLimits;
  readonly #term: number;
  readonly #latch: RejectionLatch;
  readonly #listener: StreamListener;
  readonly #pending = new PendingRequests();
  #watchCount = 0;
  #backgroundCount = 0;
  #isEstablished = false;
  #isEnded = false;

  /** Requests go to the leader of `term`, or any leader if 0. They wait for the handshake. */
  constructor(
    outgoing: OutgoingConnection,
    handshake: DialerHandshake,
    limits: StreamLimits,
    term: number,
    listener: StreamListener = {},
  ) {
    this.#connection = outgoing.connection;
    this.#limits = limits;
    this.#term = term;
    this.#latch = new RejectionLatch(term === 0);
    this.#listener = listener;
    runDialerHandshake(outgoing, handshake, limits.handshakeMs, (rejection) =>
      rejection === undefined ? this.#onEstablished() : this.#end(rejection),
    );
  }

  /** Whether the handshake has succeeded. No request is sent before that. */
  get isEstablished(): boolean {
    return this.#isEstablished;
  }

  /** Whether the stream has ended. If so, further requests fail without being sent. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Number of pending requests, excluding watches and background requests. */
  get pendingCount(): number {
    return this.#pending.size - this.#watchCount - this.#backgroundCount;
  }

  get watchCount(): number {
    return this.#watchCount;
  }

  /** Sends a request. A background request is a long poll, and `pendingCount` excludes it. */
  request(
    request: ForwardRequest,
    onResponse: ResponseCallback,
    isBackground = isMembersLongPoll(request),
  ): void {
    const connection = this.#connection;
    if (connection.isEnded) return respondAsync(onResponse, transportResponses.notConnected);
    const rejection = this.#latch.rejectionOf(request) ?? this.#checkSendable(request);
    if (rejection !== undefined)
      return respondAsync(onResponse, this.#latch.record(request, rejection));
    const id = this.#pending.add(this.#withCounting(request.kind, isBackground, onResponse));
    const { bytes } = request;
    const { length } = bytes;
    const hasLargePayload = length >= largePayloadBytesMin;
    const sent = request.kind === 'watch' ? this.#withSafeLifetime(request) : request;
    const frame = connection.beginFrame();
    encodeForwardRequest(frame, id, this.#term, sent, !hasLargePayload);
    if (hasLargePayload ? connection.endLongFrame(bytes) : connection.endFrame()) {
      if (request.kind === 'watch') whenCancelled(request, () => this.#cancelWatch(id));
      return;
    }
    const { messageBytesMax } = this.#limits;
    const reason = `a request of ${length} bytes exceeds the message limit of ${messageBytesMax}`;
    queueMicrotask(() => this.#pending.settle(id, { type: 'notDone', reason }));
  }

  /** Closes the stream, and passes `reason` to the listener's `onEnd`. */
  close(reason = 'closed'): void {
    this.#connection.close(reason);
  }

  /** A watch that cannot be cancelled is not kept open, since abandoned ones would pile up. */
  #withSafeLifetime(watch: ForwardRequest): ForwardRequest {
    return isCancellable(watch) || watch.sessionId !== 0 ? watch : { ...watch, sequence: 0 };
  }

  #cancelWatch(id: number): void {
    const connection = this.#connection;
    if (connection.isEnded) return;
    encodeWatchCancellation(connection.beginFrame(), id);
    connection.endFrame();
  }

  /** Returns an error response if the request must not be sent. Watches have their own limit. */
  #checkSendable({ kind }: ForwardRequest): ForwardAnswer | undefined {
    const { requestsMax, watchesMax, queueBytesMax } = this.#limits;
    if (this.#connection.unsentBytes > queueBytesMax) return transportResponses.overloaded;
    if (kind !== 'watch')
      return this.pendingCount < requestsMax ? undefined : transportResponses.overloaded;
    return this.#watchCount < watchesMax ? undefined : tooManyWatches(this.#limits);
  }

  #withCounting(
    kind: ForwardRequest['kind'],
    isBackground: boolean,
    onResponse: ResponseCallback,
  ): ResponseCallback {
    if (kind !== 'watch' && !isBackground) return onResponse;
    const adjustCount = (delta: number) => {
      if (isBackground) this.#backgroundCount += delta;
      else this.#watchCount += delta;
    };
    adjustCount(1);
    return (response) => {
      adjustCount(-1);
      onResponse(response);
    };
  }

  #onEstablished(): void {
    this.#isEstablished = true;
    this.#connection.handler = {
      onMessage: (body) => {
        const { id, answer: response } = decodeForwardResponse(body);
        this.#listener.onResponse?.();
        if (!this.#pending.settle(id, response))
          throw new WireError(`a response to request ${id}, which is not pending`);
      },
      onEnd: (reason) => this.#end(reason),
    };
  }

  #end(reason: string): void {
    this.#isEnded = true;
    // If the handshake did not complete, no request was sent, so all of them fail with `notDone`.
    this.#pending.settleAll(
      this.#isEstablished ? transportResponses.streamEnded : notConnectedResponse(reason),
    );
    this.#listener.onEnd?.(reason);
  }
}

function isMembersLongPoll({ kind, sequence }: ForwardRequest): boolean {
  return kind === 'members' && sequence > 0;
}

function notConnectedResponse(reason: string): ForwardAnswer {
  return { type: 'notDone', reason: `${transportResponses.notConnected.reason}: ${reason}` };
}

export function respondAsync(onResponse: ResponseCallback, response: ForwardAnswer): void {
  queueMicrotask(() => onResponse(response));
}
