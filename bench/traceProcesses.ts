/**
 * `node .build/bench/traceProcesses.js FOLDER`: records the protocol traces of three `serve`
 * processes in `FOLDER/s1.jsonl` to `s3.jsonl`. Under writes and reads, the leader, a follower and
 * then all servers are killed with SIGKILL and restarted.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { ManagedProcess } from '../cli/managedProcess.js';
import { ClusterLayout } from './harness/clusterLayout.js';
import { ioredisClient } from './harness/ioredisClient.js';
import {
  ProcessCluster,
  type ServerIndex,
  serverIdOf,
  serverIndexOf,
  withCluster,
} from './harness/processCluster.js';
import { spawnRaftchart } from './harness/processes.js';

const requestsPerPhase = 40;

class TracedCluster extends ProcessCluster {
  readonly #layout: ClusterLayout;
  readonly #folder: string;

  constructor(layout: ClusterLayout, folder: string) {
    super(layout.redisPorts);
    this.#layout = layout;
    this.#folder = folder;
  }

  protected override spawn(server: ServerIndex, bootstrap: boolean): ManagedProcess {
    const path = join(this.#folder, serverIdOf(server));
    const args = [
      'serve',
      ...this.#layout.serverArgs(server, this.#folder),
      `--servers=${this.#layout.members.join()}`,
      `--protocol-trace=${path}.jsonl`,
      ...(bootstrap ? ['--bootstrap'] : []),
    ];
    return spawnRaftchart(args, `${path}.log`, []);
  }
}

/** Kills the chosen servers while requests are in flight, and restarts them. */
async function killUnderLoad(
  cluster: ProcessCluster,
  choose: (leader: ServerIndex) => readonly ServerIndex[],
): Promise<void> {
  const leader = serverIndexOf((await cluster.leader()).id);
  const client = ioredisClient(cluster.clientPorts[leader]!);
  // A request may fail when its server dies. The trace is validated either way.
  const request = (n: number) => (n % 3 === 0 ? client.get('n') : client.incr('n')).catch(() => {});
  for (let n = 0; n < requestsPerPhase; n++) await request(n);
  const inFlight = Array.from({ length: requestsPerPhase }, (_, n) => request(n));
  await inFlight[0];
  const victims = choose(leader);
  await Promise.all(victims.map((server) => cluster.kill(server)));
  client.disconnect();
  for (const server of victims) cluster.start(server);
  await cluster.waitUntilConverged();
}

const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error('usage: node traceProcesses.js FOLDER');
mkdirSync(folder, { recursive: true });
const cluster = new TracedCluster(await ClusterLayout.reserve(3), folder);
await withCluster(cluster, async () => {
  await killUnderLoad(cluster, (leader) => [leader]);
  await killUnderLoad(cluster, (leader) => cluster.otherMembers(leader).slice(1));
  await killUnderLoad(cluster, () => cluster.members);
});
