/** Connects submitters and workers to a cluster that coordinates jobs. */
import { createClient } from '../../../actors/client/createClient.js';
import { RaftError } from '../../../actors/raftError.js';
import { tcpClientPort } from '../../../actors/transport/tcp/nodeTcpClientPort.js';
import { type TlsOptions, tlsFiles } from '../../../actors/transport/tcp/nodeTls.js';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import type { ActorConnection } from '../../replicated/client/followChanges.js';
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

/**
 * Creates a client that connects on its first request. If no server responds in time, the
 * `RaftError` gives the reason for each server. Throws {@link JobRefused} for invalid options.
 * Requests also reject with `JobRefused` if the cluster runs a different state machine.
 */
export function connectTo(entrance: Entrance): JobsConnection {
  assertKnownOptions('connectTo', entrance, knownEntranceOptions);
  const port = createClientPort(entrance);
  const client = createClient<any, any, any, any>({ port });
  const failureReasons = new Map<string, string>();
  port.notices$.subscribe((notice) => {
    if (notice.type === 'refused') failureReasons.set(notice.peer, notice.reason);
  });
  const withExplanation = <T>(call: Promise<T>): Promise<T> =>
    call.then(
      (result) => {
        failureReasons.clear();
        return result;
      },
      (error: unknown) => {
        throw explainError(error, failureReasons, entrance);
      },
    );
  return {
    execute: (command, call) => withExplanation(client.execute(command, call)),
    query: (query, call) => withExplanation(client.query(query, call)),
    watch: (query, call) => client.watch(query, call),
    stop: () => client.stop(),
  };
}

function createClientPort({
  servers,
  cluster = 'main',
  token,
  tls,
  plainTextBeyondLoopback,
}: Entrance) {
  try {
    return tcpClientPort({
      servers,
      cluster,
      plainTextBeyondLoopback: plainTextBeyondLoopback === true,
      ...(token === undefined ? {} : { token }),
      ...(tls === undefined ? {} : { tls: tlsFiles(tls) }),
    });
  } catch (cause) {
    throw new JobRefused((cause as Error).message, { cause });
  }
}

function explainError(
  error: unknown,
  failureReasons: ReadonlyMap<string, string>,
  { servers }: Entrance,
): unknown {
  // A cluster with another state machine, such as the key-value store, sends replies that cannot be
  // parsed.
  if (error instanceof SyntaxError) {
    const message = `the cluster at ${servers.join()} runs no jobs: use one from "mapreduce serve"`;
    return new JobRefused(message, { cause: error });
  }
  if (!(error instanceof RaftError) || error.code !== 'RAFT_TIMEOUT') return error;
  if (failureReasons.size === 0) return error;
  const details = [...failureReasons]
    .map(([server, reason]) => `${server}: ${reason.replace('; trying the next server', '')}`)
    .join('; ');
  const message = `cannot reach the cluster: ${details}`;
  return new RaftError(error.code, error.outcome, message, { cause: error });
}
