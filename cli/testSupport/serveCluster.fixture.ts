/** A cluster of `raftchart serve` processes for end-to-end tests. */
import { Redis } from 'ioredis';
import { ClusterPoller, fetchStatus } from '../../bench/harness/clusterPolling.js';
import { hangTimeoutMs } from '../../properties/testSupport/eventually.js';
import { freePorts } from '../freePorts.js';
import { type CommandRun, type TempWorkspace } from './commandRun.fixture.js';

/** `run` is undefined until the server is started. */
export interface ServeClusterMember {
  readonly id: string;
  readonly redisPort: number;
  readonly raftPort: number;
  run: CommandRun | undefined;
}

/** The minimum election timeout. It is long enough that a busy machine causes no elections. */
const electionTimeoutMs = 1_500;

export class ServeCluster {
  readonly servers: readonly ServeClusterMember[];
  readonly #workspace: TempWorkspace;
  readonly #clients: Redis[] = [];

  private constructor(workspace: TempWorkspace, servers: readonly ServeClusterMember[]) {
    this.#workspace = workspace;
    this.servers = servers;
  }

  static async create(workspace: TempWorkspace, count: number): Promise<ServeCluster> {
    const ports = await freePorts(2 * count);
    const servers = Array.from({ length: count }, (_, i): ServeClusterMember => {
      return {
        id: `s${i + 1}`,
        redisPort: ports[2 * i]!,
        raftPort: ports[2 * i + 1]!,
        run: undefined,
      };
    });
    return new ServeCluster(workspace, servers);
  }

  get addresses(): string {
    return this.servers.map(({ raftPort, id }) => `${id}=127.0.0.1:${raftPort}`).join(',');
  }

  /** All Redis addresses, for `--connect`. */
  get connect(): string {
    return this.servers.map(({ redisPort }) => `127.0.0.1:${redisPort}`).join(',');
  }

  /** Bootstraps and starts a server. */
  serve(server: ServeClusterMember, ...extraArgs: readonly string[]): CommandRun {
    const { id, redisPort } = server;
    const serverArgs = [
      `--id=${id}`,
      `--data=${id}`,
      `--redis=127.0.0.1:${redisPort}`,
      '--bootstrap',
    ];
    const timeoutArg = `--election-timeout-ms=${electionTimeoutMs}`;
    server.run = this.#workspace.run(
      'serve',
      `--servers=${this.addresses}`,
      ...serverArgs,
      timeoutArg,
      ...extraArgs,
    );
    return server.run;
  }

  /** Waits until a majority follows one leader, and returns it. */
  async leader(): Promise<ServeClusterMember> {
    const statuses = () => Promise.all(this.servers.map(({ redisPort }) => fetchStatus(redisPort)));
    const { id } = await new ClusterPoller(statuses, hangTimeoutMs).leader();
    return this.servers.find((server) => server.id === id)!;
  }

  /** Returns a client that neither resends nor reconnects. */
  client({ redisPort }: ServeClusterMember): Redis {
    const options = { retryStrategy: null, autoResendUnfulfilledCommands: false };
    const client = new Redis(redisPort, { ...options, maxRetriesPerRequest: 0 });
    client.on('error', () => {});
    this.#clients.push(client);
    return client;
  }

  closeClients(): void {
    for (const client of this.#clients.splice(0)) client.disconnect();
  }
}
