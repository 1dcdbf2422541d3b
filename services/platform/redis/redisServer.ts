/**
 * The Redis front end: serves RESP2 and RESP3 clients over TCP, and translates their requests into
 * commands for the process's service. It reaches the cluster only through a `CommandPort`
 * (`commandPort.ts`), and its sockets through a `RedisPlatform` (`platform.ts`).
 *
 * Path of a request:
 * 1. `resp.ts` parses the bytes of a connection (`connection.ts`) into requests.
 * 2. `commands/dispatch.ts` finds the command and checks arity, the user's rights (`access/`)
 *    and memory. The host has the administrative commands, and a `RedisService` may add others.
 * 3. The handler replies directly (PING, HELLO), or encodes a store command or query.
 *    Inside MULTI, `transaction.ts` queues it instead, and EXEC submits a single command.
 * 4. `pipeline.ts` submits it to the port as early as ordering allows, and queues the reply.
 * 5. `respReply.ts` serializes the replies, which are flushed once per event-loop tick.
 *
 * Invariants:
 * - Replies leave in request order, and a connection's commands appear to run sequentially.
 * - An error reply means that the command had no effect, unless its code is UNKNOWN. Such a write
 *   keeps its connection, because clients send a command again if the connection closes.
 * - An unexpected exception closes the connection that was being served, and no other.
 * - Memory per connection is bounded (`limits.ts`). At a limit, the socket is paused, unless
 *   that would deadlock a client that does not read yet (`readAhead.ts`).
 * - The memory of all connections together is bounded too (`clientMemory.ts`).
 * - A client that half-closes after its last request still gets its replies.
 *
 * Any process serves any key. A connection is cluster-aware once it has sent CLUSTER SLOTS,
 * READONLY or a similar command, and is then redirected with MOVED to a slot's leader
 * (`slotMap.ts`). After READONLY, only its writes are redirected.
 *
 * Limits: there is one database, and no eviction. Few settings have an effect (`settings.ts`).
 */

import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { encoder } from '../../../actors/wire/utf8.js';
import type { RedisStatistics } from '../operations/monitoring/observation.js';
import { AccessControl } from './access/accessControl.js';
import { type AclUsers, usersWithPassword } from './access/aclFile.js';
import { ClientMemory } from './clientMemory.js';
import type { ClientSocket } from './clientSocket.js';
import type { CommandPort } from './commandPort.js';
import { CommandStats } from './commandStats.js';
import { type ConnectionOutput, RedisConnection } from './connection.js';
import { ErrorCounts } from './errorCounts.js';
import { defaultRedisLimits, type RedisLimits } from './limits.js';
import type { ClientListener, RedisPlatform, RedisTlsSource } from './platform.js';
import { ReplyWriter } from './respReply.js';
import { type ClientState, type FrontEnd, type RedisService, zeroTotals } from './session.js';
import { ConfigSettings } from './settings.js';
import { describeUnexpected } from './unexpectedError.js';

/** What a front end provides to its service. */
export interface RedisServiceHost {
  readonly port: CommandPort;
  readonly clock: Clock;
  readonly random: () => number;
  readonly report: (line: string) => void;
}

export interface RedisServerOptions {
  readonly createService: (host: RedisServiceHost) => RedisService;
  readonly port: CommandPort;
  /** Address to listen on. Default 127.0.0.1, because every client has full access. */
  readonly host?: string;
  /** The TCP port to listen on. Default 6379; 0 picks a free port. */
  readonly tcpPort?: number;
  /** Password that clients must send with AUTH or HELLO. Default: none. */
  readonly password?: string;
  /** Loads the users at startup and on ACL LOAD. Default: one user with `password`. */
  readonly loadUsers?: (() => AclUsers) | undefined;
  /** Serves TLS only, with these certificates. Default: plain text. */
  readonly tls?: RedisTlsSource | undefined;
  /** Treats every client as cluster-aware, as Redis Cluster does. Default false. */
  readonly isForClusters?: boolean | undefined;
  /** The `host:port` announced to cluster clients. Default: the address that they connected to. */
  readonly announce?: string | undefined;
  readonly limits?: Partial<RedisLimits>;
  /** How long `close` and a closing connection wait for the client, in ms. Default 2,000. */
  readonly lingerMs?: number;
  /** Logs a one-line notice for the operator, such as a rejected connection. */
  readonly report?: (line: string) => void;
}

/** A Redis server. It accepts connections once `listen` is called. */
export class RedisServer {
  readonly #host: string;
  readonly #requestedPort: number;
  readonly #sockets: SocketSet;
  readonly #listener: ClientListener;
  readonly #frontEnd: FrontEnd;

  constructor(platform: RedisPlatform, options: RedisServerOptions) {
    this.#host = options.host ?? '127.0.0.1';
    this.#requestedPort = options.tcpPort ?? 6379;
    const report = options.report ?? (() => {});
    const sockets = new SocketSet(platform.clock, options.lingerMs ?? 2000, report);
    const frontEnd = createFrontEnd(platform, options, sockets, () => this.tcpPort);
    options.port.whenUnexpected?.((error) => report(describeUnexpected(error)));
    this.#sockets = sockets;
    this.#frontEnd = frontEnd;
    this.#listener = platform.createListener(
      {
        onSocket(socket) {
          try {
            sockets.add(socket, frontEnd);
          } catch (error) {
            report(
              `closed the connection of ${socket.address} after an ${describeUnexpected(error)}`,
            );
            socket.destroy();
          }
        },
        onError: (error) => report(`A client could not connect: ${error.message}.`),
        onFailedHandshake(host, reason) {
          frontEnd.totals.failedHandshakes++;
          report(`the TLS handshake with ${host ?? 'a client'} failed: ${reason}`);
        },
        onTlsNotice: report,
      },
      options.tls,
    );
  }

  /** The bound TCP port; 0 before listening. */
  get tcpPort(): number {
    return this.#listener.tcpPort();
  }

  statistics(): RedisStatistics {
    const { totals, clients, limits } = this.#frontEnd;
    const certificateExpiries = this.#listener.certificateExpiries?.();
    return { ...totals, clients: clients.size, clientsMax: limits.clientsMax, certificateExpiries };
  }

  /**
   * Starts listening. Calls `done` once connections are accepted, or with an error that suggests a
   * remedy.
   */
  listen(done: (error?: Error) => void): void {
    const usersError = this.#frontEnd.access.reload();
    if (usersError !== undefined) return done(usersError);
    try {
      this.#listener.listen(this.#host, this.#requestedPort, (error) => {
        if (error === undefined) done();
        else done(listenErrorFor(`${this.#host}:${this.#requestedPort}`, error));
      });
    } catch (error) {
      done(error as Error);
    }
  }

  /**
   * Stops accepting connections, finishes requests in flight and closes. Idempotent: each `done` is
   * called once all connections have closed.
   */
  close(done: () => void): void {
    this.#listener.close();
    this.#sockets.drain();
    this.#sockets.whenAllClosed(() => {
      this.#frontEnd.service.stop?.();
      done();
    });
  }
}

function listenErrorFor(address: string, cause: Error & { readonly code?: string }): Error {
  const reason = cause.code === 'EADDRINUSE' ? 'that port is already in use' : cause.message;
  const message = `Cannot serve clients on ${address}: ${reason}.`;
  return new Error(`${message} Choose another port or address.`, { cause });
}

/** The least time between two notices about evicted clients, in ms. */
const evictionNoticeIntervalMs = 10_000;

function createFrontEnd(
  platform: RedisPlatform,
  options: RedisServerOptions,
  { clients, errors }: Pick<FrontEnd, 'clients' | 'errors'>,
  tcpPort: () => number,
): FrontEnd {
  const limits = { ...defaultRedisLimits, ...options.limits };
  const { memory } = options.port;
  const report = (line: string) => options.report?.(line);
  const fixedSettings = {
    maxclients: String(limits.clientsMax),
    'maxmemory-clients': String(limits.clientBytesMax),
    'proto-max-bulk-len': String(limits.bulkBytesMax),
    requirepass: options.password === undefined ? '' : '(set)',
  };
  const totals = zeroTotals();
  let quietUntilMs = Number.NEGATIVE_INFINITY;
  const clientMemory = new ClientMemory(limits.clientBytesMax, (count) => {
    totals.evictedClients += count;
    if (platform.clock.monotonicMs() < quietUntilMs) return;
    quietUntilMs = platform.clock.monotonicMs() + evictionNoticeIntervalMs;
    const cause = `the buffers of all clients exceed ${limits.clientBytesMax} bytes`;
    report(`${cause}: closing those that hold the most; see --maxmemory-clients`);
  });
  return {
    port: options.port,
    limits,
    clientMemory,
    isForClusters: options.isForClusters ?? false,
    access: new AccessControl({
      loadUsers: options.loadUsers ?? (() => usersWithPassword(options.password)),
      hasAclFile: options.loadUsers !== undefined,
      clock: platform.clock,
      sha256: platform.sha256,
    }),
    usesTls: options.tls !== undefined,
    settings: new ConfigSettings(fixedSettings, memory, options.port.slowLog),
    clients,
    tcpPort,
    announce: options.announce,
    report,
    service: options.createService({
      port: options.port,
      clock: platform.clock,
      random: () => platform.random(),
      report,
    }),
    startedMs: options.port.wallMs(),
    monotonicMs: () => platform.clock.monotonicMs(),
    schedule: (ms, run) => platform.clock.schedule(ms, run),
    memory: () => platform.memory(),
    random: () => platform.random(),
    totals,
    errors,
    commandStats: new CommandStats(),
  };
}

/** Tracks a server's sockets, and batches their flushes. */
class SocketSet {
  readonly clients = new Map<number, ClientState>();
  readonly errors = new ErrorCounts();
  /** The connection of each open socket, or undefined if the socket was rejected. */
  readonly #connections = new Map<ClientSocket, RedisConnection | undefined>();
  readonly #writer = new ReplyWriter(this.errors);
  readonly #clock: Clock;
  readonly #lingerMs: number;
  readonly #report: (line: string) => void;
  /** Whether hitting the client limit was logged. Reset once usage is below 90% of the limit. */
  #hasReportedFull = false;
  readonly #closeCallbacks: (() => void)[] = [];
  #connectionsToFlush: RedisConnection[] = [];
  #lastId = 0;
  #isDraining = false;
  #cancelDestroy: Cancel | undefined = undefined;

  constructor(clock: Clock, lingerMs: number, report: (line: string) => void) {
    this.#clock = clock;
    this.#lingerMs = lingerMs;
    this.#report = report;
  }

  add(socket: ClientSocket, frontEnd: FrontEnd): void {
    frontEnd.totals.connections++;
    if (this.#isDraining) return socket.destroy();
    socket.on('close', () => this.#remove(socket));
    const { clientsMax } = frontEnd.limits;
    if (this.clients.size < clientsMax) return this.#serve(socket, frontEnd);
    if (!this.#hasReportedFull)
      this.#report(`the limit of ${clientsMax} clients is reached; others are refused`);
    this.#hasReportedFull = true;
    frontEnd.totals.rejectedConnections++;
    this.#reject(socket);
  }

  /**
   * Shuts down every connection gracefully, and destroys the remaining sockets after `lingerMs`.
   */
  drain(): void {
    this.#isDraining = true;
    for (const connection of this.#connections.values()) connection?.shutDown();
    this.#cancelDestroy ??= this.#clock.schedule(this.#lingerMs, () => {
      for (const socket of this.#connections.keys()) socket.destroy();
    });
  }

  whenAllClosed(done: () => void): void {
    this.#closeCallbacks.push(done);
    this.#clock.defer(() => this.#notifyIfAllClosed());
  }

  #serve(socket: ClientSocket, frontEnd: FrontEnd): void {
    const id = ++this.#lastId;
    const { address, localAddress } = socket;
    const output = this.#outputFor(socket, () => connection);
    const connection = new RedisConnection(frontEnd, output, { id, address, localAddress });
    this.#connections.set(socket, connection);
    this.clients.set(id, connection.client);
    if (this.clients.size < frontEnd.limits.clientsMax * 0.9) this.#hasReportedFull = false;
    socket.on('data', connection.push.bind(connection));
    socket.on('end', () => connection.onInputEnd());
    socket.on('drain', () => connection.onDrain());
  }

  #reject(socket: ClientSocket): void {
    this.#connections.set(socket, undefined);
    socket.write(encoder.encode('-ERR max number of clients reached\r\n'));
    this.#closeGracefully(socket);
  }

  #remove(socket: ClientSocket): void {
    const connection = this.#connections.get(socket);
    connection?.onClose();
    if (connection !== undefined) this.clients.delete(connection.client.id);
    this.#connections.delete(socket);
    this.#notifyIfAllClosed();
  }

  #notifyIfAllClosed(): void {
    if (this.#connections.size > 0 || this.#closeCallbacks.length === 0) return;
    this.#cancelDestroy?.();
    for (const done of this.#closeCallbacks.splice(0)) done();
  }

  #outputFor(socket: ClientSocket, connection: () => RedisConnection): ConnectionOutput {
    return {
      write: (bytes) => socket.write(bytes),
      unsentBytes: () => socket.unsentBytes(),
      pause: () => socket.pause(),
      resume: () => socket.resume(),
      scheduleFlush: () => {
        if (this.#connectionsToFlush.push(connection()) === 1)
          this.#clock.defer(() => this.#flush());
      },
      close: () => this.#closeGracefully(socket),
      kill: () => socket.destroy(),
    };
  }

  #flush(): void {
    const connections = this.#connectionsToFlush;
    this.#connectionsToFlush = [];
    for (const connection of connections) connection.flush(this.#writer);
  }

  /**
   * Half-closes the socket, and keeps reading until the client closes too. Closing with unread data
   * sends a reset, which could make the client lose replies.
   */
  #closeGracefully(socket: ClientSocket): void {
    let cancelDestroy: Cancel | undefined;
    socket.on('finish', () => {
      cancelDestroy = this.#clock.schedule(this.#lingerMs, () => socket.destroy());
    });
    socket.on('close', () => cancelDestroy?.());
    socket.end();
    socket.resume();
  }
}
