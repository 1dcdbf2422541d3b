/** Connects submitters and workers to a cluster that coordinates jobs. */
import { RaftError } from '../../../actors/raftError.js';
import { type TlsOptions, tlsFiles } from '../../../actors/transport/tcp/nodeTls.js';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ActorConnection } from '../../replicated/client/followChanges.js';
import { connect } from '../../replicated/server/client/nodeConnect.js';
import { JobRefused } from '../job/jobRefused.js';

/** Connection options: a cluster's addresses and the client's credentials. */
export interface Entrance {
  /** Addresses (`host:port`) of some of the servers. Any one is enough. */
  readonly servers: readonly string[];
  /** The cluster's name. Default: `main`. */
  readonly cluster?: string | undefined;
  /** The shared secret for clients without a certificate. */
  readonly token?: string | undefined;
  /** Paths of PEM files: the servers' CA and, unless a token is used, the client's identity. */
  readonly tls?: Pick<TlsOptions, 'ca' | 'cert' | 'key'> | undefined;
  /** Allows unencrypted connections to other machines. Default: false. */
  readonly plainTextBeyondLoopback?: boolean | undefined;
}

/** A client connection to a cluster that coordinates jobs. */
export interface JobsConnection extends ActorConnection {
  /** Closes all sockets. Idempotent. */
  stop(): Promise<void>;
}

const knownEntranceOptions: KnownOptions<Entrance> = {
  servers: true,
  cluster: true,
  token: true,
  tls: true,
  plainTextBeyondLoopback: true,
};

const connectTimeoutMs = 5_000;

/**
 * Calls `connect`. Rejects with a `RaftError` if no server admits the client, and with {@link
 * JobRefused} if the options are invalid or the servers host no machines.
 */
export async function connectToJobs(entrance: Entrance): Promise<JobsConnection> {
  assertKnownOptions('cluster', entrance, knownEntranceOptions);
  const { servers, cluster = 'main', tls, ...options } = entrance;
  try {
    const timeoutMs = connectTimeoutMs;
    return await connect(servers, { ...options, cluster, tls: tls && tlsFiles(tls), timeoutMs });
  } catch (cause) {
    if (cause instanceof RaftError) throw cause;
    const { message } = cause as Error;
    if (message.includes('host no machines')) {
      const remedy = 'use one from "mapreduce serve"';
      throw new JobRefused(`the cluster at ${servers.join()} runs no jobs: ${remedy}`, { cause });
    }
    if (!message.startsWith('cannot connect')) throw new JobRefused(message, { cause });
    throw new RaftError('RAFT_TIMEOUT', 'notDone', message, { cause });
  }
}
