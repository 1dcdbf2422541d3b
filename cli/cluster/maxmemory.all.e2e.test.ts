import { afterEach, beforeEach, expect, it } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';
import { ServeCluster } from '../testSupport/serveCluster.fixture.js';

let workspace: TempWorkspace;
let cluster: ServeCluster;

beforeEach(() => {
  workspace = new TempWorkspace();
});

afterEach(async () => {
  cluster.closeClients();
  await workspace.remove();
});

it('one full server makes the cluster reject writes until keys are deleted', async () => {
  cluster = await ServeCluster.create(workspace, 2);
  const [large, small] = cluster.servers;
  cluster.serve(large!, '--maxmemory=0');
  cluster.serve(small!, '--maxmemory=1mb');
  await cluster.leader();
  const client = cluster.client(large!);
  const value = 'x'.repeat(100_000);
  let count = 0;
  await eventually(async () => {
    const reply = await client.set(`key:${count++}`, value).catch(String);
    expect(reply).toMatch(/OOM command not allowed when used memory > 'maxmemory'\.$/u);
  });
  expect(count).toBeGreaterThan(10);
  expect(await client.get('key:0')).toBe(value);
  await eventually(async () =>
    expect(await client.info('raftchart')).toContain(`\r\nfull_servers:${small!.id}\r\n`),
  );
  expect(await cluster.client(small!).config('GET', 'maxmemory')).toEqual(['maxmemory', '1048576']);
  await client.flushall();
  await eventually(async () => expect(await client.set('key', 'value')).toBe('OK'));
});

it('pipelines at several servers of several groups stop near the limit', async () => {
  cluster = await ServeCluster.create(workspace, 2);
  for (const server of cluster.servers) cluster.serve(server, '--maxmemory=32mb', '--groups=2');
  await cluster.leader();
  const clients = cluster.servers.map((server) => cluster.client(server));
  const tags = ['{a}', '{b}'];
  await eventually(async () => {
    const text = (await clients[0]!.call('RAFTCHART', 'SHARDS')) as string;
    const { groups } = JSON.parse(text) as { groups: { slots: number }[] };
    expect(groups.map(({ slots }) => slots)).toEqual([8_192, 8_192]);
  });
  for (const tag of tags) await eventually(() => clients[0]!.set(tag, Buffer.alloc(1_000_000)));
  const copies = clients.flatMap((client, server) =>
    Array.from({ length: 100 }, (_, i) =>
      client.copy(tags[i % 2]!, `${tags[i % 2]}${server}.${i}`).catch(String),
    ),
  );
  const replies = await Promise.all(copies);
  expect(replies).toContain(1);
  expect(replies).toContainEqual(expect.stringContaining('OOM command not allowed'));
  expect(await clients[0]!.dbsize()).toBeLessThan(32 + 2 * 6);
});
