/** Runs `raftchart serve --machines` with its defaults, and a client from `connect`. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createActor, toPromise } from 'xstate';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import type { ListOptions } from '../../../services/replicated/clientTypes.js';
import { ClusterLayout } from '../../harness/clusterLayout.js';
import { makeBenchFolder, spawnLogged } from '../../harness/processes.js';
import { delayedPorts, range, type System, untilSuccess } from './system.js';

export interface RaftchartOptions {
  /** The built checkout of the release to run. */
  readonly checkout: string;
  readonly serverCount: number;
  readonly history?: false;
  /** The delay of every connection in each direction. */
  readonly delayMs?: number;
  /** Whether the client watches a workflow until it ends, as every release can. */
  readonly watches?: boolean;
}

export interface Raftchart extends System {
  /** Starts the servers again after `kill`. */
  restart(): void;
  count(filter: ListOptions): Promise<number>;
  /** Runs a parent of `width` children, and resolves with the number of their outcomes. */
  runBatch(key: string, width: number): Promise<number>;
  startOrder(key: string, lines: readonly object[]): Promise<unknown>;
  setAlarm(key: string, dueMs: number): Promise<unknown>;
  /** Returns how late each alarm has started its activity, in ms. */
  lateness(): Promise<number[]>;
}

const timeoutMs = 120_000;
const machinesPath = fileURLToPath(new URL('raftchartMachines.js', import.meta.url));

export async function startRaftchart(options: RaftchartOptions): Promise<Raftchart> {
  const { checkout, serverCount, history, delayMs, watches } = options;
  process.env['BENCH_CHECKOUT'] = checkout;
  process.env['BENCH_OPTIONS'] = JSON.stringify({ history });
  const { machines, importFromBuild } = await import('./raftchartMachines.js');
  const [folder, layout] = [makeBenchFolder(), await ClusterLayout.reserve(serverCount)];
  const processes: ManagedProcess[] = [];
  const raftPorts = layout.servers.map(({ raftPort }) => raftPort);
  const addresses = (await delayedPorts(raftPorts, delayMs)).map((port) => `127.0.0.1:${port}`);
  const members = layout.servers.map(({ id }, n) => `${id}=${addresses[n]}`);
  const serve = (flags: readonly string[]): void => {
    const command = [process.execPath, join(checkout, 'dist/cli/main.js'), 'serve', ...flags];
    command.push(`--machines=${machinesPath}`, `--servers=${members.join()}`);
    for (const n of range(serverCount)) {
      const listen = `--listen=${layout.raftAddresses[n]}`;
      const commandLine = [...command, listen, ...layout.serverArgs(n, folder, command)];
      processes[n] = spawnLogged(commandLine, join(folder, `${n}.log`));
    }
  };
  serve(['--bootstrap']);
  const { connect } = await importFromBuild('exports/node.js');
  const poller = layout.poller(1_000);
  // Connect to the leader, as the client of PostgreSQL connects to the primary.
  const { id: leaderId } = await untilSuccess(processes, () => poller.converged());
  const leader = addresses[layout.servers.findIndex(({ id }) => id === leaderId)];
  const client = await connect(leader, { timeoutMs });
  const actor = (machine: string, key: string): any => machines.actor(client, machine, key);
  const turnstile = (key: string, isIndexed = false): any =>
    actor(isIndexed ? 'indexed' : 'turnstile', key);
  const count: Raftchart['count'] = async (filter) => (await machines.count(client, filter)).total;
  // A start succeeds once the cluster has reached its feature level.
  await untilSuccess(processes, () => actor('turnstile', 'probe').start());
  await actor('turnstile', 'probe').forget();
  return {
    processes,
    send: async (key, event, id, isIndexed) =>
      (await turnstile(key, isIndexed).execute(event, { id })).snapshot.context,
    read: async (key, isIndexed) => (await turnstile(key, isIndexed).read()).context,
    async runBatch(key, width) {
      const batch = actor('batch', key);
      await batch.start({ input: { width }, timeoutMs });
      return (await batch.result()).output;
    },
    startOrder: (key, lines) => actor('order', key).start({ input: { lines }, timeoutMs }),
    async runWorkflow(key) {
      const workflow = actor('workflow', key);
      if (watches === true) return toPromise(createActor(workflow, { input: {} }).start());
      await workflow.start({ input: {} });
      return (await workflow.result()).output;
    },
    countFinishedWorkflows: () => count({ machine: 'workflow', status: 'done' }),
    kill: () => Promise.all(processes.map((child) => child.kill())),
    restart: () => serve([]),
    count,
    setAlarm: (key, dueMs) => actor('alarm', key).start({ input: { dueMs } }),
    async lateness() {
      const delays: number[] = [];
      let cursor: string | undefined;
      do {
        const filter = { machine: 'alarm', state: 'rung', limit: 1_000, cursor };
        const page = await machines.list(client, filter);
        for (const { snapshot } of page.instances) delays.push(snapshot.context.lateMs);
        ({ cursor } = page);
      } while (cursor !== undefined);
      return delays;
    },
  };
}
