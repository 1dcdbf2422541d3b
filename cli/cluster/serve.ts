/** `raftchart serve`: one server of a cluster, in this process, until it is told to stop. */
import process from 'node:process';
import { promisify } from 'node:util';
import type { Status } from '../../actors/observing/status.js';
import type { Address } from '../../actors/transport/address.js';
import { tlsFiles } from '../../actors/transport/tcp/nodeTls.js';
import type { Settings } from '../../machines/settings.js';
import { openDoor } from '../../services/kv/checkRedisAuth.js';
import type { KvGroupOptions } from '../../services/kv/kvServerOptions.js';
import { type KvServer, kvServer } from '../../services/kv/nodeKvServer.js';
import { addressText, raftPortOffset } from '../optionValues.js';
import { refuse } from '../refusal.js';
import { assertFounded } from './assertFounded.js';
import { folderContent } from './foundCluster.js';
import { hostedGroups } from './groups/hostedGroups.js';
import { found, type InitOptions } from './init.js';
import { join } from './members/join.js';
import { type ProtectionOptions, tlsPathsOf, tokenIn } from './protection.js';
import { statusIntervalMs } from './report.js';
import { parentProcess, type StopMode, type Supervisor, terminal } from './supervisor.js';

/** Besides what `drainMs` allows, stopping may take so long, ms: a transfer, and a last sync. */
const stopMs = 5_000;

/** Which server this is, and where it keeps and hears what. */
export interface ServeOptions extends Omit<InitOptions, 'servers'>, ProtectionOptions {
  /** As `init` has them; without them, as the folder has them. */
  readonly servers?: InitOptions['servers'];
  /** Where to hear the other servers, if not at the own one of their addresses. */
  readonly listen?: Address;
  readonly redis: Address;
  readonly password?: string;
  /** Whether Redis clients are treated as in Redis Cluster. */
  readonly redisCluster?: boolean;
  /** Whether Redis clients on other machines need none. */
  readonly redisWithoutPassword?: boolean;
  /** Bytes of memory for the data; 0: no limit. */
  readonly maxmemory?: number;
  /** How long answers are waited for when it stops, ms. */
  readonly drainMs: number;
  /** The shortest time without a leader after which there is an election, ms. */
  readonly electionTimeoutMs?: number;
  /** Whether to found it first. */
  readonly bootstrap?: boolean;
  /** Servers of the running cluster to which this one is to be added. */
  readonly join?: readonly Address[];
  /** Where the others will reach it, if not where it listens. */
  readonly address?: Address;
  /** Whether `start` made this process, and is to be told how it goes. */
  readonly supervised?: boolean;
}

/**
 * Answers when the server has been stopped. Rejects with a {@link Refusal} if it cannot start, or
 * fails later.
 */
export async function serve(options: ServeOptions): Promise<void> {
  const { id, cluster, redis } = options;
  const name = `server ${id} of cluster ${cluster} (Redis clients on ${addressText(redis)})`;
  const supervisor = options.supervised === true ? parentProcess() : terminal(name, id);
  try {
    const make = serverMaker(options);
    const { password, redisWithoutPassword: noPasswordBeyondLoopback } = options;
    const flaw = openDoor({ redisHost: redis.host, password, noPasswordBeyondLoopback });
    if (flaw !== undefined) refuse(new Error(flaw));
    await prepare(options);
    await run(make(await hostedGroups(options)), supervisor, options);
  } finally {
    supervisor.close();
  }
}

/** Sees to it that the folder is this server's. */
async function prepare(options: ServeOptions): Promise<void> {
  const { servers = {}, join: addresses } = options;
  if (options.bootstrap === true) return void (await found({ ...options, servers }));
  const isNew = addresses !== undefined && (await folderContent(options.data)).type === 'empty';
  if (!isNew) return assertFounded(options);
  await join({ ...options, join: addresses, address: addressOf(options)! });
}

/** Where the others are to reach a server that was told of no others. */
function addressOf({ address, listen }: ServeOptions): string | undefined {
  const own = address ?? listen;
  return own === undefined ? undefined : addressText(own);
}

/** Makes the server once its groups are known; what is wrong with the options is said now. */
function serverMaker(options: ServeOptions): (groups: readonly KvGroupOptions[]) => KvServer {
  const { id, cluster, servers = {}, listen, data, redis, password, drainMs } = options;
  const tls = tlsPathsOf(options);
  const own = {
    id,
    cluster,
    servers,
    listen: listen === undefined ? undefined : addressText(listen),
    folder: data,
    redisHost: redis.host,
    redisPort: redis.port,
    password,
    isForClusters: options.redisCluster,
    noPasswordBeyondLoopback: options.redisWithoutPassword,
    tls: tls === undefined ? undefined : tlsFiles(tls),
    clientToken: tokenIn(options.clientTokenFile),
    plainTextBeyondLoopback: options.plainTextBeyondLoopback,
    dataBytesMax: options.maxmemory,
    drainMs,
    settings: settingsOf(options.electionTimeoutMs),
  };
  return (groups) => kvServer({ ...own, groups });
}

/** In the proportions of the defaults, so that one number is enough to tune a slow network. */
function settingsOf(electionTimeoutMs: number | undefined): Partial<Settings> | undefined {
  if (electionTimeoutMs === undefined) return undefined;
  const part = (of: number) => Math.round(electionTimeoutMs * of);
  return {
    electionTimeoutMinMs: electionTimeoutMs,
    electionTimeoutMaxMs: 2 * electionTimeoutMs,
    heartbeatMs: part(1 / 4),
    retryMinMs: part(1 / 10),
    retryMaxMs: part(6 / 10),
  };
}

async function run(server: KvServer, supervisor: Supervisor, options: ServeOptions): Promise<void> {
  let isStopping = false;
  let failure: Error | undefined;
  const stopped = new Promise<void>((resolve) => {
    const stop = (mode: StopMode): void => {
      // The same once more must not cut short what has begun.
      if (isStopping && mode === 'handOver') return;
      if (!isStopping) endAfter(options.drainMs + stopMs, supervisor);
      isStopping = true;
      const isLeader = Object.values(server.statuses()).some(({ role }) => role === 'leader');
      // How a transfer fails is a notice; it stops all the same.
      if (mode === 'handOver' && isLeader) server.transfer(undefined, () => server.stop(resolve));
      else server.stop(resolve);
    };
    supervisor.whenToStop(stop);
    server.onFailure((error) => {
      failure = error;
      stop('now');
    });
    server.onRemoval(() => {
      supervisor.report({ type: 'removed' });
      stop('now');
    });
  });
  server.onNotice((notice) => supervisor.report({ type: 'notice', notice }));
  const start = promisify((done: (error: Error | undefined) => void) => server.start(done));
  // What is stopped while it starts does not start: that is no failure.
  await start().catch((error) => isStopping || refuse(error));
  const unwatch = watch(server, supervisor);
  for (const line of waitingLines(server.status(), options)) console.log(line);
  await stopped;
  unwatch();
  if (failure !== undefined) refuse(failure);
}

/** What to do for a server that nobody has added yet; nothing for a member. */
function waitingLines({ id, members }: Status, { join: [known] = [], ...own }: ServeOptions) {
  const address = addressOf(own);
  if (members.length > 0 || known === undefined || address === undefined) return [];
  // As `start` and the manual have it.
  const redis = addressText({ ...known, port: Math.max(1, known.port - raftPortOffset) });
  return [
    'It waits to be added to the cluster. Type, with the Redis address of any member:',
    `  raftchart member add ${id}=${address} --connect ${redis}`,
  ];
}

/** A disk that does not answer would keep the process for ever; what it promised, others keep. */
function endAfter(ms: number, supervisor: Supervisor): void {
  const end = (): never => {
    const line = `did not end within ${ms} ms, since its disk does not answer: ended at once`;
    supervisor.report({ type: 'notice', notice: { about: 'stopping', line } });
    process.exit(1);
  };
  setTimeout(end, ms).unref();
}

/** Reports changes: of role, term or leader at once, of indexes every so often. */
function watch(server: KvServer, supervisor: Supervisor): () => void {
  let last = '';
  const reportStatus = (): void => {
    const groups = server.statuses();
    const text = JSON.stringify(groups);
    if (text !== last) supervisor.report({ type: 'status', status: server.status(), groups });
    last = text;
  };
  supervisor.report({ type: 'listening' });
  reportStatus();
  server.onChange(reportStatus);
  const timer = setInterval(reportStatus, statusIntervalMs);
  return () => clearInterval(timer);
}
