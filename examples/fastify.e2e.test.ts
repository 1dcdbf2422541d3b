/** Tests the Fastify example as three processes, including a graceful shutdown of the leader. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../actors/transport/nodeFreePorts.fixture.js';
import { aMoment, eventually } from '../properties/support/eventually.js';

const program = fileURLToPath(new URL('fastify/main.js', import.meta.url));
/** How long a server keeps serving after SIGTERM. */
const drainMs = 3_000;

interface Running {
  readonly id: string;
  readonly url: string;
  readonly child: ChildProcess;
  readonly ended: Promise<number | NodeJS.Signals>;
  /** Starts the process again after it has exited. */
  readonly restart: () => Running;
  /** Its stdout and stderr so far. */
  printed: string;
}

let folder: string;
let running: Running[] = [];

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'raftchart-fastify-'));
  const ports = await freePorts(6);
  const servers = [0, 1, 2].map((i) => `s${i + 1}=127.0.0.1:${ports[i]}`).join(',');
  running = [0, 1, 2].map((i) => start(`s${i + 1}`, servers, ports[3 + i]!));
  await Promise.all(running.map((server) => untilReady(server)));
});

afterAll(async () => {
  for (const { child } of running) child.kill('SIGKILL');
  await Promise.all(running.map(({ ended }) => ended));
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

function start(id: string, servers: string, port: number): Running {
  const { NODE_OPTIONS: _, NODE_ENV: __, ...env } = process.env;
  const cluster = ['--found', '--id', id, '--servers', servers, '--folder', path.join(folder, id)];
  const words = [...cluster, '--http', String(port), '--drain-ms', String(drainMs)];
  const child = spawn(process.execPath, [program, ...words], { env });
  const ended = new Promise<number | NodeJS.Signals>((resolve) => {
    child.once('close', (code, signal) => resolve(code ?? signal!));
  });
  const url = `http://127.0.0.1:${port}`;
  const restart = () => start(id, servers, port);
  const started: Running = { id, url, child, ended, restart, printed: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (started.printed += text));
  }
  return started;
}

interface Answer {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

async function ask({ url }: Running, where: string, event?: object): Promise<Answer> {
  const headers = { 'content-type': 'application/json' };
  const body = JSON.stringify(event);
  const options = event === undefined ? {} : { method: 'POST', headers, body };
  const response = await fetch(`${url}${where}`, options);
  return { status: response.status, body: (await response.json()) as Answer['body'] };
}

function untilReady(server: Running): Promise<void> {
  return eventually(async () => {
    const { status, body } = await ask(server, '/ready');
    expect(status, JSON.stringify(body)).toBe(200);
  });
}

async function metricsOf({ url }: Running): Promise<string> {
  return (await fetch(`${url}/metrics`)).text();
}

function leader(): Promise<Running> {
  return eventually(async () => {
    for (const server of running) {
      if ((await metricsOf(server)).includes('raftchart_role{role="leader"} 1')) return server;
    }
    throw new Error('no leader yet');
  });
}

/** Sends SIGTERM, and checks that the server becomes unready and exits cleanly. */
async function stopped(server: Running): Promise<Running> {
  server.child.kill('SIGTERM');
  await eventually(async () => {
    const { status, body } = await ask(server, '/ready');
    expect(status).toBe(503);
    expect(body).toMatchObject({ ready: false, reason: 'shutting down' });
  });
  expect(await server.ended, server.printed).toBe(0);
  return server;
}

const place = { type: 'place', item: 'tea' };

describe('the order service', () => {
  it('serves an order from any server', async () => {
    const [one, other, third] = running as [Running, Running, Running];
    const { status, body } = await ask(one, '/orders/ann/events', place);
    expect(status, JSON.stringify(body)).toBe(200);
    expect(body).toMatchObject({ item: 'tea', state: { placed: 'paymentPending' } });
    expect((await ask(other, '/orders/ann')).body).toMatchObject({ item: 'tea' });
    expect((await ask(third, '/orders/ann/events', { type: 'cancel' })).status).toBe(200);
    expect((await ask(one, '/orders/ann')).body).toMatchObject({ state: 'cancelled' });
  });

  it('responds with 404, 400 and 409 to invalid requests', async () => {
    const [one] = running as [Running];
    expect((await ask(one, '/live')).status).toBe(200);
    expect((await ask(one, '/orders/nobody')).status).toBe(404);
    expect((await ask(one, '/orders/ann/events', { type: 'explode' })).status).toBe(400);
    const { status, body } = await ask(one, '/orders/ann/events', { type: 'pay' });
    expect(status).toBe(409);
    expect(body).toMatchObject({ code: 'RAFT_APPLY_THREW' });
  });

  it('exposes Prometheus metrics', async () => {
    const text = await metricsOf(await leader());
    for (const name of ['term', 'commit_index', 'last_applied', 'log_entries', 'sessions']) {
      expect(text).toMatch(new RegExp(`^raftchart_${name} [1-9]\\d*$`, 'mu'));
    }
    expect(text).toContain('raftchart_disk{condition="ok"} 1');
    expect(text).toMatch(/^raftchart_events_total\{type="electionWon"\} \d+$/mu);
    expect(text).toMatch(/^# TYPE raftchart_events_total counter$/mu);
  });

  it('loses no request when its leader shuts down and restarts', async () => {
    const load = new Load(running);
    await eventually(() => expect(load.placed).toBeGreaterThan(20));
    let leading = await stopped(await leader());
    // A newly elected leader may have no follower that is ready to take over.
    while (!leading.printed.includes(`${leading.id} has handed leadership over`)) {
      const again = leading.restart();
      running[running.indexOf(leading)] = again;
      await untilReady(again);
      leading = await stopped(await leader());
    }
    const others = running.filter((server) => server !== leading);
    const before = load.placed;
    await eventually(() => expect(load.placed).toBeGreaterThan(before + 20));
    await load.stop();
    running = others;
    expect(others).toContain(await leader());
    running = [...others, leading.restart()];
    await untilReady(running[2]!);
    expect(load.unclean).toEqual([]);
    for (const key of load.keys) {
      const { body } = await ask(running[2]!, `/orders/${key}`);
      expect(body['journal'], key).toHaveLength(1);
    }
  });
});

/** Places orders at the servers that are ready, as a load balancer would. */
class Load {
  readonly keys: string[] = [];
  /** Requests that got no response, or one other than 200 or 503. */
  readonly unclean: string[] = [];
  /** The ready servers, each with the time of its last readiness check. */
  readonly #ready = new Map<Running, number>();
  readonly #loops: readonly Promise<void>[];
  #isOver = false;

  constructor(servers: readonly Running[]) {
    const placing = [0, 1, 2, 3].map((number) => this.#place(number));
    this.#loops = [this.#look(servers), ...placing];
  }

  get placed(): number {
    return this.keys.length;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }

  async #look(servers: readonly Running[]): Promise<void> {
    while (!this.#isOver) {
      for (const server of servers) {
        const askedMs = performance.now();
        const status = await ask(server, '/ready').then(
          (answer) => answer.status,
          () => 0,
        );
        if (status === 200) this.#ready.set(server, askedMs);
        else this.#ready.delete(server);
      }
      await aMoment();
    }
  }

  async #place(loop: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
      const key = `load-${loop}-${count}`;
      while (!(await this.#isPlaced(key, count)) && !this.#isOver);
    }
  }

  async #isPlaced(key: string, turn: number): Promise<boolean> {
    // Ignore old readiness checks: this process may have been stalled since.
    const freshMs = performance.now() - drainMs / 2;
    const ready = [...this.#ready].filter(([, askedMs]) => askedMs > freshMs);
    const [server] = ready[turn % ready.length] ?? [];
    if (server === undefined) {
      await aMoment();
      return false;
    }
    try {
      const { status, body } = await ask(server, `/orders/${key}/events`, place);
      if (status === 200) this.keys.push(key);
      else if (status !== 503) this.unclean.push(`${key}: ${status} ${JSON.stringify(body)}`);
      return status === 200;
    } catch (error) {
      this.unclean.push(`${key}: ${String(error)} ${String((error as Error).cause)}`);
      return true;
    }
  }
}
