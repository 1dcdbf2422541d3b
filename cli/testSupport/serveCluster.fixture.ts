/** A cluster of `raftchart serve` processes for end-to-end tests. */
import type { Redis } from 'ioredis';
import { ClusterLayout, type ServerLayout, serverArgs } from '../../bench/harness/clusterLayout.js';
import { ioredisClient } from '../../bench/harness/ioredisClient.js';
import { serverIndexOf } from '../../bench/harness/processCluster.js';
import { hangTimeoutMs } from '../../testSupport/eventually.js';
import { type CommandRun, type TempWorkspace } from './commandRun.fixture.js';

/** `run` is undefined until the server is started. */
export interface ServeClusterMember extends ServerLayout {
  run: CommandRun | undefined;
}

/** The minimum election timeout. It is long enough that a busy machine causes no elections. */
const electionTimeoutMs = 1_500;

export class ServeCluster {
  readonly servers: readonly ServeClusterMember[];
  readonly #layout: ClusterLayout;
  readonly #workspace: TempWorkspace;
  readonly #clients: Redis[] = [];

  private constructor(workspace: TempWorkspace, layout: ClusterLayout) {
    this.#workspace = workspace;
    this.#layout = layout;
    this.servers = layout.servers.map((server) => ({ ...server, run: undefined }));
  }

  static async create(workspace: TempWorkspace, count: number): Promise<ServeCluster> {
    return new ServeCluster(workspace, await ClusterLayout.reserve(count));
  }

  get addresses(): string {
    return this.#layout.members.join();
  }

  /** All Redis addresses, for `--connect`. */
  get connect(): string {
    return this.#layout.connect;
  }

  /** Bootstraps and starts a server. */
  serve(server: ServeClusterMember, ...extraArgs: readonly string[]): CommandRun {
    const timeoutArg = `--election-timeout-ms=${electionTimeoutMs}`;
    server.run = this.#workspace.run(
      'serve',
      `--servers=${this.addresses}`,
      ...serverArgs(serverIndexOf(server.id), '.', server.redisPort),
      '--bootstrap',
      timeoutArg,
      ...extraArgs,
    );
    return server.run;
  }

  /** Waits until a majority follows one leader, and returns it. */
  async leader(): Promise<ServeClusterMember> {
    const { id } = await this.#layout.poller(hangTimeoutMs).leader();
    return this.servers.find((server) => server.id === id)!;
  }

  /** Returns a client that neither resends nor reconnects. */
  client({ redisPort }: ServeClusterMember): Redis {
    const client = ioredisClient(redisPort, { retryStrategy: null });
    this.#clients.push(client);
    return client;
  }

  closeClients(): void {
    for (const client of this.#clients.splice(0)) client.disconnect();
  }
}
