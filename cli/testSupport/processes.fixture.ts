/** Clusters of real processes, for the tests of backup, restore, import and export. */
import type { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { ClusterLayout, identityArgs } from '../../bench/harness/clusterLayout.js';
import { ioredisClient } from '../../bench/harness/ioredisClient.js';
import { eventually } from '../../testSupport/eventually.js';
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
  const client = ioredisClient(port, { password });
  onTestFinished(() => client.disconnect());
  return client;
}

/** The addresses and processes of servers that host up to three groups. */
export class Processes {
  readonly runs: CommandRun[] = [];
  readonly #workspace: TempWorkspace;
  readonly #folder: string;
  readonly #layout: ClusterLayout;
  /** The Redis port of the first server. The others have the next ports. */
  readonly port: number;

  private constructor(workspace: TempWorkspace, layout: ClusterLayout) {
    this.#workspace = workspace;
    this.#layout = layout;
    this.port = layout.redisPorts[0]!;
    this.#folder = `data-${this.port}`;
  }

  static async reserve(workspace: TempWorkspace, count: number): Promise<Processes> {
    return new Processes(workspace, await ClusterLayout.reserve(count, 3));
  }

  get connect(): string {
    return `--connect=${this.#layout.connect}`;
  }

  /** Returns a server's entry for `--servers`. */
  member(number: number): string {
    return this.#layout.members[number]!;
  }

  get servers(): string {
    return `--servers=${this.#layout.members.join()}`;
  }

  /** Returns `--id` and `--data` of a server. */
  identity(number: number): readonly string[] {
    return identityArgs(number, this.#folder);
  }

  serve(number: number, ...args: readonly string[]): CommandRun {
    const options = [
      ...this.#layout.serverArgs(number, this.#folder, args),
      '--election-timeout-ms=700',
    ];
    this.runs[number] = this.#workspace.run('serve', ...options, ...args);
    return this.runs[number];
  }

  /** Bootstraps and starts all servers, and waits until every group has slots. */
  async bootstrap(groupCount: number, ...args: readonly string[]): Promise<Redis> {
    for (const number of this.#layout.servers.keys())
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
    for (const number of this.#layout.servers.keys()) {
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
