/**
 * The Redis front end: serves RESP2 and RESP3 clients over TCP, and translates their requests into
 * commands for the key-value store. It reaches the cluster only through a `CommandPort`
 * (`commandPort.ts`), and this is its only file that uses sockets.
 *
 * Path of a request:
 * 1. `resp.ts` parses the bytes of a connection (`connection.ts`) into requests.
 * 2. `commands/commandTable.ts` finds the command and checks arity, authentication and memory.
 * 3. The handler replies directly (PING, HELLO), or encodes a store command or query.
 *    Inside MULTI, `transaction.ts` queues it instead, and EXEC submits a single command.
 * 4. `pipeline.ts` submits it to the port as early as ordering allows, and queues the reply.
 * 5. `respReply.ts` serializes the replies, which are flushed once per event-loop tick.
 *
 * Invariants:
 * - Replies leave in request order, and a connection's commands appear to run sequentially.
 * - An error reply means that the command had no effect. If the outcome of a write is unknown,
 *   the connection is closed without a reply, as it would be by a crash of Redis.
 * - Memory per connection is bounded (`limits.ts`). At a limit, the socket is paused.
 * - A client that half-closes after its last request still gets its replies.
 *
 * Any process serves any key. A connection is cluster-aware once it has sent CLUSTER SLOTS,
 * READONLY or a similar command, and is then redirected with MOVED to a slot's leader
 * (`slotMap.ts`).
 *
 * Limits: strings only, one database, and one user with an optional password. There is no pub/sub,
 * scripting or eviction. CONFIG SET stores values but has no effect.
 */
import { createServer, type Socket } from 'node:net';
import type { CommandPort } from './commandPort.js';
import { Connection, type ConnectionOutput } from './connection.js';
import { defaultLimits, type FrontLimits } from './limits.js';
import { ReplyWriter } from './respReply.js';
import type { Client, Front } from './session.js';
import { Settings } from './settings.js';

const listenerOptions = {
  // A client that has sent its last request can still receive replies.
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  /** Idle time before the first TCP keepalive probe, in ms. */
  keepAliveInitialDelay: 300_000,
};

export interface RedisServerOptions {
  readonly port: CommandPort;
  /** Address to listen on. Default 127.0.0.1, because every client has full access. */
  readonly host?: string;
  /** Default 6379; 0 picks a free port. */
  readonly tcpPort?: number;
  /** Password that clients must send with AUTH or HELLO. Default: none. */
  readonly password?: string;
  /** Treats every client as cluster-aware, as Redis Cluster does. Default false. */
  readonly isForClusters?: boolean | undefined;
  readonly limits?: Partial<FrontLimits>;
  /** How long `close` and a closing connection wait for the client, in ms. Default 2,000. */
  readonly lingerMs?: number;
  /** Logs a one-line notice for the operator, such as a rejected connection. */
  readonly report?: (line: string) => void;
}

export interface RedisServer {
  /** Calls `done` once connections are accepted, or with an error that suggests a remedy. */
  listen(done: (error?: Error) => void): void;
  /** The bound TCP port; 0 before listening. */
  readonly tcpPort: number;
  /**
   * Stops accepting connections, finishes requests in flight and closes. Idempotent: each `done` is
   * called once all connections have closed.
   */
  close(done: () => void): void;
}

/** Creates a server. It accepts connections once `listen` is called. */
export function redisServer(options: RedisServerOptions): RedisServer {
  const host = options.host ?? '127.0.0.1';
  const wantedPort = options.tcpPort ?? 6379;
  const report = options.report ?? (() => {});
  const sockets = new Sockets(options.lingerMs ?? 2000, report);
  const listener = createServer(listenerOptions);
  const tcpPort = () => tcpPortOf(listener.address());
  const front = newFront(options, sockets.clients, tcpPort);
  let onListening: ((error?: Error) => void) | undefined;

  listener.on('connection', (socket) => sockets.add(socket, front));
  listener.on('error', (error: NodeJS.ErrnoException) => {
    const done = onListening;
    onListening = undefined;
    if (done === undefined) report(`A Redis client could not connect: ${error.message}.`);
    else done(cannotListen(`${host}:${wantedPort}`, error));
  });

  return {
    get tcpPort() {
      return tcpPort();
    },
    listen(done) {
      onListening = done;
      listener.listen(wantedPort, host, () => {
        onListening = undefined;
        done();
      });
    },
    close(done) {
      if (listener.listening) listener.close();
      sockets.drain();
      sockets.whenGone(done);
    },
  };
}

function cannotListen(place: string, cause: NodeJS.ErrnoException): Error {
  const reason = cause.code === 'EADDRINUSE' ? 'another program listens there' : cause.message;
  const what = `Cannot serve Redis clients on ${place}: ${reason}.`;
  return new Error(`${what} Choose another port or address.`, { cause });
}

function newFront(
  options: RedisServerOptions,
  clients: ReadonlyMap<number, Client>,
  tcpPort: () => number,
): Front {
  const limits = { ...defaultLimits, ...options.limits };
  const { memory } = options.port;
  const settings = new Settings({
    ...(memory === undefined ? {} : { maxmemory: String(memory.maxBytes) }),
    maxclients: String(limits.clientsMax),
    'proto-max-bulk-len': String(limits.bulkBytesMax),
    requirepass: options.password === undefined ? '' : '(set)',
  });
  return {
    port: options.port,
    limits,
    isForClusters: options.isForClusters ?? false,
    password: options.password,
    settings,
    clients,
    get tcpPort() {
      return tcpPort();
    },
    startedMs: options.port.wallMs(),
    memory() {
      const { heapUsed, external, rss } = process.memoryUsage();
      return { usedBytes: heapUsed + external, residentBytes: rss };
    },
    random: () => Math.random(),
    totals: { connections: 0, commands: 0 },
  };
}

/** Tracks a server's sockets, and batches their flushes. */
class Sockets {
  readonly clients = new Map<number, Client>();
  /** Rejected sockets map to undefined. */
  readonly #connections = new Map<Socket, Connection | undefined>();
  readonly #writer = new ReplyWriter();
  readonly #lingerMs: number;
  readonly #report: (line: string) => void;
  /** Suppresses repeated notices about the client limit until usage falls below 90%. */
  #isFull = false;
  readonly #onGone: (() => void)[] = [];
  #awake: Connection[] = [];
  #lastId = 0;
  #isDraining = false;
  #cutter: NodeJS.Timeout | undefined = undefined;

  constructor(lingerMs: number, report: (line: string) => void) {
    this.#lingerMs = lingerMs;
    this.#report = report;
  }

  add(socket: Socket, front: Front): void {
    front.totals.connections++;
    // Socket errors are not logged. A 'close' event follows.
    socket.on('error', () => socket.destroy());
    if (this.#isDraining) return void socket.destroy();
    socket.on('close', () => this.#forget(socket));
    const { clientsMax } = front.limits;
    if (this.clients.size < clientsMax) return this.#serve(socket, front);
    if (!this.#isFull)
      this.#report(`the limit of ${clientsMax} clients is reached; others are refused`);
    this.#isFull = true;
    this.#refuse(socket);
  }

  /**
   * Shuts down every connection gracefully, and destroys the remaining sockets after `lingerMs`.
   */
  drain(): void {
    this.#isDraining = true;
    for (const connection of this.#connections.values()) connection?.drain();
    this.#cutter ??= setTimeout(() => {
      for (const socket of this.#connections.keys()) socket.destroy();
    }, this.#lingerMs);
  }

  whenGone(done: () => void): void {
    this.#onGone.push(done);
    setImmediate(() => this.#tellIfGone());
  }

  #serve(socket: Socket, front: Front): void {
    const id = ++this.#lastId;
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    const localAddress = `${socket.localAddress}:${socket.localPort}`;
    const output = this.#output(socket, () => connection);
    const connection = new Connection(front, output, { id, address, localAddress });
    this.#connections.set(socket, connection);
    this.clients.set(id, connection.client);
    if (this.clients.size < front.limits.clientsMax * 0.9) this.#isFull = false;
    socket.on('data', (chunk: Buffer) => connection.push(chunk));
    socket.on('end', () => connection.inputOver());
    socket.on('drain', () => connection.drained());
  }

  #refuse(socket: Socket): void {
    this.#connections.set(socket, undefined);
    socket.write('-ERR max number of clients reached\r\n');
    closeGently(socket, this.#lingerMs);
  }

  #forget(socket: Socket): void {
    const connection = this.#connections.get(socket);
    connection?.closed();
    if (connection !== undefined) this.clients.delete(connection.client.id);
    this.#connections.delete(socket);
    this.#tellIfGone();
  }

  #tellIfGone(): void {
    if (this.#connections.size > 0 || this.#onGone.length === 0) return;
    clearTimeout(this.#cutter);
    for (const done of this.#onGone.splice(0)) done();
  }

  #output(socket: Socket, connection: () => Connection): ConnectionOutput {
    return {
      write: (bytes) => socket.write(bytes),
      unsentBytes: () => socket.writableLength,
      pause: () => socket.pause(),
      resume: () => socket.resume(),
      wake: () => {
        if (this.#awake.push(connection()) === 1) setImmediate(() => this.#flush());
      },
      close: () => closeGently(socket, this.#lingerMs),
      kill: () => socket.destroy(),
    };
  }

  #flush(): void {
    const awake = this.#awake;
    this.#awake = [];
    for (const connection of awake) connection.flush(this.#writer);
  }
}

/**
 * Half-closes the socket, and keeps reading until the client closes too. Closing with unread data
 * sends a reset, which could make the client lose replies.
 */
function closeGently(socket: Socket, lingerMs: number): void {
  let timer: NodeJS.Timeout | undefined;
  socket.once('finish', () => {
    timer = setTimeout(() => socket.destroy(), lingerMs);
  });
  socket.once('close', () => clearTimeout(timer));
  socket.end();
  socket.resume();
}

function tcpPortOf(address: ReturnType<ReturnType<typeof createServer>['address']>): number {
  return address === null || typeof address === 'string' ? 0 : address.port;
}
