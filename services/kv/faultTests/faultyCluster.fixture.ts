/** A cluster of three server processes into which tests inject faults. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { ClusterLayout } from '../../../bench/harness/clusterLayout.js';
import {
  type ClusterPoller,
  fetchStatus,
  type ServerStatus,
} from '../../../bench/harness/clusterPolling.js';
import { ioredisClient, singleConnection } from '../../../bench/harness/ioredisClient.js';
import { freePorts } from '../../../cli/freePorts.js';
import { hangTimeoutMs } from '../../../testSupport/eventually.js';
import { FaultyServer, type WrapperCommand } from './faultyServer.fixture.js';

const ids = ['s1', 's2', 's3'] as const;
/** The minimum election timeout. It is long enough that a busy machine causes no elections. */
export const electionTimeoutMs = 1_500;
export type TestServerId = (typeof ids)[number];

type LeaderStatus = ServerStatus & { readonly id: TestServerId };

const noHandshake = { enableReadyCheck: false, disableClientInfo: true };

/** Returns a client that never resends a command and does not queue while disconnected. */
export function redisClient(port: number): Redis {
  return ioredisClient(port, { ...singleConnection, ...noHandshake });
}

/** Returns a client that reconnects and resends, for idempotent commands. */
export function retryingClient(port: number): Redis {
  const resends = { autoResendUnfulfilledCommands: true, maxRetriesPerRequest: 20 };
  return ioredisClient(port, { ...resends, ...noHandshake, lazyConnect: true });
}

/** The cluster of one test file, which must call `end`. */
export class FaultyCluster {
  readonly ids = ids;
  readonly #root = mkdtempSync(join(tmpdir(), 'raftchart-faulty-'));
  readonly #layout: ClusterLayout;
  readonly #servers = new Map<TestServerId, FaultyServer>();
  readonly #allProcesses: FaultyServer[] = [];

  /**
   * Bootstraps a cluster, and resolves when all servers follow one leader. `start` overrides how a
   * server is started.
   */
  static async bootstrap(
    start = (cluster: FaultyCluster, id: TestServerId): unknown =>
      cluster.start(id, ['--bootstrap']),
  ): Promise<FaultyCluster> {
    const cluster = new FaultyCluster(await ClusterLayout.reserve(ids.length));
    try {
      for (const id of ids) start(cluster, id);
      await cluster.caughtUp();
      return cluster;
    } catch (error) {
      await cluster.end();
      throw error;
    }
  }

  private constructor(layout: ClusterLayout) {
    this.#layout = layout;
  }

  /** Returns a server's default data folder. */
  folder(id: TestServerId): string {
    return join(this.#root, id);
  }

  redisPort(id: TestServerId): number {
    return this.#layout.redisPorts[ids.indexOf(id)]!;
  }

  /** Returns the arguments of `serve`. Options in `extraArgs` override the defaults. */
  serveArgs(id: TestServerId, extraArgs: readonly string[] = []): string[] {
    return [
      ...this.#layout.serverArgs(ids.indexOf(id), this.#root),
      `--servers=${this.#layout.members.join()}`,
      '--cluster=faulty',
      `--election-timeout-ms=${electionTimeoutMs}`,
      ...extraArgs,
    ];
  }

  /** Starts a server that is not running, optionally under a wrapper command. */
  start(
    id: TestServerId,
    extraArgs: readonly string[] = [],
    wrapperCommand: WrapperCommand = [],
  ): FaultyServer {
    const server = new FaultyServer(this.serveArgs(id, extraArgs), wrapperCommand);
    this.#servers.set(id, server);
    this.#allProcesses.push(server);
    return server;
  }

  /** Returns the process that was last started for a server. */
  server(id: TestServerId): FaultyServer {
    return this.#servers.get(id)!;
  }

  /** Sends SIGKILL, and resolves when the process has exited. */
  kill(id: TestServerId): Promise<void> {
    return this.server(id).kill();
  }

  async freePort(): Promise<number> {
    return (await freePorts(1))[0]!;
  }

  others(id: TestServerId): TestServerId[] {
    return ids.filter((other) => other !== id);
  }

  /** Waits until a majority follows one leader, polling only `polledIds`. */
  leader(polledIds: readonly TestServerId[] = ids): Promise<LeaderStatus> {
    return this.#poller(polledIds).leader() as Promise<LeaderStatus>;
  }

  /**
   * Waits until a server stays pre-candidate for 20 consecutive polls, so it cannot win an
   * election.
   */
  async waitUntilElectionStalls(id: TestServerId): Promise<void> {
    for (let consecutivePolls = 0; consecutivePolls < 20;) {
      const status = await fetchStatus(this.redisPort(id));
      consecutivePolls = status?.role === 'preCandidate' ? consecutivePolls + 1 : 0;
    }
  }

  /** Waits until all servers have applied all committed entries, and returns the leader. */
  async caughtUp(): Promise<LeaderStatus> {
    try {
      return (await this.#poller(ids).caughtUp()) as LeaderStatus;
    } catch (cause) {
      throw new Error(`not caught up: ${ids.map((id) => this.server(id).stderr).join('')}`, {
        cause,
      });
    }
  }

  /** Clears all faults, restarts exited servers, and waits until all have caught up. */
  async recover(): Promise<LeaderStatus> {
    for (const id of ids) {
      const server = this.server(id);
      server.signal('SIGCONT');
      if (!server.isRunning) this.start(id);
      else {
        await server.setDisk({ type: 'healthy' });
        await server.inject({ type: 'clock', shiftMs: 0 });
      }
    }
    return this.caughtUp();
  }

  /**
   * Returns the longest delay that the real machine caused in these servers since the previous
   * call. A delay near the election timeout can cause elections that the test did not provoke.
   */
  async machineDelayMs(serverIds: readonly TestServerId[]): Promise<number> {
    return Math.max(
      ...(await Promise.all(serverIds.map((id) => this.server(id).machineDelayMs()))),
    );
  }

  /** Returns the terms in which any started process logged that it leads. */
  termsLed(): Set<string> {
    const output = this.#allProcesses.map(({ stdout }) => stdout).join('');
    return new Set(Array.from(output.matchAll(/: leader in term (\d+)/gu), ([, term]) => term!));
  }

  async end(): Promise<void> {
    await Promise.all([...this.#servers.keys()].map((id) => this.kill(id)));
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Polls only `polledIds`, since a request to a suspended server would block. */
  #poller(polledIds: readonly string[]): ClusterPoller {
    return this.#layout.poller(hangTimeoutMs, (id) => polledIds.includes(id));
  }
}
