/** Tests the procedures on groups in separate processes, some of which are killed meanwhile. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { MovesPreview } from '../../../services/platform/sharding/admin/movePreview.js';
import type { ShardsReport } from '../../../services/platform/sharding/admin/shardsReport.js';
import { eventually } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { type CommandRun, TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { runInProcess } from '../../testSupport/inProcess.fixture.js';

describe('four groups of one process each', () => {
  const names = ['main', 'main/2', 'main/3', 'main/4'];
  const keyCount = 1_000;
  const servers: CommandRun[] = [];
  let workspace: TempWorkspace;
  let ports: readonly number[];

  const redisAt = (i: number) => `127.0.0.1:${ports[2 * i]}`;
  const raftAt = (i: number) => `127.0.0.1:${ports[2 * i + 1]}`;
  const serve = (i: number, ...args: readonly string[]) =>
    workspace.run(
      'serve',
      `--id=s${i}`,
      `--cluster=${names[i]}`,
      `--data=s${i}`,
      `--redis=${redisAt(i)}`,
      `--servers=s${i}=${raftAt(i)}`,
      ...args,
    );
  const at = (i: number, ...args: readonly string[]) =>
    runInProcess(...args, '--connect', redisAt(i));
  const spawnAt = (i: number, ...args: readonly string[]) =>
    workspace.run(...args, '--connect', redisAt(i));

  async function outputAt(i: number, ...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await at(i, ...args);
    expect(exitCode, stderr).toBe(0);
    return stdout;
  }

  const report = async (i: number, ...args: readonly string[]) =>
    JSON.parse(await outputAt(i, 'shards', ...args, '--json')) as ShardsReport;

  beforeAll(async () => {
    workspace = new TempWorkspace();
    ports = await freePorts(2 * names.length);
    for (const i of names.keys()) servers.push(serve(i, '--bootstrap'));
    await Promise.all(servers.map((server) => server.printed(/leader in term/u)));
    const client = new Redis(ports[0]!);
    const value = 'x'.repeat(1_000);
    await Promise.all(Array.from({ length: keyCount }, (_, i) => client.set(`key:${i}`, value)));
    client.disconnect();
  });

  afterAll(() => workspace.remove());

  it('preview a change, cancel it halfway, and complete it later', async () => {
    const add = ['shards', 'add', `main/2=${raftAt(1)}`];
    const { moves } = JSON.parse(await outputAt(0, ...add, '--dry-run', '--json')) as MovesPreview;
    expect(moves).toMatchObject([{ from: 'main', to: 'main/2', slots: 8_192 }]);
    expect(moves[0]!.bytes).toBeGreaterThan(1_000 * moves[0]!.keys!);
    expect((await report(0, 'status')).plan).toBe(0);

    const adding = spawnAt(0, ...add, '--rate', '5kb');
    await eventually(async () =>
      expect((await report(0, 'status')).groups[1]?.keys).toBeGreaterThan(0),
    );
    const { groups } = await report(1, 'cancel');
    expect(groups[1]!.slots).toBeLessThan(8_192);
    expect(groups[1]!.slots).toBe(groups[1]!.slotsPlanned);
    expect(await adding.ended).toBe(1);
    expect(adding.stderr).toContain('the change was cancelled');

    const balanced = await report(1, 'rebalance', '--rate', '0');
    expect(balanced.groups[1]).toMatchObject({ slots: 8_192, keys: moves[0]!.keys });
  });

  it('are all reached from one address', async () => {
    await outputAt(0, 'shards', 'limit', '0');
    for (const i of [2, 3]) await outputAt(1, 'shards', 'add', `${names[i]}=${raftAt(i)}`);
    expect((await outputAt(2, 'status')).match(/^main\S* .* leader /gmu)).toHaveLength(4);
    expect((await outputAt(2, 'member', 'list')).match(/^group main/gmu)).toHaveLength(4);
    expect((await outputAt(2, 'snapshot')).match(/ is in place/gu)).toHaveLength(4);
    expect(await outputAt(2, 'transfer', '--group=main/2', '--to=s1')).toMatch(
      /^s1 leads already/u,
    );
  });

  it('stop a removed group for good', async () => {
    await outputAt(3, 'shards', 'remove', 'main/4');
    expect(await servers[3]!.ended).toBe(0);
    const restarted = serve(3);
    expect(await restarted.ended).toBe(0);
    expect(restarted.stdout).toContain('main/4 was removed from the cluster');
    expect(await outputAt(0, 'shards', 'remove', 'main/4')).toMatch(/^already done$/mu);
  });

  it('keep a leaving group if all its destinations die, the planner among them', async () => {
    const removing = spawnAt(0, 'shards', 'remove', 'main/3', '--rate', '1kb');
    await removing.printed(/slots moved/u);
    for (const server of servers.slice(0, 2)) server.signal('SIGKILL');
    expect(await removing.ended).toBe(3);
    expect(removing.stderr).toContain('"raftchart shards remove main main/2 --accept-loss"');
    const { groups } = await report(2, 'remove', 'main', 'main/2', '--accept-loss');
    expect(groups).toMatchObject([{ name: 'main/3', slots: 16_384, isLeaving: false }]);
    expect(groups[0]!.keys).toBeGreaterThan(0);
  });
});
