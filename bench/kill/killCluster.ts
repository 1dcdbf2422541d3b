/** Three servers of raftchart, each a process of its own, that are there to be killed. */
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { nodeOptions } from '../../services/kv/nodeOptions.js';
import { BenchProcess } from '../benchProcess.js';
import { RespClient } from '../cluster/respClient.js';
import { freePorts } from '../freePorts.js';
import { KillableServers, type ServerNumber } from './killableServers.js';
import { parseStatus, type ServerStatus } from './serverStatus.js';

const serverCount = 3;
/** As in cli/cluster/groups/groupPorts.ts: so much higher are the ports of the next group. */
const groupPortStep = 10;

/** What is compiled beside this: the command in the checkout would build first, each time. */
const commandPath = fileURLToPath(new URL('../../cli/main.js', import.meta.url));
const environment = { NODE_ENV: 'production' };

export class KillCluster extends KillableServers {
  readonly name = 'killed';
  /** Where they hear each other, and native clients. */
  readonly addresses: readonly string[];
  readonly #folder: string;
  readonly #nodeOptions: readonly string[];
  /** How many it is founded with. */
  readonly groups: number;

  /**
   * Servers that are not started yet, on free ports, with data and logs under `folder`. Node gets
   * `more` options for them. Each is a server of every group.
   */
  static async make(
    folder: string,
    more: readonly string[] = [],
    groups = 1,
  ): Promise<KillCluster> {
    const redisPorts = await freePorts(serverCount);
    const further = Array.from({ length: groups - 1 }, (_, i) => (i + 1) * groupPortStep);
    const raftPorts = await freePorts(serverCount, further);
    return new KillCluster(folder, redisPorts, raftPorts, more, groups);
  }

  private constructor(
    folder: string,
    redisPorts: readonly number[],
    raftPorts: readonly number[],
    options: readonly string[],
    groups: number,
  ) {
    super(redisPorts);
    this.#folder = folder;
    this.#nodeOptions = options;
    this.groups = groups;
    this.addresses = raftPorts.map((port) => `127.0.0.1:${port}`);
  }

  protected override run(server: ServerNumber, isFounding: boolean): BenchProcess {
    const servers = this.addresses.map((address, i) => `s${i + 1}=${address}`);
    const words = [
      'serve',
      `--id=s${server + 1}`,
      `--servers=${servers.join(',')}`,
      `--cluster=${this.name}`,
      `--redis=127.0.0.1:${this.clientPorts[server]}`,
      `--data=${join(this.#folder, `s${server + 1}`)}`,
      ...(isFounding ? this.#foundingWords() : []),
    ];
    return serverProcess(words, join(this.#folder, `s${server + 1}.log`), this.#nodeOptions);
  }

  #foundingWords(): readonly string[] {
    return this.groups === 1 ? ['--found'] : ['--found', `--groups=${this.groups}`];
  }

  protected override statuses(): Promise<(ServerStatus | undefined)[]> {
    return Promise.all(this.clientPorts.map(statusAt));
  }
}

/** A process of `raftchart` with these words, as it ships. Node gets `more` options for it. */
export function serverProcess(
  words: readonly string[],
  logPath: string,
  more: readonly string[] = [],
): BenchProcess {
  const all = [...nodeOptions, ...more, commandPath, ...words];
  return new BenchProcess(process.execPath, all, logPath, environment);
}

/** What the server says of itself that takes Redis clients at `port`; nothing if it is silent. */
export async function statusAt(port: number): Promise<ServerStatus | undefined> {
  const client = new RespClient(port);
  try {
    const reply = await client.command('INFO', 'raftchart');
    return reply.type === 'bulk' ? parseStatus(new TextDecoder().decode(reply.bytes)) : undefined;
  } catch {
    return undefined;
  } finally {
    client.close();
  }
}
