/**
 * A simulated TCP socket between a client and a process. Bytes arrive in order, after a short
 * delay, and split at random positions. Either side can stop reading, which the other side sees as
 * backpressure.
 */

import type { ClientSocket } from '../../services/platform/redis/clientSocket.js';
import { draw, purposes } from '../random.js';
import type { VirtualClock } from '../time/virtualClock.js';

export interface SocketClient {
  onData(chunk: Uint8Array): void;
  /** Called once, when the server has closed the socket or has died. */
  onClose(): void;
}

export interface SimulatedSocketOptions {
  readonly clock: VirtualClock;
  readonly seed: number;
  readonly client: SocketClient;
  /** Calls `run` as soon as the server's process can handle input. */
  readonly whenRunning: (run: () => void) => void;
}

/** Minimum latency, in ms. Up to 0.5 ms of jitter is added. */
const latencyMs = 0.25;

export class SimulatedSocket implements ClientSocket {
  readonly address = '127.0.0.1:50000';
  readonly localAddress = '127.0.0.1:6379';
  readonly #options: SimulatedSocketOptions;
  readonly #listeners = new Map<string, ((chunk: Uint8Array) => void)[]>();
  /** The chunks that the client has sent and the server has not read. */
  readonly #inbound: Uint8Array[] = [];
  /** The number of chunks in `#inbound` that have arrived, but that the server has not read. */
  #arrivedCount = 0;
  /** The chunks that the server has written and the client has not read. */
  #outbound: Uint8Array[] = [];
  #drawCount = 0;
  #isPaused = false;
  #isEnding = false;
  #isClosed = false;
  /** The client reads nothing before this time, in virtual ms. */
  #stalledUntilMs = 0;

  constructor(options: SimulatedSocketOptions) {
    this.#options = options;
  }

  /** Sends the client's bytes. A quarter of all sends arrive in two parts. */
  send(bytes: Uint8Array): void {
    const randomBits = this.#draw();
    const splitOffset = randomBits % 4 === 0 ? (randomBits >>> 2) % bytes.length : 0;
    for (const chunk of splitOffset === 0
      ? [bytes]
      : [bytes.slice(0, splitOffset), bytes.slice(splitOffset)]) {
      this.#inbound.push(chunk);
      this.#afterLatency(() => {
        this.#arrivedCount++;
        this.#options.whenRunning(() => this.#deliverInbound());
      });
    }
  }

  /** Makes the client stop reading for `ms`. */
  stall(ms: number): void {
    const { clock } = this.#options;
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, clock.nowMs + ms);
    clock.schedule(ms, () => this.#deliverOutbound());
  }

  on(event: string, listener: (chunk: Uint8Array) => void): void {
    this.#listeners.set(event, [...(this.#listeners.get(event) ?? []), listener]);
  }

  write(bytes: Uint8Array): void {
    if (this.#isClosed || this.#isEnding) return;
    if (this.#outbound.push(bytes) === 1) this.#afterLatency(() => this.#deliverOutbound());
  }

  unsentBytes(): number {
    return this.#outbound.reduce((sum, { length }) => sum + length, 0);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    const { clock, whenRunning } = this.#options;
    this.#isPaused = false;
    clock.schedule(0, () => whenRunning(() => this.#deliverInbound()));
  }

  /** Closes the socket once the buffered bytes are sent. The client then closes its end too. */
  end(): void {
    this.#isEnding = true;
    this.#afterLatency(() => this.#deliverOutbound());
  }

  /** Closes at once, from either side. Bytes in flight are lost. */
  destroy(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#afterLatency(() => {
      this.#options.client.onClose();
      this.#emit('close');
    });
  }

  #deliverInbound(): void {
    while (this.#arrivedCount > 0 && !this.#isPaused && !this.#isClosed) {
      this.#arrivedCount--;
      const chunk = this.#inbound.shift()!;
      for (const listener of this.#listeners.get('data') ?? []) listener(chunk);
    }
  }

  #deliverOutbound(): void {
    const { clock, client } = this.#options;
    if (this.#isClosed || clock.nowMs < this.#stalledUntilMs) return;
    const chunks = this.#outbound;
    this.#outbound = [];
    for (const chunk of chunks) client.onData(chunk);
    if (!this.#isEnding) return this.#emit('drain');
    this.#emit('finish');
    this.destroy();
  }

  #emit(event: 'drain' | 'finish' | 'close'): void {
    this.#options.whenRunning(() => {
      for (const listener of this.#listeners.get(event) ?? []) (listener as () => void)();
    });
  }

  #afterLatency(run: () => void): void {
    this.#options.clock.schedule(latencyMs + (this.#draw() % 16) / 32, run);
  }

  #draw(): number {
    return draw(this.#options.seed, purposes.socket, ++this.#drawCount, 0);
  }
}
