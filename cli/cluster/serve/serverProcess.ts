/** Manages a server process of `raftchart start`. Status and stop requests travel over IPC. */
import process from 'node:process';
import type { Status } from '../../../actors/observing/status.js';
import { addressText } from '../../../actors/transport/address.js';
import { nodeOptions } from '../../../services/platform/host/nodeProcessFlags.js';
import type { LogRecord } from '../../../services/platform/operations/monitoring/logger.js';
import { compiledMainPath, ManagedProcess } from '../../managedProcess.js';
import { type RedisProtectionOptions, redisProtectionArguments } from '../client/redisOptions.js';
import { type LiveViewFlags, liveViewArguments } from '../config/liveViewOptions.js';
import {
  type ClusterPlan,
  loopback,
  type PlannedServer,
  raftAddresses,
} from '../config/localClusterLayout.js';
import type { GroupStatuses, ServerMessage, SupervisorCommand } from './supervisorMessages.js';

/** A server that has not exited this long after the stop command is killed. */
export const stopTimeoutMs = 5_000;

/** How many characters from the end of a server's stderr are kept. */
const stderrCharsMax = 8_192;
/** How long a stopping server waits for requests in flight. It is below {@link stopTimeoutMs}. */
const drainMs = 2_000;

/** The options that `start` passes on to the `serve` command of each server. */
export interface ServerSettings extends LiveViewFlags, RedisProtectionOptions {
  readonly password?: string;
  readonly clientTokenFile?: string;
  /** Whether to behave like Redis Cluster towards Redis clients. */
  readonly redisCluster?: boolean;
  /** Memory limit for each server's data, in bytes; 0 means no limit. */
  readonly maxmemory?: number;
  /** Memory limit for the buffers of each server's Redis clients, in bytes; 0 means no limit. */
  readonly maxmemoryClients?: number;
  /** The feature level to stay at until the upgrade is finalized. */
  readonly holdLevel?: number;
}

export interface ServerListener {
  onChange(server: ServerProcess): void;
  onLog(record: LogRecord): void;
}

/**
 * The state of a server process. The state is `up` while the server accepts Redis clients. It is
 * `down` after an unexpected exit, `stopped` after an exit on request, and `removed` after the
 * server was removed from the cluster.
 */
export type ServerState = 'starting' | 'up' | 'stopping' | 'stopped' | 'removed' | 'down';

/** A server's process, from spawn to exit. An instance is never restarted. */
export class ServerProcess {
  readonly planned: PlannedServer;
  state: ServerState = 'starting';
  /** The last reported status of the first group. */
  status: Status | undefined;
  /** The last reported status of every group. */
  groups: GroupStatuses = {};
  /** Why the process exited: its last line of stderr, or else its signal or exit code. */
  exitReason = '';
  /** The lines that the process wrote to stderr, except the one used as `exitReason`. */
  stderrLines: readonly string[] = [];
  readonly #process: ManagedProcess;
  readonly #ended: Promise<void>;
  readonly #listener: ServerListener;

  constructor(
    plan: ClusterPlan,
    planned: PlannedServer,
    settings: ServerSettings,
    listener: ServerListener,
  ) {
    this.planned = planned;
    this.#listener = listener;
    const { password, httpToken = '' } = settings;
    this.#process = new ManagedProcess(commandLine(plan, planned, settings), {
      ipc: true,
      outputCharsMax: stderrCharsMax,
      env: {
        ...process.env,
        NODE_ENV: 'production',
        RAFTCHART_HTTP_TOKEN: httpToken,
        // The password goes in the environment, because any user of the machine can read a
        // process's command line.
        ...(password === undefined ? {} : { RAFTCHART_PASSWORD: password }),
      },
    });
    this.#process.child.on('message', (message: ServerMessage) => this.#onMessage(message));
    this.#ended = this.#process.ended.then((status) => this.#onExit(this.#describeExit(status)));
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** Requests a stop, and resolves when the process has exited or had to be killed. */
  async stop(): Promise<'stopped' | 'killed'> {
    this.state = 'stopping';
    this.#listener.onChange(this);
    const command: SupervisorCommand = { type: 'stop' };
    if (this.#process.child.connected) this.#process.child.send(command, () => {});
    else this.#process.signal('SIGTERM');
    let isKilled = false;
    const timer = setTimeout(() => {
      isKilled = true;
      this.#process.signal('SIGKILL');
    }, stopTimeoutMs);
    await this.#ended;
    clearTimeout(timer);
    return isKilled ? 'killed' : 'stopped';
  }

  #onMessage(message: ServerMessage): void {
    if (message.type === 'log') {
      this.#listener.onLog(message.record);
      return;
    }
    if (message.type === 'status') {
      this.status = message.status;
      this.groups = message.groups;
    } else if (message.type === 'removed') this.state = 'removed';
    else if (this.state === 'starting') this.state = 'up';
    this.#listener.onChange(this);
  }

  get isFinished(): boolean {
    return ['stopped', 'removed', 'down'].includes(this.state);
  }

  #onExit(reason: string): void {
    if (this.isFinished) return;
    this.exitReason = reason;
    this.state = this.state === 'stopping' ? 'stopped' : 'down';
    this.#listener.onChange(this);
  }

  #describeExit(status: number | NodeJS.Signals): string {
    const { spawnError, stderr } = this.#process;
    if (spawnError !== undefined) return spawnError.message;
    const lines = stderr.split('\n').filter((line) => line.trim() !== '');
    const isSignal = typeof status === 'string';
    const lastLine = isSignal ? undefined : lines.pop()?.replace(/^raftchart: /u, '');
    this.stderrLines = lines;
    if (isSignal) return `ended by ${status}`;
    return lastLine ?? (status === 0 ? 'stopped on request' : `ended with exit code ${status}`);
  }
}

function commandLine(plan: ClusterPlan, planned: PlannedServer, settings: ServerSettings) {
  const { id, folder, redisPort, http } = planned;
  const { maxmemory, maxmemoryClients, redisCluster, holdLevel, clientTokenFile } = settings;
  const httpPeers = plan.servers.flatMap((server) => server.http ?? []);
  const servers = Object.entries(raftAddresses(plan)).map(
    ([name, address]) => `${name}=${address}`,
  );
  return [
    process.execPath,
    ...nodeOptions,
    compiledMainPath,
    'serve',
    `--id=${id}`,
    `--cluster=${plan.cluster}`,
    `--servers=${servers.join(',')}`,
    `--data=${folder}`,
    `--redis=${loopback}:${redisPort}`,
    `--drain-ms=${drainMs}`,
    '--supervised',
    ...redisProtectionArguments(settings),
    ...(clientTokenFile === undefined ? [] : [`--client-token-file=${clientTokenFile}`]),
    ...(maxmemory === undefined ? [] : [`--maxmemory=${maxmemory}`]),
    ...(maxmemoryClients === undefined ? [] : [`--maxmemory-clients=${maxmemoryClients}`]),
    ...(holdLevel === undefined ? [] : [`--hold-level=${holdLevel}`]),
    ...(redisCluster ? ['--redis-cluster'] : []),
    ...(http === undefined ? [] : [`--http=${addressText(http)}`]),
    ...liveViewArguments({ ...settings, httpPeers }),
  ];
}
