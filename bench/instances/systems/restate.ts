/** Runs three Restate nodes and their service, on loopback and without telemetry. */
import { writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../cli/freePorts.js';
import { makeBenchFolder, spawnLogged } from '../../harness/processes.js';
import { median } from '../../percentile.js';
import { findRival, range, type System, untilSuccess } from './system.js';

const serverPath = findRival(`@restatedev/restate-server-linux-${process.arch}/bin/restate-server`);
const servicePath = fileURLToPath(new URL('restateService.js', import.meta.url));

export function hasRestate(): boolean {
  return serverPath !== undefined;
}

/** Uses `node:http` with keep-alive, because `fetch` would take processor time from the servers. */
async function post(port: number, path: string, body: unknown = null): Promise<any> {
  const headers = { 'content-type': 'application/json', accept: 'application/json' };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ host: '127.0.0.1', port, path, method: 'POST', headers }, resolve)
      .setTimeout(60_000, () => reject(new Error(`${path}: no response`)))
      .on('error', reject)
      .end(JSON.stringify(body));
  });
  const reply = await text(response);
  if (response.statusCode! >= 300) throw new Error(`${path}: ${reply}`);
  return JSON.parse(reply);
}

/** Returns the ingress that responds soonest, so that no call takes a needless hop. */
async function fastestOf(ports: readonly number[]): Promise<number> {
  const candidates = ports.map((port) => ({ port, latencies: [] as number[] }));
  for (let round = 0; round < 30; round++) {
    for (const { port, latencies } of candidates) {
      const startMs = performance.now();
      await post(port, '/restate/call/turnstile/probe/read');
      latencies.push(performance.now() - startMs);
    }
  }
  return candidates.toSorted((a, b) => median(a.latencies) - median(b.latencies))[0]!.port;
}

export async function startRestate(): Promise<System> {
  const [folder, ports] = [makeBenchFolder(), await freePorts(10)];
  const [nodes, ingress, admin] = [ports.slice(0, 3), ports.slice(3, 6), ports.slice(6, 9)];
  const servicePort = String(ports[9]);
  // On a small machine, one partition is faster than the default of 24.
  const configurationOf = (n: number): string => `
node-name = "n${n}"
base-dir = ${JSON.stringify(folder)}
disable-telemetry = true
listen-mode = "tcp"
bind-ip = "127.0.0.1"
advertised-host = "127.0.0.1"
bind-port = ${nodes[n]}
ingress.bind-port = ${ingress[n]}
admin.bind-port = ${admin[n]}
log-filter = "warn"
auto-provision = ${n === 0}
default-replication = 2
default-num-partitions = 1
metadata-client.addresses = ${JSON.stringify(nodes.map((port) => `http://127.0.0.1:${port}`))}
`;
  const env = { ...process.env, DO_NOT_TRACK: '1', RESTATE_LOGGING: 'WARN' };
  const processes = range(3).map((n) => {
    const path = join(folder, `n${n}.toml`);
    writeFileSync(path, configurationOf(n));
    return spawnLogged([serverPath!, '--no-logo', '--config-file', path], `${path}.log`, env);
  });
  processes.push(
    spawnLogged([process.execPath, servicePath, servicePort], join(folder, 'service.log'), env),
  );
  const deployment = { uri: `http://127.0.0.1:${servicePort}` };
  await untilSuccess(processes, () => post(admin[0]!, '/deployments', deployment));
  for (const port of ingress)
    await untilSuccess(processes, () => post(port, '/restate/call/turnstile/probe/read'));
  const nearest = await fastestOf(ingress);
  const call = (path: string, body?: object) => post(nearest, `/restate/call/${path}`, body);
  const query =
    'select count(*) n from sys_invocation ' +
    "where target_service_name = 'flow' and status = 'completed'";
  return {
    processes,
    send: async (key, event) => (await call(`turnstile/${key}/send`, event)).context,
    read: async (key) => (await call(`turnstile/${key}/read`)).context,
    runWorkflow: (key) => call(`flow/${key}/run`),
    countFinishedWorkflows: async () =>
      Number((await post(admin[0]!, '/query', { query })).rows[0].n),
    kill: () => Promise.all(processes.map((child) => child.kill())),
  };
}
