/** Tests groups that are copied, moved, bootstrapped twice or recovered, over real sockets. */
import { cpSync, rmSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { kvServer } from '../../../services/kv/service/nodeKvServer.js';
import type { KvServer } from '../../../services/platform/host/hostProcess.js';
import { bootstrapGroupFolder } from '../../../services/platform/host/nodeDataFolder.js';
import type { KvGroupOptions } from '../../../services/platform/host/serverOptions.js';
import type { CheckReport } from '../../../services/platform/sharding/admin/shardsCheck.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { outputOf, runInProcess } from '../../testSupport/inProcess.fixture.js';
import { recover } from '../members/recover.js';

let workspace: TempWorkspace;
const processes: Process[] = [];

/** A process with the only server of a group. The key `a` is in `main/2`, and `b` in `main`. */
class Process {
  readonly group: KvGroupOptions;
  readonly address: string;
  readonly client: Redis;
  readonly notices: string[] = [];
  readonly #redisPort: number;
  #server: KvServer | undefined;

  constructor(cluster: string, [raftPort, redisPort]: readonly number[]) {
    this.address = `127.0.0.1:${raftPort}`;
    const folder = path.join(workspace.folder, String(processes.push(this)));
    this.group = { cluster, servers: { s1: this.address }, folder };
    this.#redisPort = redisPort!;
    this.client = new Redis(redisPort!, { lazyConnect: true, retryStrategy: () => 20 });
    this.client.on('error', () => {});
  }

  async start(groups: readonly KvGroupOptions[] = []): Promise<void> {
    const server = kvServer({ id: 's1', ...this.group, groups, redisPort: this.#redisPort });
    server.onNotice(({ line }) => this.notices.push(line));
    this.#server = server;
    await promisify((done: (error?: Error) => void) => server.start(done))();
  }

  async stop(): Promise<void> {
    await new Promise<void>((resolve) => (this.#server ? this.#server.stop(resolve) : resolve()));
  }

  /** Runs a command line, which may start with `raftchart`, against this process. */
  run(line: string) {
    const words = line.replace(/^raftchart /u, '').split(' ');
    return runInProcess(...words, '--connect', `127.0.0.1:${this.#redisPort}`);
  }

  async check(): Promise<CheckReport> {
    return JSON.parse(String(await this.client.call('RAFTCHART', 'CHECK')));
  }

  /** Waits until the check shows exactly one problem, of this type. */
  problem(type: string) {
    return eventually(async () => {
      const { problems } = await this.check();
      expect(problems.map((problem) => problem.type)).toEqual([type]);
      return problems[0]!;
    });
  }

  expectValue(key: string, value: string | null): Promise<void> {
    return eventually(async () => expect(await this.client.get(key)).toBe(value));
  }
}

async function bootstrap(cluster: string): Promise<Process> {
  const created = new Process(cluster, await freePorts(2));
  await promisify(bootstrapGroupFolder)({ id: 's1', ...created.group });
  return created;
}

/** Copies the folder of a stopped process. The copy has other addresses. */
async function copyOf({ group }: Process): Promise<Process> {
  const copy = new Process(group.cluster, await freePorts(2));
  cpSync(group.folder, copy.group.folder, { recursive: true });
  return copy;
}

async function expectSuccess(run: ReturnType<Process['run']>): Promise<string> {
  const { exitCode, stdout, stderr } = await run;
  expect([exitCode, stderr]).toEqual([0, '']);
  return stdout;
}

async function startCluster(): Promise<readonly [Process, Process]> {
  const pair = [await bootstrap('main'), await bootstrap('main/2')] as const;
  for (const each of pair) await each.start();
  await expectSuccess(pair[0].run(`shards add main/2=${pair[1].address}`));
  for (const each of pair)
    await eventually(async () =>
      expect(Object.values((await each.check()).ids)).not.toContain(null),
    );
  await pair[0].client.mset('a', 'original', 'b', 'original');
  return pair;
}

beforeEach(() => {
  workspace = new TempWorkspace();
});

afterEach(async () => {
  for (const each of processes.splice(0)) {
    each.client.disconnect();
    await each.stop();
  }
  await workspace.remove();
});

describe('a copy at new addresses', () => {
  it('leaves its running original alone, and works once it is located', async () => {
    const [main, second] = await startCluster();
    for (const each of [main, second]) await each.stop();
    const [mainCopy, secondCopy] = [await copyOf(main), await copyOf(second)];
    for (const each of [main, second, mainCopy, secondCopy]) await each.start();
    expect((await mainCopy.problem('displaced')).repair).toMatch(/locate main\/2=HOST:PORT$/u);
    await secondCopy.problem('displaced');
    await expect(mainCopy.client.set('a', 'copy')).rejects.toThrow(/may be a copy/u);
    await expect(secondCopy.client.set('b', 'copy')).rejects.toThrow(/may be a copy/u);

    const mixUp = await mainCopy.run(`shards locate main/2=${second.address}`);
    expect(mixUp.stderr).toContain(`main also runs at ${main.address}, together with main/2`);
    expect((await mainCopy.run('shards locate')).stderr).toContain('name every other group');
    for (const _time of ['first', 'again'])
      await expectSuccess(mainCopy.run(`shards locate main/2=${secondCopy.address}`));
    await mainCopy.client.mset('a', 'copy', 'b', 'copy');
    await expectSuccess(secondCopy.run('shards move 15000-15999 main'));
    expect(await secondCopy.client.mget('a', 'b')).toEqual(['copy', 'copy']);
    expect(await main.client.mget('a', 'b')).toEqual(['original', 'original']);
    for (const each of [main, second, mainCopy, secondCopy])
      await expectSuccess(each.run('shards check'));
  });

  it('replaces a group that has moved, whose old server then reaches no other group', async () => {
    const [main, second] = await startCluster();
    await second.stop();
    const moved = await copyOf(second);
    await moved.start();
    await moved.problem('displaced');
    await expectSuccess(main.run(`shards add main/2=${moved.address}`));
    await main.expectValue('a', 'original');
    await second.start();
    await eventually(() => expect(second.client.set('b', 'old')).rejects.toThrow(/another group/u));
    expect(await main.client.get('b')).toBe('original');
  });
});

describe('a second group with the name of a member', () => {
  it('is not used by the process that hosts it', async () => {
    const [main] = await startCluster();
    await main.stop();
    await main.start([(await bootstrap('main/2')).group]);
    await eventually(() => expect(main.notices.join()).toContain('main/2 of this process is not'));
    expect(await main.client.get('a')).toBe('original');
    await expectSuccess(main.run('shards check'));
  });

  it("gets no request at the member's address, and can be given up", async () => {
    const [main, second] = await startCluster();
    await second.stop();
    rmSync(second.group.folder, { recursive: true });
    await promisify(bootstrapGroupFolder)({ id: 's1', ...second.group });
    await second.start();
    const { repair } = await main.problem('wrongGroup');
    await expect(main.client.get('a')).rejects.toThrow(/another group answers/u);
    await expectSuccess(main.run(repair));
    await main.expectValue('a', null);
  });

  it('cannot join from another cluster', async () => {
    const [[main], [other, otherSecond]] = [await startCluster(), await startCluster()];
    await expectSuccess(other.run('shards move 0-16383 main'));
    await expectSuccess(main.run('shards remove main/2'));
    const { stderr } = await main.run(`shards add main/2=${otherSecond.address}`);
    expect(stderr).toContain('belongs to another cluster');
  });
});

describe('a group that is restored from an old copy', () => {
  /** Puts back the folder that a process had before `change` ran. The process stays stopped. */
  async function rollBack(target: Process, change: () => Promise<unknown>): Promise<void> {
    await target.stop();
    const backup = await copyOf(target);
    await target.start();
    await change();
    await target.stop();
    rmSync(target.group.folder, { recursive: true });
    cpSync(backup.group.folder, target.group.folder, { recursive: true });
  }
  const recoverFolder = ({ group }: Process) =>
    outputOf(() => recover({ data: group.folder, acceptLoss: true }));

  it('never serves the slots that it had given away, if it is recovered', async () => {
    const [main, second] = await startCluster();
    await rollBack(second, async () => {
      await expectSuccess(main.run('shards move 15000-15999 main'));
      await main.client.set('a', 'new');
    });
    await recoverFolder(second);
    await second.start();
    expect(await eventually(() => second.client.get('a'))).toBe('new');
    const text = await eventually(() => expectSuccess(second.run('shards check')));
    expect(text).toMatch(/^- writes that main\/2 acknowledged after 2\d{3}-.* are lost/mu);
    expect(text).toContain('- slots 15000-15999 belong to other groups');
  });

  it('hears from a group that joined after the copy was made', async () => {
    const [main, second] = [await bootstrap('main'), await bootstrap('main/2')];
    for (const each of [main, second]) await each.start();
    await eventually(() => main.client.mset('a', 'old', 'b', 'old'));
    await rollBack(main, async () => {
      await expectSuccess(main.run(`shards add main/2=${second.address}`));
      await main.client.set('a', 'new');
    });
    await recoverFolder(main);
    await main.start();
    await main.expectValue('a', 'new');
    await second.expectValue('b', 'old');
  });

  it('leaves slots without an owner, which the printed command repairs', async () => {
    const [main, second] = await startCluster();
    await rollBack(second, () => expectSuccess(main.run('shards move 3000-3999 main/2')));
    await second.start();
    const { repair, slots } = await main.problem('noOwner');
    expect(slots).toEqual([{ first: 3_000, last: 3_999 }]);
    expect((await main.run('shards check')).exitCode).toBe(1);
    expect((await main.run('shards repair main/2')).stderr).toContain('nothing was changed');
    expect(await expectSuccess(main.run(repair))).toContain('slots 3000-3999 lost all data');
    expect(await main.client.mget('a', 'b')).toEqual(['original', null]);
  });

  it('is a cluster of one group again, if no other group contacts it', async () => {
    const main = await bootstrap('main');
    await recoverFolder(main);
    await main.start();
    await eventually(() => main.client.set('a', '1'));
    expect(await main.client.multi().dbsize().exec()).toEqual([[null, 1]]);
  });
});
