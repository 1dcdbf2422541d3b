/** `raftchart serve`: runs one server of a cluster in this process until it is stopped. */
import process from 'node:process';
import { promisify } from 'node:util';
import { setProcessLog } from '../../../actors/basics/warnings.js';
import { ownFeatureLevel, ownRelease } from '../../../actors/capabilities.js';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import { tlsFiles } from '../../../actors/transport/tcp/nodeTls.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Settings } from '../../../machines/state/settings.js';
import type { KvServer } from '../../../services/platform/host/hostProcess.js';
import { hasMachinesMarker } from '../../../services/platform/host/nodeDataFolder.js';
import { disablePretenuring } from '../../../services/platform/host/nodeProcessFlags.js';
import {
  isGroupRemoved,
  markGroupRemoved,
  removedGroupText,
} from '../../../services/platform/host/nodeRemovedGroups.js';
import type { KvGroupOptions } from '../../../services/platform/host/serverOptions.js';
import type {
  LogLevel,
  LogRecord,
} from '../../../services/platform/operations/monitoring/logger.js';
import { sourceOf } from '../../../services/platform/operations/monitoring/source.js';
import { firstGroup } from '../../../services/platform/sharding/admin/groupName.js';
import type { Replicated } from '../../../services/replicated/replicate.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import type { AnnouncedAddress } from '../../optionValues.js';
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
import { ExitReporter } from './exitReporter.js';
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
import { traceFile } from './traceFile.js';
import { waitForDeletion, waitForInit } from './waitForInit.js';

/** Extra time, beside its waits, in which a shutdown may transfer leadership and sync the log. */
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
  /** The address of the Redis or admin port. A server of machines needs none. */
  readonly redis?: Address;
  /** The Redis address advertised to cluster clients and the CLI. Default port: as in `redis`. */
  readonly announce?: AnnouncedAddress;
  /** Whether to accept Redis clients from other machines without a password. */
  readonly redisWithoutPassword?: boolean;
  /** The Raft port's earlier secret, which stays valid there. */
  readonly previousSecret?: string;
  /** How long shutdown waits for requests in flight. */
  readonly drainMs: number;
  readonly electionTimeoutMs?: number;
  /** The file to which the protocol trace is appended. Default: none. */
  readonly protocolTrace?: string;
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
  /** The machines that the server hosts instead of keys: a user's module, or built-in ones. */
  readonly machines?: string | Replicated<any>;
  /** The address for the web handler of those machines. Default: none. */
  readonly web?: Address;
  /** Messages about the environment, to be logged at the start. */
  readonly warnings?: readonly string[];
}

/** The options as given. With `--wait-for-init`, `id` may be absent and comes from the folder. */
export type ServeOptions = Omit<ResolvedServeOptions, 'id'> & { readonly id?: ServerId };

interface ProcessContext {
  readonly supervisor: Supervisor;
  readonly http: HttpPort | undefined;
  app?: MachinesApp;
  /** Logs a message about the whole process. */
  readonly log: (level: LogLevel, message: string, details?: Partial<LogRecord>) => void;
  readonly exit: ExitReporter;
  onStopRequest: (mode: StopMode, reason?: string) => void;
}

/** Why a server has stopped, unless it has failed. */
interface Ending {
  /** Absent if `start` has asked for the stop. */
  readonly reason: string | undefined;
  /** Whether the server had been removed before it started, so that a restart ends the same way. */
  readonly isFolderObsolete?: boolean;
}

/** Resolves when the server has stopped. Rejects with a {@link CliError} if it fails. */
export async function serve(options: ServeOptions): Promise<void> {
  const { cluster: group } = options;
  let id = options.id ?? unknownId;
  const recordOf = (level: LogLevel, message: string): LogRecord => ({
    level,
    server: id,
    group,
    isProcessWide: true,
    message,
  });
  const exit = new ExitReporter((level, message) =>
    supervisor.reportExit({ ...recordOf(level, message), isState: level === 'info' }),
  );
  const supervisor: Supervisor =
    options.supervised === true
      ? ipcSupervisor(id, group)
      : terminalSupervisor(
          options,
          () => id,
          (message) => exit.abort(message),
        );
  // Nothing needs shutting down. Exit explicitly, as PID 1 ignores unhandled signals.
  const exitAtOnce: ProcessContext['onStopRequest'] = (_, reason) => {
    exit.succeed(reason);
    process.exit();
  };
  const processContext: ProcessContext = {
    supervisor,
    http: options.http && new HttpPort(),
    log: (level, message, details) =>
      supervisor.report({ type: 'log', record: { ...recordOf(level, message), ...details } }),
    exit,
    onStopRequest: exitAtOnce,
  };
  supervisor.onStopRequest((mode, reason) => processContext.onStopRequest(mode, reason));
  if (options.supervised !== true)
    processContext.log('info', releaseText(options), { isState: true });
  for (const warning of options.warnings ?? []) processContext.log('warn', warning);
  try {
    let createServer = await loadServerFactory(options, processContext);
    await processContext.http?.listen(options.http!);
    for (;;) {
      if (options.waitForInit === true) {
        const storedId = await waitForInit(options.data, () =>
          logWaiting(emptyFolderActivity(options.data), processContext),
        );
        id = options.id ?? storedId;
      }
      const create = (groups: readonly KvGroupOptions[]) => createServer(id, groups);
      const ending = await serveFolder({ ...options, id }, create, processContext);
      if (options.waitForInit !== true || ending.isFolderObsolete !== true)
        return exit.succeed(ending.reason);
      // A container that exits is restarted, and no operator could run a command in it.
      processContext.onStopRequest = exitAtOnce;
      logWaiting(obsoleteFolderActivity(options.data), processContext);
      await waitForDeletion(options.data, id);
      createServer = await loadServerFactory(options, processContext);
    }
  } catch (error) {
    exit.fail();
    if (!(error instanceof CliError) || options.logFormat !== 'json') throw error;
    exit.fail(error.message, error.exitCode);
  } finally {
    processContext.app?.close();
    processContext.http?.close();
    supervisor.close();
  }
}

function releaseText({ holdLevel = ownFeatureLevel }: ServeOptions): string {
  const hold = holdLevel < ownFeatureLevel ? `, held at ${holdLevel} unless finalized` : '';
  return `raftchart ${ownRelease}, feature level ${ownFeatureLevel}${hold}`;
}

/** Returns a server factory. With `--machines`, first loads them and opens their web port. */
async function loadServerFactory(options: ServeOptions, processContext: ProcessContext) {
  if (options.machines !== undefined) {
    const { MachinesApp } = await import('./machinesApp.js');
    setProcessLog((line, level) => processContext.log(level, line));
    processContext.app = await MachinesApp.load(options.machines, options.web);
  }
  return serverFactory(options, processContext);
}

const emptyFolderActivity = (data: string): string =>
  `waits for "raftchart init", because ${data} is empty: use --servers for a new cluster, ` +
  'or --join and a new --id if this server has lost its data';

const obsoleteFolderActivity = (data: string): string =>
  `was removed from its cluster, and waits: to join again, empty ${data}, and then run ` +
  '"raftchart init" with --join and a new --id';

function logWaiting(activity: string, { http, log }: ProcessContext): void {
  http?.setWaiting(activity);
  log('warn', activity);
}

async function serveFolder(
  options: ResolvedServeOptions,
  createServer: (groups: readonly KvGroupOptions[]) => KvServer,
  processContext: ProcessContext,
): Promise<Ending> {
  const { supervisor, http, app, log } = processContext;
  const instructions = await prepareFolder(options);
  if (app !== undefined) await app.claimFolder(options.data);
  else if (hasMachinesMarker(options.data))
    throw new CliError(`${options.data} holds machines, not keys; pass --machines`);
  if (isGroupRemoved(options.data)) {
    supervisor.report({ type: 'removed' });
    return { reason: removedGroupText(options.cluster, options.data), isFolderObsolete: true };
  }
  const groups = (await hostedGroups(options)).filter(({ folder }) => !isGroupRemoved(folder));
  const server = createServer(groups);
  if (http !== undefined) {
    const monitoring = await import(
      '../../../services/platform/operations/monitoring/nodeMonitoringHandler.js'
    );
    const liveView = { ...liveViewOptionsOf(options.http!, options), actors: app?.admin };
    http.handler = monitoring.createMonitoringHandler(server, { liveView });
  }
  server.onGroupRemoval((name) => {
    const folder = groups.find((group) => group.cluster === name)?.folder ?? options.data;
    const line = markGroupRemoved(name, folder);
    if (line !== undefined) log('warn', line);
  });
  return runUntilStopped(server, processContext, options, instructions);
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
async function serverFactory(
  options: ServeOptions,
  { app, log }: ProcessContext,
): Promise<(id: ServerId, groups: readonly KvGroupOptions[]) => KvServer> {
  const { cluster, servers = {}, listen, data, redis, drainMs } = options;
  const createServer =
    app?.serverFactory({ hasAdminPort: redis !== undefined }) ??
    (await import('../../../services/kv/service/nodeKvServer.js')).kvServer;
  const tls = tlsPathsOf(options);
  const redisPort = redis?.port ?? 0;
  const serverOptions = {
    cluster,
    servers,
    listen: listen === undefined ? undefined : addressText(listen),
    folder: data,
    redisHost: redis?.host,
    redisPort,
    announce: options.announce && addressText({ port: redisPort, ...options.announce }),
    ...loadRedisProtection(options),
    isForClusters: options.redisCluster,
    tls: tls === undefined ? undefined : tlsFiles(tls),
    clientToken: readTokenFile(options.clientTokenFile),
    previousSecret: options.previousSecret,
    plainTextBeyondLoopback: options.plainTextBeyondLoopback,
    dataBytesMax: options.maxmemory,
    clientBytesMax: options.maxmemoryClients,
    drainMs,
    holdLevel: options.holdLevel,
    settings: settingsOf(options.electionTimeoutMs),
    protocolTrace:
      options.protocolTrace === undefined
        ? undefined
        : traceFile(options.protocolTrace, (message) => log('warn', message)),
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
): Promise<Ending> {
  const { supervisor, http, log, exit } = processContext;
  // A server of actors waits first for its activities, and then for its clients.
  const waitMs = (processContext.app === undefined ? 1 : 2) * options.drainMs;
  let isStopping = false;
  let ending: Ending | undefined;
  let hasHadLeader = false;
  let cancelForcedExit = (): void => {};
  server.onChange(({ leaderId }) => (hasHadLeader ||= leaderId !== undefined));
  let failure: Error | undefined;
  const stopped = new Promise<void>((resolve) => {
    const stop = (mode: StopMode): void => {
      // A repeated signal must not interrupt a leadership transfer in progress.
      if (isStopping && mode === 'handOver') return;
      if (!isStopping) cancelForcedExit = forceExitAfter(waitMs + shutdownGraceMs, exit);
      isStopping = true;
      if (failure === undefined) http?.handler?.drain();
      processContext.app?.close();
      const isLeader = Object.values(server.statuses()).some(({ role }) => role === 'leader');
      // If the leadership transfer fails, the failure is reported as a notice, and the server stops
      // anyway.
      const handOver = () => server.transfer(undefined, () => server.stop(resolve));
      if (mode !== 'handOver') server.stop(resolve);
      // A follower may still run the attempts that it began as the leader.
      else if (processContext.app !== undefined) processContext.app.drainActivities(handOver);
      else if (isLeader) handOver();
      else server.stop(resolve);
    };
    processContext.onStopRequest = (mode, reason) => {
      if (ending === undefined || ending.isFolderObsolete === true) ending = { reason };
      stop(mode);
    };
    server.onFailure((error) => {
      failure = error;
      stop('now');
    });
    server.onRemoval(() => {
      supervisor.report({ type: 'removed' });
      ending ??= { reason: 'it was removed from its cluster', isFolderObsolete: !hasHadLeader };
      stop('now');
    });
  });
  sourceOf(server).onLog!((record) => supervisor.report({ type: 'log', record }));
  const start = promisify((done: (error: Error | undefined) => void) => server.start(done));
  // A stop request during startup makes `start()` fail. That failure is expected, so it is ignored.
  await start()
    .then(() => processContext.app?.markFolder(options.data))
    .catch((error) => isStopping || throwAsCliError(error));
  processContext.app?.checkIdMemory();
  // This comes after the start, because the objects of a snapshot really are long-lived.
  if (options.machines !== undefined) disablePretenuring();
  const stopReporting = reportStatusChanges(server, supervisor, options.supervised === true);
  if (server.status().members.length === 0) {
    // Print the instructions without a log prefix, so that the commands in them can be copied.
    if (options.logFormat !== 'json') for (const line of instructions) console.log(line);
    else if (instructions.length > 0) log('warn', instructions.join(''), { isState: true });
  }
  await stopped;
  stopReporting();
  if (failure !== undefined) throwAsCliError(failure);
  if (options.waitForInit === true && ending!.isFolderObsolete === true) cancelForcedExit();
  return ending!;
}

/**
 * Forces an exit if a hung disk blocks shutdown. Committed data is safe on the other servers.
 * Returns a function that cancels the exit.
 */
function forceExitAfter(timeoutMs: number, exit: ExitReporter): () => void {
  const line = `did not stop within ${timeoutMs} ms because its disk hangs: exiting immediately`;
  const timer = setTimeout(() => exit.abort(line), timeoutMs).unref();
  return () => clearTimeout(timer);
}

/**
 * Reports changes of role, term and leader immediately. For the table of `start`, also reports log
 * indexes periodically. Returns a function that stops the reports.
 */
function reportStatusChanges(
  server: KvServer,
  supervisor: Supervisor,
  includesIndexes: boolean,
): () => void {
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
  const timer = includesIndexes ? setInterval(reportStatus, statusIntervalMs) : undefined;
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
