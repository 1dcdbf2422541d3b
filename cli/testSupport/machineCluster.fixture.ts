/** Three processes of `serve --machines`, which a test restarts one at a time. */
import process from 'node:process';
import { expect, onTestFinished } from 'vitest';
import { ClusterLayout } from '../../bench/harness/clusterLayout.js';
import { createWebClient } from '../../services/replicated/web/webClient.js';
import { eventually } from '../../testSupport/eventually.js';
import { freePorts } from '../freePorts.js';
import { CommandRun, mainPath, type TempWorkspace } from './commandRun.fixture.js';

interface Start {
  readonly main?: string;
  readonly module?: string;
  readonly env?: NodeJS.ProcessEnv;
}

export const serverNumbers = [0, 1, 2] as const;

export async function machineCluster({ folder }: TempWorkspace, groups: number, first: Start = {}) {
  const layout = await ClusterLayout.reserve(3, groups);
  const ports = await freePorts(6);
  const runs: CommandRun[] = [];
  onTestFinished(async () => {
    await Promise.all(runs.map((run) => run.kill()));
  });
  const serve = (n: number, start: Start, ...flags: string[]) => {
    const { main = mainPath, module = 'machines.js', env } = start;
    const listeners = [`--web=127.0.0.1:${ports[n]}`, `--http=127.0.0.1:${ports[3 + n]}`];
    const service = [`--machines=${module}`, ...listeners];
    const args = ['serve', ...layout.serverArgs(n, 'data', service), ...service];
    runs[n] = new CommandRun(folder, [...args, ...flags], [process.execPath, main], env);
  };
  const http = (n: number, path: string, body?: object) =>
    fetch(`http://127.0.0.1:${ports[3 + n]}${path}`, {
      headers: { 'content-type': 'application/json' },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
  const untilReady = (n: number) =>
    eventually(async () => {
      runs[n]!.assertRunning();
      const response = await http(n, '/ready');
      expect(response.status, `${await response.text()}\n${runs[n]!.output()}`).toBe(200);
    });
  const restart = async (n: number, start: Start = {}) => {
    for (const run of runs) run.assertRunning();
    runs[n]!.signal('SIGTERM');
    expect(await runs[n]!.ended, runs[n]!.output()).toBe(0);
    serve(n, start);
  };
  for (const n of serverNumbers)
    serve(n, first, '--bootstrap', `--servers=${layout.members.join()}`, `--groups=${groups}`);
  await Promise.all(serverNumbers.map(untilReady));
  const clients = serverNumbers.map((n) => createWebClient(`http://127.0.0.1:${ports[n]}`));
  onTestFinished(() => clients.forEach((client) => client.close()));
  return {
    layout,
    serve,
    runs,
    clients,
    http,
    restart,
    untilReady,
    connect: `--connect=${layout.connect}`,
  };
}
