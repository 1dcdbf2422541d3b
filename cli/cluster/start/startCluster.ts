/**
 * `raftchart start`: runs a whole cluster on this machine, with one process per server.
 *
 * A server that goes down is deliberately not restarted, so that the user sees how Raft handles the
 * failure. The next `start` brings it back.
 */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { surveyFolder } from '../../../actors/membership/inspectDataFolder.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import {
  type Address,
  addressText,
  isLoopback,
  parseAddress,
} from '../../../actors/transport/address.js';
import type { Configuration, Member } from '../../../machines/state/configuration.js';
import { dataBytesMax } from '../../../services/platform/host/nodeMemoryLimit.js';
import type { LogRecord } from '../../../services/platform/operations/monitoring/logger.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { probePort } from '../../freePorts.js';
import { raftPortOffset } from '../../optionValues.js';
import { groupAddress } from '../client/groupPorts.js';
import { readFolderContent } from '../config/dataFolder.js';
import {
  type ClusterPlan,
  clusterPlan,
  loopback,
  type PlannedServer,
  type PlanOptions,
  planWithHttp,
  planWithoutServers,
  replacementLines,
} from '../config/localClusterLayout.js';
import { loadRedisProtection } from '../config/redisProtection.js';
import { ServerProcess, type ServerSettings, stopTimeoutMs } from '../serve/serverProcess.js';
import type { LogFlags } from '../serve/supervisor.js';
import { bootstrapCluster } from './bootstrapCluster.js';
import { bootstrapGroups, countExistingGroups, resolveGroupCount } from './bootstrapGroups.js';
import { ClusterLog } from './clusterLog.js';
import type { ServerRow } from './clusterTable.js';
import { leaderRow } from './display.js';
import { planLiveView } from './planLiveView.js';

export interface StartOptions extends PlanOptions, LogFlags, ServerSettings {
  /** The first server's address for live view, metrics and probes. Default: `planLiveView`. */
  readonly http?: Address;
  /** Number of Raft groups. Default: the number in the existing data. */
  readonly groups?: number;
}

/** Log messages are delayed this long, and dropped if the server they concern has gone down. */
const noticeDelayMs = 1_000;

/**
 * Runs the cluster until a signal stops it. Rejects with a `CliError` if the cluster cannot start
 * or all servers are down. No process is left behind in either case.
 */
export async function startCluster(options: StartOptions): Promise<void> {
  loadRedisProtection(options, true);
  const storedPlan = await planFromData(options);
  const fullPlan = planWithHttp(storedPlan ?? clusterPlan(options), options.http);
  let cluster: LocalCluster | undefined;
  let isStopped = false;
  // Register the handlers first. Otherwise Ctrl-C could leave the cluster partly bootstrapped.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      isStopped = true;
      if (cluster === undefined) setTimeout(abortBootstrap, stopTimeoutMs).unref();
      else void cluster.stop();
    });
  }
  const existingGroups = await countExistingGroups(fullPlan);
  const groups = resolveGroupCount(existingGroups, options.groups);
  await assertPortsFree(fullPlan, groups);
  const hasStoredPlan = storedPlan !== undefined;
  const { isNew, lost } = hasStoredPlan
    ? { isNew: false, lost: [] }
    : await bootstrapCluster(fullPlan);
  const presentPlan = lost.length === 0 ? fullPlan : planWithoutServers(fullPlan, lost);
  const { plan, line: viewLine } = await planLiveView(presentPlan, options);
  assertCanAddGroups(plan, groups - existingGroups);
  const missingDataLines = await bootstrapGroups(plan, groups, options.groups !== undefined);
  if (isStopped) return;
  const display = new ClusterLog({ ...plan, groups }, options);
  if (viewLine !== undefined) display.printLine(viewLine);
  const newClusterText = isNew ? 'a new cluster, ' : '';
  const ids = plan.servers.map(({ id }) => id).join(', ');
  display.printLine(`raftchart: starting ${ids}: ${newClusterText}data in ${plan.folder}`);
  for (const line of [...missingDataLines, ...replacementLines(plan, options)])
    display.printLine(line, 'warn');
  const { maxmemory = dataBytesMax(plan.servers.length) } = options;
  cluster = new LocalCluster({ ...plan, groups }, { ...options, maxmemory }, display);
  await cluster.ended;
}

/** Throws if a cluster member has no data folder here, since new groups would never include it. */
function assertCanAddGroups({ absent = {} }: ClusterPlan, newGroupCount: number): void {
  const [absentId] = Object.keys(absent);
  if (newGroupCount === 0 || absentId === undefined) return;
  throw new CliError(`${absentId} has no data here: replace it before adding groups`);
}

/** Exits the process. Called if the bootstrap is still blocked on the disk after a stop signal. */
function abortBootstrap(): void {
  console.error('raftchart: the disk did not respond in time; the bootstrap is incomplete');
  process.exit(1);
}

/** Returns example commands for the user to try. They work even before a leader is elected. */
function gettingStartedLines({ servers, groups = 1 }: ClusterPlan): string[] {
  const firstPort = servers[0]!.redisPort;
  const lastPort = servers.at(-1)!.redisPort;
  const addresses = servers.map(({ redisPort }) => `${loopback}:${redisPort}`);
  const connect = `--connect ${addresses.join()}`;
  return [
    '',
    `  redis-cli -p ${firstPort} SET greeting hello`,
    `  redis-cli -p ${lastPort} GET greeting          any server accepts any command`,
    ...(servers.length > 1 ? [`  npx raftchart transfer ${connect}   starts an election`] : []),
    ...(groups > 1 ? [`  raftchart shards status --connect ${loopback}:${firstPort}`] : []),
    ...servers.flatMap(({ id, http }) =>
      http === undefined
        ? []
        : `  http://${addressText(http)}/      ${id}'s live view; also /metrics, /live and /ready`,
    ),
    '  Ctrl-C stops all servers',
  ];
}

class LocalCluster {
  /** Resolves when all servers have stopped on request. */
  readonly ended: Promise<void>;
  readonly #plan: ClusterPlan;
  readonly #display: ClusterLog;
  readonly #servers: readonly ServerProcess[];
  #wereAllUp = false;
  #stopping: Promise<void> | undefined;
  #failure: CliError | undefined;
  #settleEnded: () => void = () => {};

  constructor(plan: ClusterPlan, settings: ServerSettings, display: ClusterLog) {
    this.#plan = plan;
    this.#display = display;
    this.ended = new Promise((resolve, reject) => {
      this.#settleEnded = () => (this.#failure === undefined ? resolve() : reject(this.#failure));
    });
    const listener = {
      onChange: (server: ServerProcess) => this.#onChange(server),
      onLog: (record: LogRecord) => this.#onLog(record),
    };
    this.#servers = plan.servers.map(
      (planned) => new ServerProcess(plan, planned, settings, listener),
    );
    this.#updateDisplay();
  }

  /** Stops the followers before the leader, which avoids a needless election. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #stopAll(): Promise<void> {
    const leaderId = leaderRow(this.#rows())?.id;
    const isLeader = ({ planned }: ServerProcess): boolean => planned.id === leaderId;
    const followers = this.#servers.filter((server) => !isLeader(server));
    await Promise.all(followers.map((server) => this.#stopServer(server, '')));
    await Promise.all(
      this.#servers.filter(isLeader).map((server) => this.#stopServer(server, ', the leader')),
    );
    this.#display.close();
    this.#settleEnded();
  }

  async #stopServer(server: ServerProcess, suffix: string): Promise<void> {
    if (server.isFinished) return;
    const outcome = await server.stop();
    this.#display.printLine(`${outcome} ${server.planned.id}${suffix}`);
    const { id } = server.planned;
    if (outcome === 'killed') this.#failure ??= new CliError(`server ${id} did not stop in time`);
  }

  #onChange(server: ServerProcess): void {
    if (server.state === 'down' && this.#stopping === undefined) this.#onServerDown(server);
    if (this.#servers.every(({ state }) => state === 'removed')) void this.stop();
    if (!this.#wereAllUp && this.#servers.every(({ state }) => state === 'up')) {
      this.#wereAllUp = true;
      for (const line of gettingStartedLines(this.#plan)) this.#display.printLine(line);
    }
    this.#updateDisplay();
  }

  #onServerDown({ planned: { id }, exitReason, stderrLines }: ServerProcess): void {
    for (const line of stderrLines) this.#display.printLine(`${id}: ${line}`, 'error');
    if (!this.#wereAllUp) {
      this.#failure = new CliError(`server ${id} did not start: ${exitReason}`);
      void this.stop();
    } else if (this.#servers.every(({ isFinished }) => isFinished)) {
      this.#failure = new CliError(`server ${id}, the last one, is down: ${exitReason}`);
      void this.stop();
    } else {
      this.#display.printLine(`${id} is down: ${exitReason}; the others continue`, 'error');
    }
  }

  #onLog(record: LogRecord): void {
    // If the message is about a server, show it only while that server is up.
    const subject = this.#servers.find(({ planned }) => planned.id === record.about);
    const isRelevant = (): boolean =>
      this.#stopping === undefined && (subject === undefined || subject.state === 'up');
    if (!isRelevant()) return;
    const timer = setTimeout(() => {
      if (isRelevant()) this.#display.log(record);
    }, noticeDelayMs);
    timer.unref();
  }

  #updateDisplay(): void {
    this.#display.update(this.#rows());
  }

  #rows(): ServerRow[] {
    return this.#servers.map(({ planned, pid, state, status, groups }) => {
      const { id, redisPort, folder } = planned;
      return { id, pid, address: `${loopback}:${redisPort}`, folder, state, status, groups };
    });
  }
}

/**
 * Checks that the cluster's ports are free. Rejects with a {@link CliError} that names the first
 * unavailable port. If another program takes a port after this check, the affected server reports
 * the error.
 */
async function assertPortsFree({ servers }: ClusterPlan, groups: number): Promise<void> {
  for (const { id, redisPort, raftPort } of servers) {
    await assertPortFree(redisPort, `the Redis clients of server ${id}`);
    for (let groupNumber = 1; groupNumber <= groups; groupNumber++) {
      const { port } = groupAddress({ host: loopback, port: raftPort }, groupNumber);
      await assertPortFree(port, `the Raft traffic of server ${id}`);
    }
  }
}

async function assertPortFree(port: number, purpose: string): Promise<void> {
  const error = await probePort(port);
  if (error === undefined) return;
  const subject = `port ${port} on ${loopback}, needed for ${purpose},`;
  const remedy = `choose others with --port (the ports ${raftPortOffset} above them are used too)`;
  let problem = `cannot be opened: ${error.message};`;
  if (error.code === 'EADDRINUSE') problem = 'is taken by another program; stop that, or';
  if (error.code === 'EACCES') problem = 'may not be opened by this user;';
  throw new CliError(`${subject} ${problem} ${remedy}`, { cause: error });
}

/**
 * Derives the cluster's layout from its data folders if the membership has ever changed, because
 * `--servers` is then out of date. Otherwise returns undefined. Rejects with a `CliError` if the
 * data is damaged.
 */
async function planFromData(options: PlanOptions): Promise<ClusterPlan | undefined> {
  const { data, cluster } = options;
  const folders = await findServerFolders(data, cluster);
  let latestConfiguration: Configuration | undefined;
  for (const { folder, membersChanged } of folders.values()) {
    if (membersChanged !== true) continue;
    const survey = await promisify(surveyFolder)(nodeDisk(folder)).catch(throwAsCliError);
    const { configuration } = survey!;
    if (configuration.index > (latestConfiguration?.index ?? 0))
      latestConfiguration = configuration;
  }
  if (latestConfiguration === undefined) return undefined;
  const allMembers = [...latestConfiguration.outgoing, ...latestConfiguration.members];
  const members = new Map(allMembers.map((member) => [member.id, member]));
  const planned = [...members.values()].flatMap((member) => {
    const { folder } = folders.get(member.id) ?? {};
    return folder === undefined ? [] : (toPlannedServer(member, folder) ?? []);
  });
  const absent = [...members.values()].filter(({ id }) => !folders.has(id));
  return {
    cluster,
    folder: data,
    servers: planned,
    absent: Object.fromEntries(absent.map(({ id, address }) => [id, address])),
    retired: latestConfiguration.retired,
  };
}

async function findServerFolders(data: string, cluster: string) {
  const entries = await readdir(data, { withFileTypes: true }).catch(() => []);
  const folders = new Map<string, { folder: string; membersChanged?: boolean }>();
  for (const entry of entries.filter((entry) => entry.isDirectory())) {
    const folder = join(data, entry.name);
    const content = await readFolderContent(folder);
    if (content.type === 'empty' || content.cluster !== cluster) continue;
    folders.set(content.id, { ...content, folder });
  }
  return folders;
}

/** Returns a member's local ports and folder, or undefined if it is on another machine. */
function toPlannedServer({ id, address }: Member, folder: string): PlannedServer | undefined {
  const parsed = parseAddress(address);
  if (parsed === undefined || !isLoopback(parsed)) return undefined;
  return { id, folder, raftPort: parsed.port, redisPort: parsed.port - raftPortOffset };
}
