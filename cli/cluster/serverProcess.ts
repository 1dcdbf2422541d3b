/** One server of `start`: a process of its own, which is told to stop and says how it is doing. */
import process from 'node:process';
import type { Status } from '../../actors/observing/status.js';
import type { Notice } from '../../services/kv/nodeKvServer.js';
import { nodeOptions } from '../../services/kv/nodeOptions.js';
import { compiledMainPath, ManagedProcess } from '../managedProcess.js';
import { type ClusterPlan, loopback, type PlannedServer, raftAddresses } from './clusterPlan.js';
import type { Order, Report, Statuses } from './report.js';

/** A server that has not stopped so long after it was told to is killed, ms. */
export const stopMsMax = 5_000;

/** So much of what a server last wrote to its stderr is kept, in characters. */
const stderrMax = 8_192;
/** So long a server waits for its clients when it stops, ms: less than {@link stopMsMax}. */
const drainMs = 2_000;

/** What is the same for all servers. */
export interface ServerSettings {
  /** What Redis clients must give, if anything. */
  readonly password: string | undefined;
  /** Whether these are treated as in Redis Cluster. */
  readonly redisCluster: boolean;
  /** Bytes of memory for the data of each; 0: no limit. */
  readonly maxmemory: number;
}

/** Who is told of a server. */
export interface Watcher {
  /** Its state or its status has changed. */
  changed(server: ServerProcess): void;
  notice(server: ServerProcess, notice: Notice): void;
}

/**
 * `up`: it takes Redis clients. `down`: it has ended by itself; `stopped`: because it was told to;
 * `removed`: because it belongs to the cluster no more.
 */
export type ServerState = 'starting' | 'up' | 'stopping' | 'stopped' | 'removed' | 'down';

/** A server that was started, until it is down for good: there is no second life. */
export class ServerProcess {
  readonly planned: PlannedServer;
  state: ServerState = 'starting';
  /** What it said last of itself, */
  status: Status | undefined;
  /** and of each of its groups. */
  groups: Statuses = {};
  /** Why it is down: the last line of its stderr, if there is one. */
  reason = '';
  /** The lines before that. */
  complaints: readonly string[] = [];
  readonly #process: ManagedProcess;
  readonly #ended: Promise<void>;
  readonly #watcher: Watcher;

  /** Starts it. */
  constructor(
    plan: ClusterPlan,
    planned: PlannedServer,
    { password, redisCluster, maxmemory }: ServerSettings,
    watcher: Watcher,
  ) {
    this.planned = planned;
    this.#watcher = watcher;
    const words = [...commandLine(plan, planned), `--maxmemory=${maxmemory}`];
    if (redisCluster) words.push('--redis-cluster');
    this.#process = new ManagedProcess([process.execPath, ...nodeOptions, ...words], {
      ipc: true,
      outputCharsMax: stderrMax,
      env: {
        ...process.env,
        NODE_ENV: 'production',
        // Not among the arguments, which every user of the machine can read.
        ...(password === undefined ? {} : { RAFTCHART_PASSWORD: password }),
      },
    });
    this.#process.child.on('message', (report: Report) => this.#heard(report));
    this.#ended = this.#process.ended.then((status) => this.#down(this.#whyEnded(status)));
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** Answers when it is down: whether by itself, or because it had to be killed. */
  async stop(): Promise<'stopped' | 'killed'> {
    this.state = 'stopping';
    this.#watcher.changed(this);
    const order: Order = { type: 'stop' };
    if (this.#process.child.connected) this.#process.child.send(order, () => {});
    else this.#process.signal('SIGTERM');
    let isKilled = false;
    const timer = setTimeout(() => {
      isKilled = true;
      this.#process.signal('SIGKILL');
    }, stopMsMax);
    await this.#ended;
    clearTimeout(timer);
    return isKilled ? 'killed' : 'stopped';
  }

  #heard(report: Report): void {
    if (report.type === 'notice') {
      this.#watcher.notice(this, report.notice);
      return;
    }
    if (report.type === 'status') {
      this.status = report.status;
      this.groups = report.groups;
    } else if (report.type === 'removed') this.state = 'removed';
    else if (this.state === 'starting') this.state = 'up';
    this.#watcher.changed(this);
  }

  /** Whether nothing more comes of it. */
  get isOver(): boolean {
    return ['stopped', 'removed', 'down'].includes(this.state);
  }

  #down(reason: string): void {
    if (this.isOver) return;
    this.reason = reason;
    this.state = this.state === 'stopping' ? 'stopped' : 'down';
    this.#watcher.changed(this);
  }

  #whyEnded(status: number | NodeJS.Signals): string {
    const { spawnError, stderr } = this.#process;
    if (spawnError !== undefined) return spawnError.message;
    const lines = stderr.split('\n').filter((line) => line.trim() !== '');
    const isSignal = typeof status === 'string';
    const lastLine = isSignal ? undefined : lines.pop()?.replace(/^raftchart: /u, '');
    this.complaints = lines;
    if (isSignal) return `ended by ${status}`;
    return lastLine ?? (status === 0 ? 'stopped on request' : `ended with exit code ${status}`);
  }
}

function commandLine(plan: ClusterPlan, { id, folder, redisPort }: PlannedServer): string[] {
  const servers = Object.entries(raftAddresses(plan)).map(
    ([name, address]) => `${name}=${address}`,
  );
  return [
    compiledMainPath,
    'serve',
    `--id=${id}`,
    `--cluster=${plan.cluster}`,
    `--servers=${servers.join(',')}`,
    `--data=${folder}`,
    `--redis=${loopback}:${redisPort}`,
    `--drain-ms=${drainMs}`,
    '--supervised',
  ];
}
