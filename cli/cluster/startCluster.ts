/**
 * `raftchart start`: runs a whole cluster on this machine, with one process per server.
 *
 * A server that goes down is deliberately not restarted, so that the user sees how Raft handles the
 * failure. The next `start` brings it back.
 */
import process from 'node:process';
import { dataBytesMax } from '../../services/kv/nodeDataBytesMax.js';
import type { Notice } from '../../services/kv/nodeKvServer.js';
import { Refusal } from '../refusal.js';
import { assertPortsFree } from './assertPortsFree.js';
import { changedPlan } from './changedPlan.js';
import {
  type ClusterPlan,
  clusterPlan,
  loopback,
  type PlanOptions,
  planWithout,
  replacementLines,
} from './clusterPlan.js';
import type { ServerRow } from './clusterTable.js';
import { type Display, displayOn, leaderOf } from './display.js';
import { foundCluster } from './foundCluster.js';
import { foundGroups, groupCount, groupsIn } from './groups/foundGroups.js';
import { ServerProcess, type ServerSettings, stopMsMax } from './serverProcess.js';

export interface StartOptions extends PlanOptions {
  /** The password for Redis clients, if any. */
  readonly password?: string;
  /** Whether to behave like Redis Cluster towards Redis clients. */
  readonly redisCluster?: boolean;
  /** Memory limit for each server's data, in bytes; 0 means no limit. */
  readonly maxmemory?: number;
  /** Number of Raft groups. Default: the number in the existing data. */
  readonly groups?: number;
}

/**
 * Notices are delayed by this time, and dropped if the server that they concern turns out to be
 * down.
 */
const noticeDelayMs = 1_000;

/**
 * Runs the cluster until a signal stops it. Rejects with a Refusal if it cannot start or all
 * servers are down, and leaves no process behind.
 */
export async function startCluster(options: StartOptions): Promise<void> {
  const changed = await changedPlan(options);
  const whole = changed ?? clusterPlan(options);
  let cluster: LocalCluster | undefined;
  let isStopped = false;
  // Registered first, or Ctrl-C could leave the cluster partly bootstrapped.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      isStopped = true;
      if (cluster === undefined) setTimeout(giveUp, stopMsMax).unref();
      else void cluster.stop();
    });
  }
  const before = await groupsIn(whole);
  const groups = groupCount(before, options.groups);
  await assertPortsFree(whole, groups);
  const isKnown = changed !== undefined;
  const { isNew, lost } = isKnown ? { isNew: false, lost: [] } : await foundCluster(whole);
  const plan = lost.length === 0 ? whole : planWithout(whole, lost);
  assertWhole(plan, groups - before);
  const lacking = await foundGroups(plan, groups);
  if (isStopped) return;
  const display = displayOn(process.stdout);
  const news = isNew ? 'a new cluster, ' : '';
  const ids = plan.servers.map(({ id }) => id).join(', ');
  display.say(`raftchart: starting ${ids}: ${news}data in ${plan.folder}`);
  for (const line of [...lacking, ...replacementLines(plan)]) display.say(line);
  const { password, redisCluster = false } = options;
  const { maxmemory = dataBytesMax(plan.servers.length) } = options;
  cluster = new LocalCluster({ ...plan, groups }, { password, redisCluster, maxmemory }, display);
  await cluster.ended;
}

/** New groups need every server to be present, or they would permanently have fewer members. */
function assertWhole({ absent = {} }: ClusterPlan, newGroups: number): void {
  const [lost] = Object.keys(absent);
  if (newGroups === 0 || lost === undefined) return;
  throw new Refusal(`${lost} has no data here: replace it before adding groups`);
}

/** Exits if a hung disk blocks the bootstrap after a signal. */
function giveUp(): void {
  console.error('raftchart: the disk did not respond in time; the bootstrap is incomplete');
  process.exit(1);
}

/** Returns commands to try. Servers queue them until there is a leader. */
function firstSteps({ servers, groups = 1 }: ClusterPlan): string[] {
  const first = servers[0]!.redisPort;
  const other = servers.at(-1)!.redisPort;
  return [
    '',
    `  redis-cli -p ${first} SET greeting hello`,
    `  redis-cli -p ${other} GET greeting          any server accepts any command`,
    ...(groups > 1 ? [`  raftchart shards status --connect ${loopback}:${first}`] : []),
    '  Ctrl-C stops all servers',
  ];
}

class LocalCluster {
  /** Resolves when all servers have stopped on request. */
  readonly ended: Promise<void>;
  readonly #plan: ClusterPlan;
  readonly #display: Display;
  readonly #servers: readonly ServerProcess[];
  #wasUp = false;
  #stopping: Promise<void> | undefined;
  #failure: Refusal | undefined;
  #settle: () => void = () => {};

  constructor(plan: ClusterPlan, settings: ServerSettings, display: Display) {
    this.#plan = plan;
    this.#display = display;
    this.ended = new Promise((resolve, reject) => {
      this.#settle = () => (this.#failure === undefined ? resolve() : reject(this.#failure));
    });
    const watcher = {
      changed: (server: ServerProcess) => this.#changed(server),
      notice: (server: ServerProcess, notice: Notice) => this.#notice(server, notice),
    };
    this.#servers = plan.servers.map(
      (planned) => new ServerProcess(plan, planned, settings, watcher),
    );
    this.#show();
  }

  /** Stops the followers before the leader, which avoids a needless election. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #stopAll(): Promise<void> {
    const leaderId = leaderOf(this.#rows())?.id;
    const isLeader = ({ planned }: ServerProcess): boolean => planned.id === leaderId;
    const followers = this.#servers.filter((server) => !isLeader(server));
    await Promise.all(followers.map((server) => this.#stopOne(server, '')));
    await Promise.all(
      this.#servers.filter(isLeader).map((server) => this.#stopOne(server, ', the leader')),
    );
    this.#display.close();
    this.#settle();
  }

  async #stopOne(server: ServerProcess, which: string): Promise<void> {
    if (server.isOver) return;
    const outcome = await server.stop();
    this.#display.say(`${outcome} ${server.planned.id}${which}`);
    const { id } = server.planned;
    if (outcome === 'killed') this.#failure ??= new Refusal(`server ${id} did not stop in time`);
  }

  #changed(server: ServerProcess): void {
    if (server.state === 'down' && this.#stopping === undefined) this.#lost(server);
    if (!this.#wasUp && this.#servers.every(({ state }) => state === 'up')) {
      this.#wasUp = true;
      for (const line of firstSteps(this.#plan)) this.#display.say(line);
    }
    this.#show();
  }

  #lost({ planned: { id }, reason, complaints }: ServerProcess): void {
    for (const line of complaints) this.#display.say(`${id}: ${line}`);
    if (!this.#wasUp) {
      this.#failure = new Refusal(`server ${id} did not start: ${reason}`);
      void this.stop();
    } else if (this.#servers.every(({ isOver }) => isOver)) {
      this.#failure = new Refusal(`server ${id}, the last one, is down: ${reason}`);
      void this.stop();
    } else {
      this.#display.say(`${id} is down: ${reason}; the others continue`);
    }
  }

  #notice({ planned: { id } }: ServerProcess, { about, line }: Notice): void {
    // A notice about the server itself is shown even while it starts.
    const other = this.#servers.find(({ planned }) => planned.id === about && about !== id);
    const isNews = (): boolean =>
      this.#stopping === undefined && (other === undefined || other.state === 'up');
    if (!isNews()) return;
    const timer = setTimeout(() => {
      if (isNews()) this.#display.say(about === id ? `${id}: ${line}` : `${id}: ${about}: ${line}`);
    }, noticeDelayMs);
    timer.unref();
  }

  #show(): void {
    this.#display.show(this.#rows());
  }

  #rows(): ServerRow[] {
    return this.#servers.map(({ planned, pid, state, status, groups }) => {
      const { id, redisPort, folder } = planned;
      return { id, pid, address: `${loopback}:${redisPort}`, folder, state, status, groups };
    });
  }
}
