/**
 * A closed-loop load generator over TCP: each response triggers the next request, so a fixed number
 * of operations is always in flight. Requests triggered by one read are sent in one write.
 */
import { connect, type Socket } from 'node:net';
import { percentile } from '../percentile.js';
import { type Drive, type Load, type Stop, silenceMsMax } from './load.js';

/** The protocol-specific part of one connection. Times are in ms. */
export interface LoadProtocol {
  /** Bytes to send before the first request. */
  readonly greeting?: Uint8Array;
  /**
   * Encodes up to `count` requests that start now, and returns how many it encoded. The bytes must
   * not be modified afterwards.
   */
  requests(count: number, nowMs: number): { bytes: Uint8Array; count: number };
  /**
   * Calls `onResponse` with the start time of each request that `chunk` completes, and returns any
   * control frames to send. Throws if an operation failed. `chunk` is overwritten afterwards.
   */
  receive(chunk: Uint8Array, answered: (beganMs: number) => void): Uint8Array | undefined;
}

/** Opens `connections` to a loopback port, and divides `outstanding` evenly among them. */
export async function openClosedLoop(
  port: number,
  connections: number,
  outstanding: number,
  protocol: () => LoadProtocol,
): Promise<Load> {
  const loop = new ClosedLoop();
  const shares = Array.from(
    { length: connections },
    (_, i) => Math.floor(outstanding / connections) + (i < outstanding % connections ? 1 : 0),
  );
  try {
    for (const share of shares.filter((share) => share > 0)) {
      await loop.connect(port, protocol(), share);
    }
  } catch (error) {
    loop.close();
    throw error;
  }
  return loop;
}

interface Connection {
  readonly socket: Socket;
  readonly protocol: LoadProtocol;
  readonly share: number;
}

/** The state of a run in progress. */
interface Running {
  stopAtMs: number;
  readonly operationsMax: number;
  readonly latenciesMs: number[];
  begun: number;
  done(error: Error | undefined): void;
}

const receiveBytes = 64 * 1024;

class ClosedLoop implements Load {
  readonly #connections: Connection[] = [];
  #running: Running | undefined;
  #failure: Error | undefined;
  #heardAtMs = 0;

  connect(port: number, protocol: LoadProtocol, share: number): Promise<void> {
    return new Promise((resolve, reject) => {
      // Reuses one receive buffer; Node would allocate a new one for every read.
      const onread = {
        buffer: new Uint8Array(receiveBytes),
        callback: (length: number, buffer: Uint8Array) => {
          this.#receive(connection, buffer.subarray(0, length));
          return true;
        },
      };
      const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
      const connection = { socket, protocol, share };
      this.#connections.push(connection);
      socket.once('error', reject);
      socket.on('error', ({ message }) => this.#fail(new Error(`port ${port}: ${message}`)));
      socket.on('close', () =>
        this.#fail(new Error(`port ${port}: the server closed the connection`)),
      );
      socket.once('connect', () => {
        if (protocol.greeting !== undefined) socket.write(protocol.greeting);
        resolve();
      });
    });
  }

  async drive(stop: Stop): Promise<Drive> {
    const beganMs = performance.now();
    const cpuBefore = process.cpuUsage();
    const latenciesMs = await this.#drive(stop, beganMs);
    const { user, system } = process.cpuUsage(cpuBefore);
    const seconds = (performance.now() - beganMs) / 1000;
    const sorted = Float64Array.from(latenciesMs).sort();
    return {
      operations: sorted.length,
      seconds,
      cpuSeconds: (user + system) / 1e6,
      p50Ms: percentile(sorted, 50),
      p99Ms: percentile(sorted, 99),
    };
  }

  close(): void {
    this.#fail(new Error('the generator is closed'));
    for (const { socket } of this.#connections) socket.destroy();
  }

  #drive(stop: Stop, beganMs: number): Promise<number[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      const running: Running = {
        stopAtMs: 'ms' in stop ? beganMs + stop.ms : Number.POSITIVE_INFINITY,
        operationsMax: 'operations' in stop ? stop.operations : Number.POSITIVE_INFINITY,
        latenciesMs: [],
        begun: 0,
        done: (error) => {
          clearInterval(watch);
          this.#running = undefined;
          if (error === undefined) resolve(running.latenciesMs);
          else reject(error);
        },
      };
      const end = () => void (running.stopAtMs = 0);
      if ('ended' in stop) stop.ended.then(end, end);
      this.#running = running;
      this.#heardAtMs = beganMs;
      const watch = setInterval(() => this.#watch(), silenceMsMax / 10);
      for (const connection of this.#connections) this.#begin(connection, connection.share);
    });
  }

  #receive(connection: Connection, chunk: Uint8Array): void {
    const nowMs = performance.now();
    this.#heardAtMs = nowMs;
    const latenciesMs = this.#running?.latenciesMs ?? [];
    const before = latenciesMs.length;
    try {
      const reply = connection.protocol.receive(chunk, (beganMs) =>
        latenciesMs.push(nowMs - beganMs),
      );
      if (reply !== undefined) connection.socket.write(reply);
    } catch (error) {
      this.#fail(error as Error);
      return;
    }
    this.#begin(connection, latenciesMs.length - before);
    const running = this.#running;
    if (running !== undefined && running.latenciesMs.length === running.begun)
      running.done(undefined);
  }

  /** Sends up to `count` requests, unless the run is ending. */
  #begin(connection: Connection, count: number): void {
    const running = this.#running;
    const nowMs = performance.now();
    if (running === undefined || nowMs >= running.stopAtMs) return;
    let left = Math.min(count, running.operationsMax - running.begun);
    while (left > 0) {
      const taken = connection.protocol.requests(left, nowMs);
      connection.socket.write(taken.bytes);
      running.begun += taken.count;
      left -= taken.count;
    }
  }

  #watch(): void {
    const silentMs = performance.now() - this.#heardAtMs;
    if (silentMs > silenceMsMax) this.#fail(new Error(`no response within ${silenceMsMax} ms`));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#running?.done(this.#failure);
  }
}
