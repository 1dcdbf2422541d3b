/** Tests the Fastify example as three processes, including a graceful shutdown of the leader. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../cli/freePorts.js';
import { eventually, shortSleep } from '../../testSupport/eventually.js';

const program = fileURLToPath(new URL('../../examples/fastify/main.js', import.meta.url));
/** How long a server keeps serving after SIGTERM. */
const drainMs = 3_000;

interface AppProcess {
  readonly id: string;
  readonly url: string;
  readonly child: ChildProcess;
  readonly ended: Promise<number | NodeJS.Signals>;
  /** Starts the process again after it has exited. */
  readonly restart: () => AppProcess;
  /** Its stdout and stderr so far. */
  output: string;
}

let folder: string;
let running: AppProcess[] = [];

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'raftchart-fastify-'));
  const ports = await freePorts(6);
  const servers = [0, 1, 2].map((i) => `s${i + 1}=127.0.0.1:${ports[i]}`).join(',');
  running = [0, 1, 2].map((i) => start(`s${i + 1}`, servers, ports[3 + i]!, '--bootstrap'));
  await Promise.all(running.map((server) => untilReady(server)));
});

afterAll(async () => {
  for (const { child } of running) child.kill('SIGKILL');
  await Promise.all(running.map(({ ended }) => ended));
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

function start(id: string, servers: string, port: number, ...flags: string[]): AppProcess {
  const { NODE_OPTIONS: _, NODE_ENV: __, ...env } = process.env;
  const cluster = [...flags, '--id', id, '--servers', servers, '--folder', path.join(folder, id)];
  const args = [...cluster, '--http', String(port), '--drain-ms', String(drainMs)];
  const child = spawn(process.execPath, [program, ...args], { env });
  const ended = new Promise<number | NodeJS.Signals>((resolve) => {
    child.once('close', (code, signal) => resolve(code ?? signal!));
  });
  const url = `http://127.0.0.1:${port}`;
  const restart = () => start(id, servers, port);
  const started: AppProcess = { id, url, child, ended, restart, output: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (started.output += text));
  }
  return started;
}

interface HttpResponse {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

async function request(
  { url }: AppProcess,
  urlPath: string,
  event?: object,
): Promise<HttpResponse> {
  const headers = { 'content-type': 'application/json' };
  const body = JSON.stringify(event);
  const options = event === undefined ? {} : { method: 'POST', headers, body };
  const response = await fetch(`${url}${urlPath}`, options);
  const text = await response.text();
  return { status: response.status, body: text.startsWith('{') ? JSON.parse(text) : { text } };
}

function untilReady(server: AppProcess): Promise<void> {
  return eventually(async () => {
    const { status, body } = await request(server, '/ready');
    expect(status, JSON.stringify(body)).toBe(200);
  });
}

async function metricsOf({ url }: AppProcess): Promise<string> {
  return (await fetch(`${url}/metrics`)).text();
}

function leader(): Promise<AppProcess> {
  return eventually(async () => {
    for (const server of running) {
      if (/^raftchart_is_leader\{.*\} 1$/mu.test(await metricsOf(server))) return server;
    }
    throw new Error('no leader yet');
  });
}

/** Sends SIGTERM, and checks that the server becomes unready and exits cleanly. */
async function shutDown(server: AppProcess): Promise<AppProcess> {
  server.child.kill('SIGTERM');
  await eventually(async () => {
    const { status, body } = await request(server, '/ready');
    expect(status).toBe(503);
    expect(body['text']).toContain('is draining');
  });
  expect(await server.ended, server.output).toBe(0);
  return server;
}

const placeEvent = { type: 'place', item: 'tea' };

describe('the order service', () => {
  it('serves an order from any server', async () => {
    const [first, second, third] = running as [AppProcess, AppProcess, AppProcess];
    const { status, body } = await request(first, '/orders/ann/events', placeEvent);
    expect(status, JSON.stringify(body)).toBe(200);
    expect(body).toMatchObject({ item: 'tea', state: { placed: 'paymentPending' } });
    expect((await request(second, '/orders/ann')).body).toMatchObject({ item: 'tea' });
    expect((await request(third, '/orders/ann/events', { type: 'cancel' })).status).toBe(200);
    expect((await request(first, '/orders/ann')).body).toMatchObject({ state: 'cancelled' });
  });

  it('responds with 404, 400 and 409 to invalid requests', async () => {
    const [first] = running as [AppProcess];
    expect((await request(first, '/live')).status).toBe(200);
    expect((await request(first, '/orders/nobody')).status).toBe(404);
    expect((await request(first, '/orders/nobody/events', { type: 'pay' })).status).toBe(404);
    expect((await request(first, '/orders/ann/events', { type: 'explode' })).status).toBe(400);
    const { status, body } = await request(first, '/orders/ann/events', { type: 'pay' });
    expect(status).toBe(409);
    expect(body).toMatchObject({ code: 'RAFT_APPLY_THREW' });
  });

  it('accepts no internal command or event', async () => {
    const [first] = running as [AppProcess];
    const forget = { duty: 'forget', machine: 'order', key: 'bob' };
    await request(first, '/orders/bob/events', placeEvent);
    for (const body of [forget, { type: 'xstate.stop' }]) {
      expect((await request(first, '/orders/bob/events', body)).status).toBe(400);
    }
    await request(first, '/orders/bob/events', { ...forget, ...placeEvent });
    expect((await request(first, '/orders/bob')).body).toMatchObject({ item: 'tea' });
  });

  it('exposes Prometheus metrics', async () => {
    const text = await metricsOf(await leader());
    for (const name of ['term', 'commit_index', 'applied_index', 'log_entries']) {
      expect(text).toMatch(new RegExp(`^raftchart_${name}\\{.*\\} [1-9]\\d*$`, 'mu'));
    }
    expect(text).toMatch(/^raftchart_disk_full\{.*\} 0$/mu);
    expect(text).toMatch(/^# TYPE raftchart_elections_total counter$/mu);
  });

  it('loses no request when its leader shuts down and restarts', async () => {
    const load = new LoadGenerator(running);
    await eventually(() => expect(load.placed).toBeGreaterThan(20));
    const oldLeader = await shutDown(await leader());
    const others = running.filter((server) => server !== oldLeader);
    const before = load.placed;
    await eventually(() => expect(load.placed).toBeGreaterThan(before + 20));
    await load.stop();
    running = others;
    expect(others).toContain(await leader());
    running = [...others, oldLeader.restart()];
    await untilReady(running[2]!);
    expect(load.failures).toEqual([]);
    for (const key of load.keys) {
      const { body } = await request(running[2]!, `/orders/${key}`);
      expect(body['journal'], key).toHaveLength(1);
    }
  });
});

/** Places orders at the servers that are ready, as a load balancer would. */
class LoadGenerator {
  readonly keys: string[] = [];
  /** Requests that got no response, or one other than 200 or 503. */
  readonly failures: string[] = [];
  /** The ready servers, each with the time of its last readiness check. */
  readonly #ready = new Map<AppProcess, number>();
  readonly #loops: readonly Promise<void>[];
  #isStopped = false;

  constructor(servers: readonly AppProcess[]) {
    const placing = [0, 1, 2, 3].map((number) => this.#place(number));
    this.#loops = [this.#pollReadiness(servers), ...placing];
  }

  get placed(): number {
    return this.keys.length;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #pollReadiness(servers: readonly AppProcess[]): Promise<void> {
    while (!this.#isStopped) {
      for (const server of servers) {
        const checkedMs = performance.now();
        const status = await request(server, '/ready').then(
          (response) => response.status,
          () => 0,
        );
        if (status === 200) this.#ready.set(server, checkedMs);
        else this.#ready.delete(server);
      }
      await shortSleep();
    }
  }

  async #place(loop: number): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const key = `load-${loop}-${count}`;
      while (!(await this.#tryPlace(key, count)) && !this.#isStopped);
    }
  }

  async #tryPlace(key: string, round: number): Promise<boolean> {
    // Ignore old readiness checks: this process may have been stalled since.
    const freshMs = performance.now() - drainMs / 2;
    const ready = [...this.#ready].filter(([, checkedMs]) => checkedMs > freshMs);
    const [server] = ready[round % ready.length] ?? [];
    if (server === undefined) {
      await shortSleep();
      return false;
    }
    try {
      const { status, body } = await request(server, `/orders/${key}/events`, placeEvent);
      if (status === 200) this.keys.push(key);
      else if (status !== 503) this.failures.push(`${key}: ${status} ${JSON.stringify(body)}`);
      return status === 200;
    } catch (error) {
      this.failures.push(`${key}: ${String(error)} ${String((error as Error).cause)}`);
      return true;
    }
  }
}
