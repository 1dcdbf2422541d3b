/**
 * A simulated TCP-like connection. Requests and responses are encoded with the production codec and
 * arrive in order, without loss or duplication, but possibly late. The connection breaks when
 * either end dies, when its link is cut for too long, or at random under packet loss. Requests
 * without a response then have an unknown outcome.
 */

import {
  decodeForwardRequest,
  decodeForwardResponse,
  encodeForwardRequest,
  encodeForwardResponse,
} from '../../actors/transport/forwardFormat.js';
import {
  PendingRequests,
  type ResponseCallback,
  transportResponses,
} from '../../actors/transport/pendingRequests.js';
import { RejectionLatch } from '../../actors/transport/rejectionLatch.js';
import type {
  ForwardAnswer,
  Forwarded,
  ForwardRequest,
  ForwardStream,
} from '../../actors/transport/transport.js';
import { ByteWriter } from '../../actors/wire/bytes.js';
import { draw, purposes } from '../random.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { ActiveFaults } from './activeFaults.js';

/** Minimum latency, in ms. Up to 1 ms of jitter is added. */
const latencyMs = 1;
/** The interval at which delivery is retried while a fault cuts the link, in ms. */
const retransmitIntervalMs = 20;
/** The connection breaks once its link has been cut for this long, in ms. */
const cutTimeoutMs = 200;

/** Encodes the messages of all connections. Each message is copied out at once. */
const writer = new ByteWriter();

export interface ConnectionEnd {
  readonly isOpen: boolean;
  /** Calls `run` as soon as the process at this end of the connection can handle input. */
  hear(run: () => void): void;
}

export interface SimulatedConnectionOptions {
  readonly clock: VirtualClock;
  readonly activeFaults: ActiveFaults;
  readonly seed: number;
  /** Identifies the connection within the simulation, and seeds its random draws. */
  readonly key: readonly [link: number, count: number];
  readonly from: ConnectionEnd;
  readonly to: ConnectionEnd;
  /** The servers at the two ends. A fault that cuts their link also cuts the connection. */
  readonly between: readonly [from: number, to: number];
  /** The term of the leader that the requests are meant for; 0 for any leader. */
  readonly term: number;
  /** Called for each arriving request. Returns false if there is no listener. */
  readonly onRequest: (request: Forwarded) => boolean;
  /** Called when the connection breaks, unless the side that opened it has already closed it. */
  readonly onEnded?: (() => void) | undefined;
}

interface ConnectionDirection {
  readonly from: number;
  readonly to: number;
  readonly end: ConnectionEnd;
  readonly receive: (bytes: Uint8Array) => void;
  readonly queue: Uint8Array[];
  lastArrivalMs: number;
  cutSinceMs: number | undefined;
}

export class SimulatedConnection implements ForwardStream {
  readonly #options: SimulatedConnectionOptions;
  readonly #pendingRequests = new PendingRequests();
  readonly #unsentRequests = new PendingRequests();
  /** The callbacks to run if the connection breaks before a response is sent, by request id. */
  readonly #disconnectCallbacks = new Map<number, () => void>();
  readonly #latch: RejectionLatch;
  readonly #requests: ConnectionDirection;
  readonly #responses: ConnectionDirection;
  #messageCount = 0;
  #isBroken: boolean;
  /** Whether the opening side has closed the connection. Requests in flight still arrive. */
  #isClosed = false;

  constructor(options: SimulatedConnectionOptions) {
    const { from, to, between } = options;
    this.#options = options;
    this.#isBroken = !to.isOpen;
    this.#latch = new RejectionLatch(options.term === 0);
    const initialTimes = { lastArrivalMs: 0, cutSinceMs: undefined };
    this.#requests = {
      from: between[0],
      to: between[1],
      end: to,
      queue: [],
      ...initialTimes,
      receive: (bytes) => this.#receiveRequest(bytes),
    };
    this.#responses = {
      from: between[1],
      to: between[0],
      end: from,
      queue: [],
      ...initialTimes,
      receive: (bytes) => this.#receiveResponse(bytes),
    };
  }

  request(request: ForwardRequest, answer: ResponseCallback): void {
    if (this.#isBroken || this.#isClosed) {
      const { clock, from } = this.#options;
      const id = this.#unsentRequests.add(answer);
      const reject = () => this.#unsentRequests.settle(id, transportResponses.notConnected);
      clock.schedule(latencyMs, () => from.isOpen && from.hear(reject));
      return;
    }
    writer.reset();
    encodeForwardRequest(writer, this.#pendingRequests.add(answer), this.#options.term, request);
    this.#send(this.#requests, writer.finish().slice());
  }

  close(): void {
    this.#isClosed = true;
    this.#pendingRequests.settleAll(transportResponses.streamEnded);
    // A closed end hears nothing, but its process may go on to serve other groups.
    if (!this.#options.from.isOpen) this.#unsentRequests.settleAll(transportResponses.notConnected);
  }

  /** Breaks the connection, and notifies the opening side if it is still running. */
  end(): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.#runDisconnectCallbacks();
    const { clock, from, onEnded } = this.#options;
    clock.schedule(latencyMs, () => {
      if (!from.isOpen) return;
      from.hear(() => {
        if (!this.#isClosed) onEnded?.();
        this.#pendingRequests.settleAll(transportResponses.streamEnded);
      });
    });
  }

  #send(direction: ConnectionDirection, bytes: Uint8Array): void {
    const { clock, seed, activeFaults, key } = this.#options;
    const randomBits = draw(seed, purposes.connection, ...key, ++this.#messageCount);
    const { from, to } = direction;
    const message = { from, to, drawn: randomBits, isBroken: false, extraMs: 0 };
    activeFaults.strain(message);
    if (message.isBroken) return this.end();
    const arrivalMs = clock.nowMs + latencyMs + (randomBits % 16) / 16 + message.extraMs;
    direction.lastArrivalMs = Math.max(direction.lastArrivalMs, arrivalMs);
    direction.queue.push(bytes);
    clock.schedule(direction.lastArrivalMs - clock.nowMs, () => this.#deliverNext(direction));
  }

  /** Delivers the next message. If the link stays cut for `cutTimeoutMs`, the connection breaks. */
  #deliverNext(direction: ConnectionDirection): void {
    if (this.#isBroken) return;
    const { clock, activeFaults } = this.#options;
    const { from, to, end } = direction;
    if (!end.isOpen) return this.end();
    if (from === to || !activeFaults.stops(from, to)) {
      direction.cutSinceMs = undefined;
      if (from !== to && activeFaults.holds(from, to, () => this.#deliverNext(direction))) return;
      end.hear(() => direction.receive(direction.queue.shift()!));
      return;
    }
    direction.cutSinceMs ??= clock.nowMs;
    if (clock.nowMs - direction.cutSinceMs >= cutTimeoutMs) return this.end();
    clock.schedule(retransmitIntervalMs, () => this.#deliverNext(direction));
  }

  #receiveRequest(bytes: Uint8Array): void {
    if (!this.#options.to.isOpen) return;
    const { id, term, ...request } = decodeForwardRequest(bytes);
    let hasResponded = false;
    const answer = (response: ForwardAnswer) => {
      hasResponded = true;
      this.#sendResponse(id, this.#latch.record(request, response));
    };
    const whenGone = (run: () => void) => {
      if (hasResponded) return;
      if (this.#isBroken) run();
      else this.#disconnectCallbacks.set(id, run);
    };
    const forwarded = {
      ...request,
      term: term === 0 ? undefined : term,
      answer,
      whenGone,
      link: this,
    };
    const rejection = this.#latch.rejectionOf(request);
    if (rejection !== undefined) answer(rejection);
    else if (!this.#options.onRequest(forwarded)) answer(transportResponses.noHandler);
  }

  #runDisconnectCallbacks(): void {
    const callbacks = [...this.#disconnectCallbacks.values()];
    this.#disconnectCallbacks.clear();
    const { to } = this.#options;
    for (const run of callbacks) if (to.isOpen) to.hear(run);
  }

  #sendResponse(id: number, answer: ForwardAnswer): void {
    this.#disconnectCallbacks.delete(id);
    if (this.#isBroken || !this.#options.to.isOpen) return;
    writer.reset();
    encodeForwardResponse(writer, id, answer);
    this.#send(this.#responses, writer.finish().slice());
  }

  #receiveResponse(bytes: Uint8Array): void {
    const { id, answer } = decodeForwardResponse(bytes);
    if (this.#options.from.isOpen) this.#pendingRequests.settle(id, answer);
  }
}
