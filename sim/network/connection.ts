/**
 * A simulated TCP-like connection. Requests and responses are encoded with the production codec and
 * arrive in order, without loss or duplication, but possibly late. The connection breaks when
 * either end dies, when its link is cut for too long, or at random under packet loss. Requests
 * without a response then have an unknown outcome.
 */

import {
  decodeAnswer,
  decodeRequest,
  encodeAnswer,
  encodeRequest,
} from '../../actors/transport/forwardFormat.js';
import { answers, PendingAnswers, type TakeAnswer } from '../../actors/transport/pendingAnswers.js';
import type {
  ForwardAnswer,
  Forwarded,
  ForwardRequest,
  ForwardStream,
} from '../../actors/transport/transport.js';
import { ByteWriter } from '../../actors/wire/bytes.js';
import { draw, purposes } from '../chance.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Weather } from './activeFaults.js';

/** Minimum latency, in ms. Up to 1 ms of jitter is added. */
const latencyMs = 1;
/** Retransmission interval while the link is cut, in ms. */
const resendMs = 20;
/** The connection breaks once its link has been cut for this long, in ms. */
const cutMs = 200;

/** One end of a connection: a server process or a client. */
export interface ConnectionEnd {
  /** Whether this end is still running. */
  readonly isOpen: boolean;
  /** Calls `run` as soon as this end can process input. */
  hear(run: () => void): void;
}

export interface ConnectionOptions {
  readonly clock: VirtualClock;
  readonly weather: Weather;
  readonly seed: number;
  /** Identifies the connection within its run, and keys its random draws. */
  readonly key: readonly [link: number, count: number];
  readonly from: ConnectionEnd;
  readonly to: ConnectionEnd;
  /** The servers at which the two ends are located. Cutting their link cuts the connection. */
  readonly between: readonly [from: number, to: number];
  /** The term of the leader that the requests are meant for; 0 for any leader. */
  readonly term: number;
  /** Called for each arriving request. Returns false if there is no listener. */
  readonly arrived: (request: Forwarded) => boolean;
  /** Called when the connection breaks, unless the dialer has closed it. */
  readonly ended?: (() => void) | undefined;
}

/** The messages in flight in one direction, in order. */
interface Direction {
  readonly from: number;
  readonly to: number;
  readonly end: ConnectionEnd;
  readonly take: (bytes: Uint8Array) => void;
  readonly queue: Uint8Array[];
  lastMs: number;
  cutSinceMs: number | undefined;
}

export class Connection implements ForwardStream {
  readonly #options: ConnectionOptions;
  readonly #pending = new PendingAnswers();
  /** By request id, the callbacks to run if the connection breaks before the response is sent. */
  readonly #whenGone = new Map<number, () => void>();
  readonly #there: Direction;
  readonly #back: Direction;
  #messages = 0;
  #isOver: boolean;
  /** Whether the dialer has closed the connection. Requests already sent still arrive. */
  #isClosed = false;

  constructor(options: ConnectionOptions) {
    const { from, to, between } = options;
    this.#options = options;
    this.#isOver = !to.isOpen;
    const begin = { lastMs: 0, cutSinceMs: undefined };
    this.#there = {
      from: between[0],
      to: between[1],
      end: to,
      queue: [],
      ...begin,
      take: (bytes) => this.#arrive(bytes),
    };
    this.#back = {
      from: between[1],
      to: between[0],
      end: from,
      queue: [],
      ...begin,
      take: (bytes) => this.#answered(bytes),
    };
  }

  request(request: ForwardRequest, answer: TakeAnswer): void {
    if (this.#isOver || this.#isClosed) {
      const { clock, from } = this.#options;
      clock.schedule(latencyMs, () => from.isOpen && from.hear(() => answer(answers.notConnected)));
      return;
    }
    const writer = new ByteWriter();
    encodeRequest(writer, this.#pending.add(answer), this.#options.term, request);
    this.#send(this.#there, writer.finish().slice());
  }

  close(): void {
    this.#isClosed = true;
    this.#pending.settleAll(answers.streamEnded);
  }

  /** Breaks the connection, and notifies the dialer if it is still running. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#tellGone();
    const { clock, from, ended } = this.#options;
    clock.schedule(latencyMs, () => {
      if (!from.isOpen) return;
      from.hear(() => {
        if (!this.#isClosed) ended?.();
        this.#pending.settleAll(answers.streamEnded);
      });
    });
  }

  #send(direction: Direction, bytes: Uint8Array): void {
    const { clock, seed, weather, key } = this.#options;
    const drawn = draw(seed, purposes.connection, ...key, ++this.#messages);
    const { from, to } = direction;
    const strain = { from, to, drawn, isBroken: false, extraMs: 0 };
    weather.strain(strain);
    if (strain.isBroken) return this.end();
    const atMs = clock.nowMs + latencyMs + (drawn % 16) / 16 + strain.extraMs;
    direction.lastMs = Math.max(direction.lastMs, atMs);
    direction.queue.push(bytes);
    clock.schedule(direction.lastMs - clock.nowMs, () => this.#pass(direction));
  }

  /**
   * Delivers the next message, or retries while the link is cut, until the connection times out.
   */
  #pass(direction: Direction): void {
    if (this.#isOver) return;
    const { clock, weather } = this.#options;
    const { from, to, end } = direction;
    if (!end.isOpen) return this.end();
    if (from === to || !weather.stops(from, to)) {
      direction.cutSinceMs = undefined;
      if (from !== to && weather.holds(from, to, () => this.#pass(direction))) return;
      end.hear(() => direction.take(direction.queue.shift()!));
      return;
    }
    direction.cutSinceMs ??= clock.nowMs;
    if (clock.nowMs - direction.cutSinceMs >= cutMs) return this.end();
    clock.schedule(resendMs, () => this.#pass(direction));
  }

  #arrive(bytes: Uint8Array): void {
    if (!this.#options.to.isOpen) return;
    const { id, term, ...request } = decodeRequest(bytes);
    let isAnswered = false;
    const answer = (given: ForwardAnswer) => {
      isAnswered = true;
      this.#answer(id, given);
    };
    const whenGone = (run: () => void) => {
      if (isAnswered) return;
      if (this.#isOver) run();
      else this.#whenGone.set(id, run);
    };
    const forwarded = { ...request, term: term === 0 ? undefined : term, answer, whenGone };
    if (!this.#options.arrived(forwarded)) answer(answers.nobodyListens);
  }

  /** Runs the `whenGone` callbacks, unless the server has died. */
  #tellGone(): void {
    const whenGone = [...this.#whenGone.values()];
    this.#whenGone.clear();
    const { to } = this.#options;
    for (const run of whenGone) if (to.isOpen) to.hear(run);
  }

  #answer(id: number, answer: ForwardAnswer): void {
    this.#whenGone.delete(id);
    if (this.#isOver || !this.#options.to.isOpen) return;
    const writer = new ByteWriter();
    encodeAnswer(writer, id, answer);
    this.#send(this.#back, writer.finish().slice());
  }

  #answered(bytes: Uint8Array): void {
    const { id, answer } = decodeAnswer(bytes);
    if (this.#options.from.isOpen) this.#pending.settle(id, answer);
  }
}
