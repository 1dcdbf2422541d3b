/**
 * A closed-loop load generator over TCP: each response triggers the next request, so a fixed number
 * of operations is always in flight. When one socket read yields several responses, the next
 * requests are sent in one write.
 */
import { connect, type Socket } from 'node:net';
import { percentile } from '../percentile.js';
import type { OperationKind } from './workload.js';

/** Creates {@link Load}s that speak the protocol of one benchmarked system. */
export interface LoadGenerator {
  /** Connects to a server. The load will keep `outstanding` operations in flight. */
  open(port: number, kind: OperationKind, outstanding: number): Promise<Load>;
}

/** Open connections that send one kind of operation to one server. */
export interface Load {
  /**
   * Sends operations until `stop`, and resolves after the last response. Rejects if an operation
   * fails, a connection closes, or nothing is received for `responseTimeoutMs`.
   */
  run(stop: StopCondition): Promise<LoadResult>;
  close(): void;
}

/** When to stop sending: after a duration or a number of operations, or when a promise settles. */
export type StopCondition =
  { readonly ms: number } | { readonly operations: number } | { readonly ended: Promise<unknown> };

export interface LoadResult {
  readonly operations: number;
  readonly seconds: number;
  /** CPU time of the generator, user and system. */
  readonly cpuSeconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** A run fails if the server sends nothing for this long. */
const responseTimeoutMs = 20_000;

export function runAndClose(load: Load, stop: StopCondition): Promise<LoadResult> {
  return load.run(stop).finally(() => load.close());
}

/** The protocol-specific part of one connection. Times are in ms. */
export interface LoadProtocol {
  /** Bytes to send before the first request. */
  readonly preface?: Uint8Array;
  /** Encodes up to `count` requests. The returned bytes must not be modified afterwards. */
  encodeRequests(count: number, nowMs: number): { bytes: Uint8Array; count: number };
  /**
   * Parses a received chunk. For each response that the chunk completes, calls `onResponse` with
   * the start time of the request. Returns any control frames to send, and throws if an operation
   * failed. The caller overwrites `chunk` afterwards.
   */
  receive(chunk: Uint8Array, onResponse: (startMs: number) => void): Uint8Array | undefined;
}

/** Opens loopback connections, and divides the `outstanding` operations evenly among them. */
export async function openClosedLoop(
  port: number,
  connections: number,
  outstanding: number,
  createProtocol: () => LoadProtocol,
): Promise<Load> {
  const loop = new ClosedLoop();
  const shares = Array.from(
    { length: connections },
    (_, i) => Math.floor(outstanding / connections) + (i < outstanding % connections ? 1 : 0),
  );
  try {
    for (const share of shares.filter((share) => share > 0)) {
      await loop.connect(port, createProtocol(), share);
    }
  } catch (error) {
    loop.close();
    throw error;
  }
  return loop;
}

interface LoadConnection {
  readonly socket: Socket;
  readonly protocol: LoadProtocol;
  readonly outstanding: number;
}

interface ActiveRun {
  stopAtMs: number;
  readonly operationsMax: number;
  readonly latenciesMs: number[];
  sentCount: number;
  finish(error: Error | undefined): void;
}

const receiveBufferBytes = 64 * 1024;

class ClosedLoop implements Load {
  readonly #connections: LoadConnection[] = [];
  #activeRun: ActiveRun | undefined;
  #failure: Error | undefined;
  #lastReceivedMs = 0;

  connect(port: number, protocol: LoadProtocol, outstanding: number): Promise<void> {
    return new Promise((resolve, reject) => {
      // Reuse one receive buffer. Otherwise, Node would allocate a new one for every read.
      const onread = {
        buffer: new Uint8Array(receiveBufferBytes),
        callback: (length: number, buffer: Uint8Array) => {
          this.#receive(connection, buffer.subarray(0, length));
          return true;
        },
      };
      const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
      const connection = { socket, protocol, outstanding };
      this.#connections.push(connection);
      socket.once('error', reject);
      const fail = (reason: string) => this.#fail(new Error(`port ${port}: ${reason}`));
      socket.on('error', ({ message }) => fail(message));
      socket.on('close', () => fail('the server closed the connection'));
      socket.once('connect', () => {
        if (protocol.preface !== undefined) socket.write(protocol.preface);
        resolve();
      });
    });
  }

  async run(stop: StopCondition): Promise<LoadResult> {
    const startMs = performance.now();
    const cpuBefore = process.cpuUsage();
    const latenciesMs = await this.#collectLatencies(stop, startMs);
    const { user, system } = process.cpuUsage(cpuBefore);
    const seconds = (performance.now() - startMs) / 1000;
    const sortedLatenciesMs = Float64Array.from(latenciesMs).sort();
    return {
      operations: sortedLatenciesMs.length,
      seconds,
      cpuSeconds: (user + system) / 1e6,
      p50Ms: percentile(sortedLatenciesMs, 50),
      p99Ms: percentile(sortedLatenciesMs, 99),
    };
  }

  close(): void {
    this.#fail(new Error('the generator is closed'));
    for (const { socket } of this.#connections) socket.destroy();
  }

  #collectLatencies(stop: StopCondition, startMs: number): Promise<number[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      const activeRun: ActiveRun = {
        stopAtMs: 'ms' in stop ? startMs + stop.ms : Infinity,
        operationsMax: 'operations' in stop ? stop.operations : Infinity,
        latenciesMs: [],
        sentCount: 0,
        finish: (error) => {
          clearInterval(timeoutTimer);
          this.#activeRun = undefined;
          if (error === undefined) resolve(activeRun.latenciesMs);
          else reject(error);
        },
      };
      const stopSending = () => void (activeRun.stopAtMs = 0);
      if ('ended' in stop) stop.ended.then(stopSending, stopSending);
      this.#activeRun = activeRun;
      this.#lastReceivedMs = startMs;
      const timeoutTimer = setInterval(() => this.#checkTimeout(), responseTimeoutMs / 10);
      for (const connection of this.#connections)
        this.#sendRequests(connection, connection.outstanding);
    });
  }

  #receive(connection: LoadConnection, chunk: Uint8Array): void {
    const nowMs = performance.now();
    this.#lastReceivedMs = nowMs;
    const latenciesMs = this.#activeRun?.latenciesMs ?? [];
    const countBefore = latenciesMs.length;
    try {
      const onResponse = (startMs: number) => latenciesMs.push(nowMs - startMs);
      const reply = connection.protocol.receive(chunk, onResponse);
      if (reply !== undefined) connection.socket.write(reply);
    } catch (error) {
      this.#fail(error as Error);
      return;
    }
    this.#sendRequests(connection, latenciesMs.length - countBefore);
    const activeRun = this.#activeRun;
    if (activeRun !== undefined && activeRun.latenciesMs.length === activeRun.sentCount)
      activeRun.finish(undefined);
  }

  /** Sends up to `count` requests, unless the run is ending. */
  #sendRequests(connection: LoadConnection, count: number): void {
    const activeRun = this.#activeRun;
    const nowMs = performance.now();
    if (activeRun === undefined || nowMs >= activeRun.stopAtMs) return;
    let remainingCount = Math.min(count, activeRun.operationsMax - activeRun.sentCount);
    while (remainingCount > 0) {
      const batch = connection.protocol.encodeRequests(remainingCount, nowMs);
      connection.socket.write(batch.bytes);
      activeRun.sentCount += batch.count;
      remainingCount -= batch.count;
    }
  }

  #checkTimeout(): void {
    const silentMs = performance.now() - this.#lastReceivedMs;
    if (silentMs > responseTimeoutMs)
      this.#fail(new Error(`no response within ${responseTimeoutMs} ms`));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#activeRun?.finish(this.#failure);
  }
}
