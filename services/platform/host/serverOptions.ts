/** The options of a server process. */
import type { TlsSource } from '../../../actors/transport/tcp/nodeTls.js';
import type { KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Settings } from '../../../machines/state/settings.js';
import type { RedisTlsSource } from '../redis/platform.js';

/**
 * The options of this process's server in one group. A group is a Raft cluster that holds some or
 * all of the keys.
 */
export interface KvGroupOptions {
  /** Name of the cluster; `main/2` is the second group of the sharded cluster `main`. */
  readonly cluster: string;
  /** The Raft addresses (`host:port`) of all servers, including this one, by server id. */
  readonly servers: Readonly<Record<ServerId, string>>;
  /**
   * The address to listen on (`host:port`), if it differs from this server's entry in `servers`.
   */
  readonly listen?: string;
  /** The folder that holds this server's log. */
  readonly folder: string;
}

/** The options that servers of replicated actors and of the store have in common. */
export interface HostOptions {
  /** This server's id, the same in each of its groups. */
  readonly id: ServerId;
  /**
   * The secret of every port that has no credential of its own: the admin port or Redis port, the
   * console, and the Raft port, where native clients pass it as their `token`. Default: none.
   */
  readonly password?: string;
  /**
   * The users, as the text of an ACL file or a function that returns it; see `aclFile`.
   * Default: one user, who may do everything.
   */
  readonly acl?: string | (() => string) | undefined;
  /** Opens the admin port or Redis port to other machines without a `password`. Default false. */
  readonly noPasswordBeyondLoopback?: boolean | undefined;
  /**
   * TLS certificates for the connections of other servers and of native clients. Default: none, in
   * which case connections are unencrypted and limited to this machine.
   */
  readonly tls?: TlsSource | undefined;
  /**
   * The secret of the Raft port, for native clients without a certificate and for servers without
   * `tls`. Default: `password`, unless `tls` is set.
   */
  readonly clientToken?: string | undefined;
  /** The Raft port's earlier secret, which it accepts while you replace it. Default: none. */
  readonly previousSecret?: string | undefined;
  /** Allows connections to other machines without `tls`. Default false. */
  readonly plainTextBeyondLoopback?: boolean | undefined;
  /**
   * `maxmemory`: the memory limit for the data, in bytes. Above it, writes that may grow the data
   * are rejected. 0 means no limit. Default: a third of what remains of the container's or
   * machine's memory after subtracting 256 MiB.
   */
  readonly dataBytesMax?: number | undefined;
  /** How long `stop` waits for activities and for unread replies, in ms. Default 5,000. */
  readonly drainMs?: number | undefined;
  /** Timeouts and limits of the protocol. Default: `defaultSettings`. */
  readonly settings?: Partial<Settings> | undefined;
  /**
   * Receives one line of JSON for each protocol step, before the step takes effect, for validation
   * against the specification (`docs/internals/specification.md`). It must not throw. Default: no
   * trace.
   */
  readonly protocolTrace?: ((line: string) => void) | undefined;
  /**
   * Keeps the cluster at this feature level, so that an upgrade can be undone. Default: the level
   * rises as soon as every server supports it.
   */
  readonly holdLevel?: number | undefined;
}

export const knownHostOptions: KnownOptions<HostOptions> = {
  id: true,
  password: true,
  acl: true,
  noPasswordBeyondLoopback: true,
  tls: true,
  clientToken: true,
  previousSecret: true,
  plainTextBeyondLoopback: true,
  dataBytesMax: true,
  drainMs: true,
  settings: true,
  protocolTrace: true,
  holdLevel: true,
};

export interface KvServerOptions extends KvGroupOptions, HostOptions {
  /** Whether to initialize the folders as a server of a new cluster. For the first start only. */
  readonly bootstrap?: boolean | undefined;
  /** Further groups that this process hosts behind the same Redis port. Default: none. */
  readonly groups?: readonly KvGroupOptions[] | undefined;
  /** The host for Redis clients. Default: 127.0.0.1. */
  readonly redisHost?: string;
  /** The port for Redis clients. */
  readonly redisPort: number;
  /**
   * The Redis address (`host:port`) that cluster clients are given, for NAT and containers.
   * Default: `redisHost` and `redisPort`. A wildcard host is replaced by the Raft address's host.
   */
  readonly announce?: string | undefined;
  /** Certificates for Redis clients, who must then use TLS; see `tlsFiles`. Default: none. */
  readonly redisTls?: RedisTlsSource | undefined;
  /**
   * Treats every Redis client as cluster-aware, as Redis Cluster does: clients are redirected to a
   * slot's leader, and keyspace commands cover only the slots that this process leads. Default
   * false.
   */
  readonly isForClusters?: boolean | undefined;
  /**
   * `maxmemory-clients`: the limit on the buffers of all Redis clients together, in bytes. Above
   * it, the clients that hold the most are closed. 0 means no limit. Default: a quarter of
   * `dataBytesMax`, and at least 128 MiB.
   */
  readonly clientBytesMax?: number | undefined;
}
