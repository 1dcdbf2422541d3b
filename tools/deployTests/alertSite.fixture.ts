/** Real server processes that a test disturbs, and that an imaginary Prometheus scrapes. */
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { commandPortFlag } from '../../bench/harness/clusterLayout.js';
import { freeBasePort } from '../../cli/freePorts.js';
import { redisClient } from '../../cli/testSupport/processes.fixture.js';
import { FaultyServer } from '../../services/kv/faultTests/faultyServer.fixture.js';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import {
  patient,
  stoppedLater,
  temporaryFolder,
} from '../../services/replicated/server/testSupport/localServer.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { poll } from './poll.fixture.js';
import { expectAlert, type Scrape, scrape } from './prometheus.fixture.js';

const modulePath = fileURLToPath(
  new URL('../../fixtures/troubledMachines.fixture.js', import.meta.url),
);

export const withMachines = ['--machines', modulePath] as const;
export const machineMemoryBytes = 500_000_000;

export class Server {
  process!: FaultyServer;
  readonly id: string;
  readonly raft: string;
  readonly http: string;
  readonly #redisPort: number;
  readonly #args: readonly string[];
  #redis: ReturnType<typeof redisClient> | undefined;

  constructor(id: string, port: number, args: readonly string[]) {
    this.id = id;
    [this.raft, this.http, this.#redisPort] = [
      `127.0.0.1:${port}`,
      `127.0.0.1:${port + 1}`,
      port + 2,
    ];
    const addresses = ['--http', this.http, commandPortFlag(args), `127.0.0.1:${this.#redisPort}`];
    this.#args = ['--id', id, '--data', temporaryFolder(), ...addresses, ...args];
    onTestFinished(() => this.process.kill());
  }

  async start(...args: readonly string[]): Promise<void> {
    this.process = new FaultyServer(
      [...this.#args, ...args],
      ['env', `MEMORY_BYTES=${machineMemoryBytes}`],
    );
    await this.process.waitUntilListening();
    await this.ready();
  }

  async ready(): Promise<void> {
    await poll(async () => expect((await fetch(`http://${this.http}/ready`)).ok).toBe(true));
  }

  /** Returns the first sample of a metric. */
  async metric(name: string): Promise<number | undefined> {
    const series = [...(await scrape([this.http], 0))];
    return series.find(([key]) => key.startsWith(`raftchart_${name}{`))?.[1];
  }

  call(command: string, ...args: readonly string[]): Promise<unknown> {
    return (this.#redis ??= redisClient(this.#redisPort)).call(command, ...args);
  }

  plan(change: object): Promise<unknown> {
    return eventually(() => this.call('RAFTCHART', 'PLAN', JSON.stringify(change)));
  }

  /** Connects as an application does, and returns a function that sends an event to a job. */
  async sender(): Promise<(key: string, event: object, options?: object) => Promise<unknown>> {
    const client = stoppedLater(await connect<any>(this.raft, patient));
    return (key, event, options) =>
      client.actor('job', key).execute(event as never, { ...patient, ...options });
  }
}

export class Site {
  targets: Server[] = [];
  /** The time of Prometheus. */
  nowMs = Date.now();
  /** The alerts that have fired, without their prefix. */
  readonly fired: string[] = [];

  async startGroup(size: number, ...args: readonly string[]): Promise<[Server, ...Server[]]> {
    const port = await freeBasePort(Array.from({ length: 3 * size }, (_, offset) => offset));
    const servers = Array.from(
      { length: size },
      (_, n) => new Server(`s${n + 1}`, port + 3 * n, args),
    );
    const members = servers.map(({ id, raft }) => `${id}=${raft}`).join();
    await Promise.all(servers.map((server) => server.start('--bootstrap', '--servers', members)));
    this.targets = [...this.targets, ...servers];
    return servers as [Server];
  }

  scrape(): Promise<Scrape> {
    return scrape(
      this.targets.map(({ http }) => http),
      this.nowMs,
    );
  }

  /** Checks that the alerts are quiet, and then repeats `cause` until all of them have fired. */
  async provoke(names: string, cause: (round: number) => unknown): Promise<void> {
    const alerts = names.split(' ');
    let before = await poll(async () => {
      const healthy = await this.scrape();
      for (const name of alerts) await expectAlert(`Raftchart${name}`, false, healthy, healthy);
      return healthy;
    });
    let round = 0;
    await poll(async () => {
      await cause(round++);
      const [previous, after] = [before, await this.scrape()];
      // A series that has vanished keeps its history.
      before = new Map([...before, ...after]);
      while (alerts.length > 0) {
        await expectAlert(`Raftchart${alerts[0]}`, true, previous, after);
        this.fired.push(alerts.shift()!);
      }
    });
  }
}
