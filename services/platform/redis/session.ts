/** The state that command handlers see: their connection, and the front end that it belongs to. */

import type { Cancel } from '../../../actors/time/clock.js';
import type { AccessControl } from './access/accessControl.js';
import type { AclUser } from './access/aclFile.js';
import type { ClientMemory } from './clientMemory.js';
import type { CommandPort, OnOutcome } from './commandPort.js';
import type { CommandCounts, CommandStats } from './commandStats.js';
import type { ErrorCounts } from './errorCounts.js';
import type { RedisLimits } from './limits.js';
import type { CommandInfo } from './protocol/commandInfo.js';
import type { Reply } from './protocol/reply.js';
import type { Request } from './protocol/request.js';
import type { RespVersion } from './respReply.js';
import type { ConfigSettings } from './settings.js';
import type { ClientLocation } from './slotMap.js';
import type { QueuedTransaction, WatchedKeys } from './transaction.js';

/**
 * The Redis version whose commands and messages the front end follows. Clients use it to decide
 * which commands to send.
 */
export const redisVersion = '7.4.0';

/** Callbacks around a command's round trip to the cluster. */
export interface CommandHooks {
  /** Called just before the command is submitted. For a write, all earlier reads have completed. */
  readonly beforeSubmit?: () => void;
  /**
   * Converts the cluster's reply into the client's reply. If the cluster did not reply, this
   * function receives an error reply instead.
   */
  readonly transformReply: (reply: Reply, isLoggedWatch?: boolean) => Reply;
}

/** A connection, as seen by the running command. */
export interface RedisSession {
  readonly client: ClientState;
  readonly frontEnd: FrontEnd;
  /** Set while EXEC runs a queued command, which must reply at once. */
  readonly isInTransaction?: boolean;
  /** Queues a reply behind those of earlier requests. */
  reply(reply: Reply): void;
  /** Queues a push message, as for pub/sub. Closes the connection if too many bytes are unread. */
  pushMessage(message: Reply): void;
  /** Submits a store command to the log, and replies with its result. */
  execute(command: Uint8Array, hooks?: CommandHooks): void;
  /** Submits a query, and replies with its result. */
  query(query: Uint8Array, hooks?: CommandHooks): void;
  /** Runs a blocking command after the earlier requests, and before any later one. */
  block(call: BlockingCall): void;
  /** Stops parsing requests until the returned function is called. */
  suspend(): () => void;
  /**
   * Wraps an asynchronous callback of a handler. An exception in the callback is logged and closes
   * this connection, instead of reaching the caller.
   */
  guard<A, B>(callback: (first: A, second?: B) => void): (first: A, second?: B) => void;
  /** Stops reading, and closes once all pending replies have been sent. */
  end(): void;
}

/**
 * Handles a command. It must make exactly one call to the session's `reply`, `execute` or `query`,
 * and must not keep a reference to `request`.
 */
export type CommandHandler = (request: Request, session: RedisSession) => void;

export interface RedisCommand extends CommandInfo {
  /** The command's handler. Undefined if the command can only be called with a subcommand. */
  readonly run: CommandHandler | undefined;
  readonly subcommands: readonly RedisCommand[];
}

/** What a service adds to a Redis front end. */
export interface RedisService {
  readonly findCommand: (request: Request) => RedisCommand | undefined;
  readonly traits: CommandTraits;
  /** The reply to a data command, if the service has none. */
  readonly dataRejection?: Reply;
  /** Returns the reply to a command that a subscribed connection must not run as usual. */
  subscriberModeReply?(
    command: RedisCommand,
    request: Request,
    client: ClientState,
  ): Reply | undefined;
  /** Returns an error if a command would wait too long for its group. */
  busyErrorFor?(command: RedisCommand, request: Request, session: RedisSession): Reply | undefined;
  /** Called after the last connection has closed. */
  stop?(): void;
}

/** What the pipeline of a connection needs to know about encoded commands. */
export interface CommandTraits {
  /** Whether no other command of the connection may be in flight beside this one. */
  isExclusive(command: Uint8Array): boolean;
  mayHaveLongReply(command: Uint8Array): boolean;
  examinesManyKeys(query: Uint8Array): boolean;
  /** Whether a read may go through the log, right behind the writes before it. */
  mayBeLogged(query: Uint8Array, isSingleGroup: boolean): boolean;
  /** Returns the object that decides the same for the WATCH commands of one connection. */
  watchPlacement?(port: CommandPort): {
    onWrite(command: Uint8Array): void;
    onIdle(): void;
    mayBeLogged(watch: Uint8Array): boolean;
  };
}

/** A command that may block. */
export interface BlockingCall {
  /** The form that does not block, which a transaction runs. */
  readonly command: Uint8Array;
  /** `done` is called once. If its reply is undefined, the connection must close. */
  createWaiter(
    guard: (callback: OnOutcome) => OnOutcome,
    done: (reply: Reply | undefined) => void,
  ): BlockedCommand;
}

/** A blocking command in progress, as its connection sees it. */
export interface BlockedCommand {
  readonly request: { readonly keys: readonly string[]; readonly group?: unknown };
  readonly hasBlocked: boolean;
  start(): void;
  interrupt(reply: Reply | undefined): void;
  onInputEnd(): void;
  shutDown(): void;
  onClose(): void;
}

/** The subscriptions of a connection. */
export interface Subscriptions {
  /** The channels, patterns and shard channels. */
  readonly active: readonly [ReadonlySet<string>, ReadonlySet<string>, ReadonlySet<string>];
  readonly isSubscribed: boolean;
  leave(): void;
}

/** Per-connection state and client settings. */
export interface ClientState {
  readonly id: number;
  /**
   * The `host:port` of the client. `localAddress` is that of the server's end of the connection.
   */
  readonly address: string;
  readonly localAddress: string;
  readonly location: ClientLocation;
  /** When the client connected and when it last sent input, in wall-clock ms. */
  readonly connectedMs: number;
  lastActiveMs: number;
  name: string;
  libraryName: string;
  libraryVersion: string;
  protocol: RespVersion;
  /** The connection's user. Undefined if a login is required and has not happened yet. */
  user: AclUser | undefined;
  /** Whether the latest SELECT named a database other than 0. Data commands then fail. */
  wantsOtherDatabase: boolean;
  /** CLIENT REPLY mode. `skip` suppresses only the next command's reply. */
  replyMode: 'on' | 'off' | 'skip';
  /** Whether the current command's reply is suppressed. */
  isSilent: boolean;
  isNoEvict: boolean;
  isNoTouch: boolean;
  lastCommand: string;
  /** The counters for the current command's reply. Undefined if it was rejected or queued. */
  counts: CommandCounts | undefined;
  /** When the current command was parsed, in monotonic ms. */
  commandStartedMs: number;
  /** Whether the client understands slots, and so can be redirected with MOVED. */
  isClusterAware: boolean;
  /** Whether the client has sent READONLY, so that its reads are not redirected. */
  readsAnywhere: boolean;
  /** The transaction opened by MULTI, if any. */
  transaction: QueuedTransaction | undefined;
  watchedKeys: WatchedKeys | undefined;
  /** The connection's subscriptions. Undefined until its first SUBSCRIBE. */
  subscriber: Subscriptions | undefined;
  /** The blocking command in progress, if any. */
  waiter: BlockedCommand | undefined;
  /** Returns how many bytes of unparsed requests and of unsent replies the connection holds. */
  readonly buffered: () => { readonly requestBytes: number; readonly replyBytes: number };
  /** Closes the connection immediately. */
  kill(): void;
}

/** State shared by all connections of a Redis front end. */
export interface FrontEnd {
  readonly port: CommandPort;
  readonly limits: RedisLimits;
  readonly clientMemory: ClientMemory;
  readonly service: RedisService;
  /** Whether every client is treated as cluster-aware, as in Redis Cluster. */
  readonly isForClusters: boolean;
  readonly access: AccessControl;
  readonly usesTls: boolean;
  readonly settings: ConfigSettings;
  readonly clients: ReadonlyMap<number, ClientState>;
  tcpPort(): number;
  /** The `host:port` to announce to cluster clients, if the operator configured one. */
  readonly announce?: string | undefined;
  /** Logs a one-line notice for the operator. */
  report(line: string): void;
  /** When the front end started, in wall-clock ms. */
  readonly startedMs: number;
  monotonicMs(): number;
  schedule(ms: number, run: () => void): Cancel;
  /** Memory use of the process: heap plus external memory, and resident set size. */
  memory(): { readonly usedBytes: number; readonly residentBytes: number };
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Counters since the start or the last CONFIG RESETSTAT. */
  readonly totals: RedisTotals;
  readonly errors: ErrorCounts;
  readonly commandStats: CommandStats;
}

export interface RedisTotals {
  connections: number;
  commands: number;
  /** The number of connections that were rejected because `maxclients` was reached. */
  rejectedConnections: number;
  /** The number of connections that were closed because of `maxmemory-clients`. */
  evictedClients: number;
  failedLogins: number;
  failedHandshakes: number;
  /** The number of commands that the ACL has denied, not counting commands inside scripts. */
  deniedCommands: number;
}

export function zeroTotals(): RedisTotals {
  return {
    connections: 0,
    commands: 0,
    rejectedConnections: 0,
    evictedClients: 0,
    failedLogins: 0,
    failedHandshakes: 0,
    deniedCommands: 0,
  };
}
