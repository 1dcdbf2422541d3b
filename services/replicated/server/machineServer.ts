/** The options and the result of `serveMachines`. */
import type { Status } from '../../../actors/observing/status.js';
import type { ListenerTlsOptions } from '../../../actors/transport/tcp/nodeTlsFiles.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { HostOptions } from '../../platform/host/serverOptions.js';
import type { Client, HasMachines } from '../clientTypes.js';

/** The options of {@link serveMachines}. */
export interface ServeMachinesOptions extends HostOptions {
  /** The folder that holds this server's data. */
  readonly folder: string;
  /** The address to listen on (`host:port`). Default: this server's entry in `servers`. */
  readonly listen?: string;
  /** Name of the cluster. Default: `main`. */
  readonly cluster?: string | undefined;
  /**
   * The addresses (`host:port`) of all servers in the first group, by id. Each further group uses
   * ports 10 above the previous one. Default: the addresses that the folder holds.
   */
  readonly servers?: Readonly<Record<ServerId, string>> | undefined;
  /** Whether to initialize the folder as a server of a new cluster. For the first start only. */
  readonly bootstrap?: boolean | undefined;
  /** With `bootstrap`: the number of groups that share the instances. Default: 1. */
  readonly groups?: number | undefined;
  /** The port for `raftchart status`, `member`, `shards` and `backup`. Default: none. */
  readonly adminPort?: number | undefined;
  /** The host of the admin port. Default: 127.0.0.1. */
  readonly adminHost?: string | undefined;
  /** Certificates for the admin port, which then needs TLS; see `tlsFiles`. Default: none. */
  readonly adminTls?: ListenerTlsOptions | (() => ListenerTlsOptions) | undefined;
  /**
   * The address (`host:port`) at which commands reach the admin port, for NAT and containers.
   * Default: `adminHost` and `adminPort`. A wildcard host is replaced by the Raft address's host.
   */
  readonly announce?: string | undefined;
}

/**
 * A running server. It is a client of the instances of all groups, and can be passed to
 * `createMonitoringHandler` and `logEvents`.
 */
export interface MachineServer<R extends HasMachines = any> extends Client<R> {
  /** The status of the server in its first group. */
  status(): Status;
  /**
   * Resolves when the server has stopped: after `stop`, or after its removal from the cluster.
   * Rejects if it stops on an error. Unless that is handled, it ends the process.
   */
  readonly stopped: Promise<void>;
  /**
   * Waits up to 3 s for the watchers' queued events. Then gives running activities `drainMs` to
   * end, transfers leadership, and stops. Idempotent.
   */
  stop(): Promise<void>;
}
