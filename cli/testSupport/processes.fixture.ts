/** Clusters of real processes, for the tests of backup, restore, import and export. */
import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { eventually } from '../../properties/testSupport/eventually.js';
import { groupPortOffset } from '../cluster/client/groupPorts.js';
import { freeBasePort } from '../freePorts.js';
import { raftPortOffset } from '../optionValues.js';
import { type CommandRun, TempWorkspace } from './commandRun.fixture.js';

/** Returns a workspace that is removed when the test ends. */
export function testWorkspace(): TempWorkspace {
  const workspace = new TempWorkspace();
  onTestFinished(() => workspace.remove());
  return workspace;
}

/** Runs a command to its end, checks its exit code, and returns its output. */
export async function outputOf(run: CommandRun, exitCode = 0): Promise<string> {
  expect(await run.ended, run.output()).toBe(exitCode);
  return run.output();
}

/** Returns a client that never sends a command twice. */
export function redisClient(port: number, password?: string): Redis {
  const options = { autoResendUnfulfilledCommands: false, maxRetriesPerRequest: 0, password };
  const client = new Redis(port, options).on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

/** The addresses and processes of servers that host up to three groups. */
export class Processes {
  readonly runs: CommandRun[] = [];
  readonly #workspace: TempWorkspace;
  readonly #folder: string;
  readonly #numbers: readonly number[];
  /** The Redis port of the first server. The others have the next ports. */
  readonly port: number;

  private constructor(workspace: TempWorkspace, numbers: readonly number[], port: number) {
    this.#workspace = workspace;
    this.#folder = `data-${port}`;
    this.#numbers = numbers;
    this.port = port;
  }

  static async reserve(workspace: TempWorkspace, count: number): Promise<Processes> {
    const numbers = Array.from({ length: count }, (_, number) => number);
    const offsets = [0, ...[0, 1, 2].map((group) => raftPortOffset + group * groupPortOffset)];
    const port = await freeBasePort(numbers.flatMap((n) => offsets.map((offset) => n + offset)));
    return new Processes(workspace, numbers, port);
  }

  get connect(): string {
    return `--connect=${this.#numbers.map((number) => `127.0.0.1:${this.port + number}`).join()}`;
  }

  /** Returns a server's entry for `--servers`. */
  member(number: number): string {
    return `s${number + 1}=127.0.0.1:${this.port + raftPortOffset + number}`;
  }

  get servers(): string {
    return `--servers=${this.#numbers.map((number) => this.member(number)).join()}`;
  }

  /** Returns `--id` and `--data` of a server. */
  identity(number: number): readonly string[] {
    return [`--id=s${number + 1}`, `--data=${this.#folder}/s${number + 1}`];
  }

  serve(number: number, ...args: readonly string[]): CommandRun {
    const options = [`--redis=127.0.0.1:${this.port + number}`, '--election-timeout-ms=700'];
    this.runs[number] = this.#workspace.run('serve', ...this.identity(number), ...options, ...args);
    return this.runs[number];
  }

  /** Bootstraps and starts all servers, and waits until every group has slots. */
  async bootstrap(groupCount: number, ...args: readonly string[]): Promise<Redis> {
    for (const number of this.#numbers)
      this.serve(number, '--bootstrap', this.servers, `--groups=${groupCount}`, ...args);
    const client = redisClient(this.port);
    await eventually(async () => {
      const text = (await client.call('RAFTCHART', 'SHARDS')) as string;
      const { groups } = JSON.parse(text) as { groups: { slots: number; slotsPlanned: number }[] };
      expect(groups.filter(({ slots }) => slots >= Math.floor(16_384 / groupCount))).toHaveLength(
        groupCount,
      );
    });
    return client;
  }

  /** Restores and starts all servers. */
  async restore(file: string, ...args: readonly string[]): Promise<Redis> {
    for (const number of this.#numbers) {
      const identity = this.identity(number);
      await outputOf(this.#workspace.run('restore', file, ...identity, this.servers, ...args));
      this.serve(number, ...args);
    }
    const client = redisClient(this.port);
    await eventually(() => client.dbsize());
    return client;
  }

  async kill(): Promise<void> {
    await Promise.all(this.runs.map((run) => run.kill()));
  }
}
