/** `raftchart serve`: runs one server of a cluster in this process until it is stopped. */
import process from 'node:process';
import { promisify } from 'node:util';
import type { Address } from '../../../actors/transport/address.js';
import { tlsFiles } from '../../../actors/transport/tcp/nodeTls.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Settings } from '../../../machines/settings.js';
import { hasMachinesMarker } from '../../../services/kv/process/nodeKvFolder.js';
import { type KvServer, kvServer } from '../../../services/kv/process/nodeKvServer.js';
import {
  isGroupRemoved,
  markGroupRemoved,
  removedGroupText,
} from '../../../services/kv/process/nodeRemovedGroups.js';
import type { KvGroupOptions } from '../../../services/kv/process/server/kvServerOptions.js';
import type { LogLevel, LogRecord } from '../../../services/operations/monitoring/logger.js';
import { sourceOf } from '../../../services/operations/monitoring/source.js';
import { firstGroup } from '../../../services/sharding/admin/groupName.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { type AnnouncedAddress, addressText } from '../../optionValues.js';
import { groupAddress, groupAddresses } from '../client/groupPorts.js';
import {
  assertBootstrapped,
  assertFolderOwner,
  readFolderContent,
  readGroupFolders,
} from '../config/dataFolder.js';
import { liveViewOptionsOf } from '../config/liveViewOptions.js';
import { loadRedisProtection } from '../config/redisProtection.js';
import { type ProtectionOptions, readTokenFile, tlsPathsOf } from '../config/securityOptions.js';
import { fetchMembership, prepareJoin } from '../members/join.js';
import { joinInstructions } from '../members/joinAdvice.js';
import { HttpPort } from './httpPort.js';
import { bootstrapFolder, type InitOptions } from './init.js';
import type { MachinesApp } from './machinesApp.js';
import type { ServerSettings } from './serverProcess.js';
import {
  ipcSupervisor,
  type LogFlags,
  type StopMode,
  type Supervisor,
  terminalSupervisor,
} from './supervisor.js';
import { statusIntervalMs } from './supervisorMessages.js';
import { waitForInit } from './waitForInit.js';

/** Extra time after `drainMs` in which a shutdown may transfer leadership and sync the log. */
const shutdownGraceMs = 5_000;

/** The placeholder in log lines for a server whose id is not known yet. */
const unknownId = '?';

export interface ResolvedServeOptions
  extends Omit<InitOptions, 'servers'>,
    ProtectionOptions,
    ServerSettings,
    LogFlags {
  /**
   * The servers' addresses in the first Raft group, from which those in the other groups are
   * derived. Default: the addresses stored in each group's folder.
   */
  readonly servers?: InitOptions['servers'];
  /** Where to listen for other servers. Default: this server's address in `servers`. */
  readonly listen?: Address;
  readonly redis: Address;
  /** The Redis address advertised to cluster clients and the CLI. Default port: as in `redis`. */
  readonly announce?: AnnouncedAddress;
  /** Whether to accept Redis clients from other machines without a password. */
  readonly redisWithoutPassword?: boolean;
  /** How long shutdown waits for requests in flight. */
  readonly drainMs: number;
  readonly electionTimeoutMs?: number;
  /** Whether to initialize the data folder first. */
  readonly bootstrap?: boolean;
  /** Addresses of servers in the running cluster that this server joins. */
  readonly join?: readonly Address[];
  /** The address that this server advertises to the other servers. Default: `listen`. */
  readonly address?: Address;
  /** Whether `raftchart start` spawned this process and expects reports over IPC. */
  readonly supervised?: boolean;
  /** The address for the live view, metrics and probes. Default: none. */
  readonly http?: Address;
  /** Whether to wait while the data folder is empty. */
  readonly waitForInit?: boolean;
  /** The module whose machines the server hosts instead of keys. */
  readonly machines?: string;
  /** The address for the web handler of those machines. Default: none. */
  readonly web?: Address;
}

/** The options as given. With `--wait-for-init`, `id` may be absent and comes from the folder. */
export type ServeOptions = Omit<ResolvedServeOptions, 'id'> & { readonly id?: ServerId };

interface ProcessContext {
  readonly supervisor: Supervisor;
  readonly http: HttpPort | undefined;
  app?: MachinesApp;
  /** Logs a message about the whole process. */
  readonly log: (level: LogLevel, message: string, details?: Partial<LogRecord>) => void;
  onStopRequest: (mode: StopMode) => void;
}

/** Resolves when the server has stopped. Rejects with a {@link CliError} if it fails. */
export async function serve(options: ServeOptions): Promise<void> {
  const { cluster: group } = options;
  let id = options.id ?? unknownId;
  const supervisor =
    options.supervised === true ? ipcSupervisor(id, group) : terminalSupervisor(options, () => id);
  const processContext: ProcessContext = {
    supervisor,
    http: options.http && new HttpPort(),
    log(level, message, details) {
      const record = { level, server: id, group, isProcessWide: true, message, ...details };
      supervisor.report({ type: 'log', record });
    },
    // Nothing needs shutting down yet. Exit explicitly, as PID 1 ignores unhandled signals.
    onStopRequest: () => process.exit(0),
  };
  supervisor.onStopRequest((mode) => processContext.onStopRequest(mode));
  try {
    if (options.machines !== undefined) {
      const { MachinesApp } = await import('./machinesApp.js');
      processContext.app = await MachinesApp.load(options.machines, options.web);
    }
    const createServer = serverFactory(options, processContext.app?.createServer);
    await processContext.http?.listen(options.http!);
    if (options.waitForInit === true) {
      const storedId = await waitForInit(options.data, () =>
        logWaitingForInit(options, processContext),
      );
      id = options.id ?? storedId;
    }
    await serveFolder({ ...options, id }, (groups) => createServer(id, groups), processContext);
  } catch (error) {
    if (!(error instanceof CliError) || options.logFormat !== 'json') throw error;
    processContext.log('error', error.message);
    process.exitCode = error.exitCode;
  } finally {
    processContext.app?.close();
    processContext.http?.close();
    supervisor.close();
  }
}

function logWaitingForInit({ data }: ServeOptions, { http, log }: ProcessContext): void {
  const activity =
    `waits for "raftchart init", because ${data} is empty: use --servers for a new cluster, ` +
    'or --join and a new --id if this server has lost its data';
  if (http !== undefined) http.activity = activity;
  log('warn', activity);
}

async function serveFolder(
  options: ResolvedServeOptions,
  createServer: (groups: readonly KvGroupOptions[]) => KvServer,
  processContext: ProcessContext,
): Promise<void> {
  const { supervisor, http, app, log } = processContext;
  const instructions = await prepareFolder(options);
  if (app !== undefined) await app.claimFolder(options.data);
  else if (hasMachinesMarker(options.data))
    throw new CliError(`${options.data} holds machines, not keys; pass --machines`);
  if (isGroupRemoved(options.data)) {
    supervisor.report({ type: 'removed' });
    return log('info', removedGroupText(options.cluster, options.data), { isState: true });
  }
  const groups = (await hostedGroups(options)).filter(({ folder }) => !isGroupRemoved(folder));
  const server = createServer(groups);
  if (http !== undefined) {
    const monitoring = await import(
      '../../../services/operations/monitoring/nodeMonitoringHandler.js'
    );
    const liveView = { ...liveViewOptionsOf(options.http!, options), actors: app?.admin };
    http.handler = monitoring.createMonitoringHandler(server, { liveView });
  }
  server.onGroupRemoval((name) => {
    const folder = groups.find((group) => group.cluster === name)?.folder ?? options.data;
    const line = markGroupRemoved(name, folder);
    if (line !== undefined) log('warn', line);
  });
  await runUntilStopped(server, processContext, options, instructions);
}

/** Bootstraps, prepares or checks the folder. Returns the instructions for a joining server. */
async function prepareFolder(options: ResolvedServeOptions): Promise<readonly string[]> {
  const { servers = {}, join, address = options.listen } = options;
  if (options.bootstrap === true) await bootstrapFolder({ ...options, servers });
  else if (join === undefined) await assertBootstrapped(options);
  if (join === undefined) return [];
  const joinOptions = { ...options, join, address: addressText(address!) };
  const content = await readFolderContent(options.data);
  if (content.type === 'empty')
    return joinInstructions(await prepareJoin(joinOptions), joinOptions);
  await assertBootstrapped(options);
  // A server that is already a member restarts without contacting the others, which may be down.
  const isWaitingToJoin = content.membersChanged !== true;
  const membership = isWaitingToJoin
    ? await fetchMembership(joinOptions).catch(() => undefined)
    : undefined;
  return joinInstructions(membership?.report, joinOptions);
}

/** Returns a server factory. Reads the TLS and token files at once, to report errors early. */
function serverFactory(
  options: ServeOptions,
  createServer = kvServer,
): (id: ServerId, groups: readonly KvGroupOptions[]) => KvServer {
  const { cluster, servers = {}, listen, data, redis, drainMs } = options;
  const tls = tlsPathsOf(options);
  const serverOptions = {
    cluster,
    servers,
    listen: listen === undefined ? undefined : addressText(listen),
    folder: data,
    redisHost: redis.host,
    redisPort: redis.port,
    announce: options.announce && addressText({ port: redis.port, ...options.announce }),
    ...loadRedisProtection(options),
    isForClusters: options.redisCluster,
    tls: tls === undefined ? undefined : tlsFiles(tls),
    clientToken: readTokenFile(options.clientTokenFile),
    plainTextBeyondLoopback: options.plainTextBeyondLoopback,
    dataBytesMax: options.maxmemory,
    clientBytesMax: options.maxmemoryClients,
    drainMs,
    settings: settingsOf(options.electionTimeoutMs),
  };
  return (id, groups) => createServer({ ...serverOptions, id, groups });
}

/** Derives all timeouts from the election timeout, in the proportions of the defaults. */
function settingsOf(electionTimeoutMs: number | undefined): Partial<Settings> | undefined {
  if (electionTimeoutMs === undefined) return undefined;
  const scaledTimeoutMs = (factor: number) => Math.round(electionTimeoutMs * factor);
  return {
    electionTimeoutMinMs: electionTimeoutMs,
    electionTimeoutMaxMs: 2 * electionTimeoutMs,
    heartbeatMs: scaledTimeoutMs(1 / 4),
    retryMinMs: scaledTimeoutMs(1 / 10),
    retryMaxMs: scaledTimeoutMs(6 / 10),
  };
}

async function runUntilStopped(
  server: KvServer,
  processContext: ProcessContext,
  options: ResolvedServeOptions,
  instructions: readonly string[],
): Promise<void> {
  const { supervisor, http, log } = processContext;
  let isStopping = false;
  let failure: Error | undefined;
  const stopped = new Promise<void>((resolve) => {
    const stop = (mode: StopMode): void => {
      // A repeated signal must not interrupt a leadership transfer in progress.
      if (isStopping && mode === 'handOver') return;
      if (!isStopping) forceExitAfter(options.drainMs + shutdownGraceMs, log);
      isStopping = true;
      if (failure === undefined) http?.handler?.drain();
      processContext.app?.close();
      const isLeader = Object.values(server.statuses()).some(({ role }) => role === 'leader');
      // If the leadership transfer fails, the failure is reported as a notice, and the server stops
      // anyway.
      if (mode === 'handOver' && isLeader) server.transfer(undefined, () => server.stop(resolve));
      else server.stop(resolve);
    };
    processContext.onStopRequest = stop;
    server.onFailure((error) => {
      failure = error;
      stop('now');
    });
    server.onRemoval(() => {
      supervisor.report({ type: 'removed' });
      stop('now');
    });
  });
  sourceOf(server).onLog!((record) => supervisor.report({ type: 'log', record }));
  const start = promisify((done: (error: Error | undefined) => void) => server.start(done));
  // A stop request during startup makes `start()` fail. That failure is expected, so it is ignored.
  await start().catch((error) => isStopping || throwAsCliError(error));
  const stopReporting = reportStatusChanges(server, supervisor);
  if (server.status().members.length === 0) {
    // Print the instructions without a log prefix, so that the commands in them can be copied.
    if (options.logFormat !== 'json') for (const line of instructions) console.log(line);
    else if (instructions.length > 0) log('warn', instructions.join(''), { isState: true });
  }
  await stopped;
  stopReporting();
  if (failure !== undefined) throwAsCliError(failure);
}

/** Forces an exit if a hung disk blocks shutdown. Committed data is safe on the other servers. */
function forceExitAfter(timeoutMs: number, log: ProcessContext['log']): void {
  const exit = (): never => {
    const line = `did not stop within ${timeoutMs} ms because its disk hangs: exiting immediately`;
    log('error', line, { about: 'stopping' });
    process.exit(1);
  };
  setTimeout(exit, timeoutMs).unref();
}

/**
 * Reports changes of role, term and leader immediately, and log indexes periodically. Returns a
 * function that stops the reports.
 */
function reportStatusChanges(server: KvServer, supervisor: Supervisor): () => void {
  let lastReported = '';
  const reportStatus = (): void => {
    const groups = server.statuses();
    const text = JSON.stringify(groups);
    if (text !== lastReported)
      supervisor.report({ type: 'status', status: server.status(), groups });
    lastReported = text;
  };
  supervisor.report({ type: 'listening' });
  reportStatus();
  server.onChange(reportStatus);
  const timer = setInterval(reportStatus, statusIntervalMs);
  return () => clearInterval(timer);
}

/**
 * Returns the additional groups in the data folder. Rejects with a {@link CliError} if a group's
 * folder belongs to another server.
 */
async function hostedGroups(options: ResolvedServeOptions): Promise<readonly KvGroupOptions[]> {
  const { id, cluster, data, servers = {}, listen } = options;
  return (await readGroupFolders(data)).map(({ number, folder, content }) => {
    assertFolderOwner(folder, content, { id, cluster: `${firstGroup(cluster)}/${number}` });
    return {
      cluster: content.cluster,
      servers: groupAddresses(servers, number),
      ...(listen === undefined ? {} : { listen: addressText(groupAddress(listen, number)) }),
      folder,
    };
  });
}
