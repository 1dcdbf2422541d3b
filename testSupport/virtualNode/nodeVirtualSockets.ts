/**
 * Replaces the sockets of `node:net` with streams in virtual time, so that the TCP transport runs
 * unchanged and repeatably. Bytes arrive late and in random parts. A full window delays writes.
 */
import dns from 'node:dns';
import { EventEmitter } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import net, { type LookupFunction } from 'node:net';
import { Duplex } from 'node:stream';
import type { Cancel, Clock } from '../../actors/time/clock.js';
import type { Dice } from '../runs/dice.js';

const createRealServer = net.createServer;
const latencyMs = 0.25;
const socketError = (code: string): Error => Object.assign(new Error(code), { code });

export class VirtualSockets {
  readonly clock: Clock;
  readonly dice: Dice;
  readonly sockets = new Set<VirtualSocket>();
  /** The ports whose connections carry nothing. */
  readonly blockedPorts = new Set<number>();
  readonly #listeners = new Map<number, (socket: VirtualSocket) => void>();
  #lastPort = 30_000;

  constructor(clock: Clock, dice: Dice) {
    this.clock = clock;
    this.dice = dice;
  }

  get openCount(): number {
    return this.sockets.size + this.#listeners.size;
  }

  /** Replaces Node's functions, and returns a function that restores them. */
  install(): () => void {
    const [{ connect, createServer }, { lookup }] = [net, dns];
    const replace = (ofNet: object, ofDns: object): void => {
      Object.assign(net, ofNet);
      Object.assign(dns, ofDns);
      syncBuiltinESMExports();
    };
    const toLoopback: LookupFunction = (_host, _options, done) =>
      queueMicrotask(() => done(null, [{ address: '127.0.0.1', family: 4 }]));
    replace({ connect: this.#connect, createServer: this.#createServer }, { lookup: toLoopback });
    return () => replace({ connect, createServer }, { lookup });
  }

  /** Resets some of the connections to a port, and blocks all until the result is called. */
  block(port: number): () => void {
    this.blockedPorts.add(port);
    for (const socket of this.sockets)
      if (socket.port === port && this.dice.oneIn(4)) socket.destroy(socketError('ECONNRESET'));
    return () => {
      this.blockedPorts.delete(port);
      for (const socket of this.sockets) socket.receiveSoon();
    };
  }

  readonly #connect = (
    options: { host: string; port: number; lookup: LookupFunction } | string,
  ): Duplex => {
    // A folder's lock probes other sockets only if no store of this process holds the folder.
    if (typeof options === 'string')
      return Object.assign(new Duplex(), { setTimeout() {} }).destroy(socketError('ECONNREFUSED'));
    const { host, port, lookup } = options;
    const near = new VirtualSocket(this, port, port);
    const far = new VirtualSocket(this, port, ++this.#lastPort);
    [near.peer, far.peer] = [far, near];
    lookup(host, { all: true }, (error) => {
      const accept = this.#listeners.get(port);
      if (accept !== undefined && error === null) return accept(far);
      far.destroy();
      near.destroy(error ?? socketError('ECONNREFUSED'));
    });
    return near;
  };

  readonly #createServer = (accept: (socket: Duplex) => void): EventEmitter => {
    let boundPort = 0;
    let lock: net.Server | undefined;
    const server: EventEmitter & { listening: boolean } = Object.assign(new EventEmitter(), {
      listening: false,
      unref: () => lock?.unref(),
      listen: (address: { port: number } | { path: string }, done: () => void): unknown => {
        // The locks of a folder are Unix sockets, which stay real.
        if ('path' in address) {
          lock = createRealServer(accept).on('error', (error) => server.emit('error', error));
          return lock.listen(address, done);
        }
        const { port } = address;
        if (this.#listeners.has(port)) return void server.emit('error', socketError('EADDRINUSE'));
        this.#listeners.set(port, accept);
        [boundPort, server.listening] = [port, true];
        queueMicrotask(done);
        return server;
      },
      close: (done: () => void): void => {
        if (lock !== undefined) return void lock.close(done);
        this.#listeners.delete(boundPort);
        server.listening = false;
        queueMicrotask(done);
      },
    });
    return server;
  };
}

class VirtualSocket extends Duplex {
  /** The port of the listener. */
  readonly port: number;
  readonly remotePort: number;
  readonly remoteAddress = '127.0.0.1';
  peer!: VirtualSocket;
  bytesRead = 0;
  /** Whether nothing arrives any more, not even the peer's end. */
  isCut = false;
  readonly #network: VirtualSockets;
  readonly #windowBytes: number;
  /** What the peer has sent. Null marks its end. */
  readonly #incoming: (Buffer | null)[] = [];
  #incomingBytes = 0;
  /** Repeats the write that waits for space in the peer's window. */
  #retryWrite: (() => void) | undefined;
  #cancelReceipt: Cancel | undefined;
  #wantsData = false;

  constructor(network: VirtualSockets, port: number, remotePort: number) {
    super({ allowHalfOpen: false, highWaterMark: 16_384 });
    this.#network = network;
    this.port = port;
    this.remotePort = remotePort;
    this.#windowBytes = network.dice.pick([1, 65_536, 4_000_000]);
    network.sockets.add(this);
  }

  setNoDelay(): void {}

  setKeepAlive(): void {}

  override _writev(writes: { chunk: Buffer }[], done: (error?: Error) => void): void {
    const { peer } = this;
    this.#retryWrite = undefined;
    if (peer.destroyed) return done(socketError('EPIPE'));
    if (peer.#incomingBytes >= peer.#windowBytes) {
      this.#retryWrite = () => this._writev(writes, done);
      return;
    }
    // Like a kernel, copy the bytes only when they are accepted.
    const bytes = Buffer.concat(writes.map(({ chunk }) => chunk));
    const cut = this.#network.dice.between(0, 2 * bytes.length);
    for (const part of [bytes.subarray(0, cut), bytes.subarray(cut)])
      if (part.length > 0) peer.#enqueue(part);
    done();
  }

  override _final(done: () => void): void {
    this.peer.#enqueue(null);
    done();
  }

  override _read(): void {
    this.#wantsData = true;
    this.receiveSoon();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#network.sockets.delete(this);
    this.#cancelReceipt?.();
    this.#retryWrite = undefined;
    this.peer.#enqueue(null);
    this.peer.#retryWrite?.();
    done(error);
  }

  receiveSoon(): void {
    if (this.destroyed || this.#incoming.length === 0) return;
    this.#cancelReceipt ??= this.#network.clock.schedule(latencyMs, () => this.#receive());
  }

  #enqueue(bytes: Buffer | null): void {
    this.#incoming.push(bytes);
    this.#incomingBytes += bytes?.length ?? 0;
    this.receiveSoon();
  }

  #receive(): void {
    this.#cancelReceipt = undefined;
    if (this.isCut || this.#network.blockedPorts.has(this.port)) return;
    while (this.#wantsData && !this.destroyed && this.#incoming.length > 0) {
      const bytes = this.#incoming.shift();
      this.#incomingBytes -= bytes?.length ?? 0;
      this.bytesRead += bytes?.length ?? 0;
      this.#wantsData = this.push(bytes);
    }
    this.peer.#retryWrite?.();
  }
}
