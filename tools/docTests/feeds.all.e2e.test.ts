/** Runs the guide's reader of a feed against real servers and PostgreSQL, and kills each side. */
import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { identityArgs } from '../../bench/harness/clusterLayout.js';
import { handOver, programPath } from '../../bench/instances/systems/postgres.js';
import { freePorts } from '../../cli/freePorts.js';
import { ManagedProcess } from '../../cli/managedProcess.js';
import { machineCluster, serverNumbers } from '../../cli/testSupport/machineCluster.fixture.js';
import { outputOf, testWorkspace } from '../../cli/testSupport/processes.fixture.js';
import { projectWith } from '../../cli/testSupport/project.fixture.js';
import { actorAdmin } from '../../services/replicated/admin/createActorAdmin.js';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import {
  patient,
  stoppedLater,
} from '../../services/replicated/server/testSupport/localServer.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { documentBlocks } from './documentBlocks.fixture.js';

const textOf = (name: string): string =>
  documentBlocks().find(({ page, file }) => page.endsWith('/feeds.md') && file === name)!.text;
const postgres = { name: 'PostgreSQL', isInstalled: existsSync(programPath('initdb')) };

async function startDatabase() {
  const [{ folder }, [port]] = [testWorkspace(), await freePorts(1)];
  const prefix = handOver(folder);
  const run = (name: string, ...args: string[]) =>
    new ManagedProcess([...prefix, programPath(name), '-D', 'data', ...args], { cwd: folder });
  const serve = () => run('postgres', '-h', '127.0.0.1', '-p', String(port), '-k', '');
  const init = run('initdb', '-U', 'test', '-A', 'trust', '-E', 'UTF8', '--no-sync');
  expect(await init.ended, init.output()).toBe(0);
  const url = `postgres://test@127.0.0.1:${port}/postgres`;
  const select = (sql: string): string[] =>
    execFileSync(programPath('psql'), ['-XAtc', sql, url], { encoding: 'utf8', stdio: 'pipe' })
      .trim()
      .split('\n');
  const untilUp = () => eventually(() => expect(select('select 1')).toEqual(['1']));
  let server = serve();
  // This signal skips the shutdown like SIGKILL, but also ends the server's children.
  const kill = () => server.kill('SIGQUIT');
  onTestFinished(kill);
  await untilUp();
  const crash = async () => {
    await kill();
    server = serve();
    await untilUp();
  };
  return { url, select, crash };
}

it('the table equals the instances after kills and a restore', needs(postgres), async () => {
  const code = textOf('machines.js').replace('{ feeds', '{ finalKeptMs: 0, feeds');
  const files = {
    'machines.js': `${code}\nexport const access = { authorize: () => false };`,
    'reports.js': textOf('reports.js'),
  };
  const project = projectWith(files, ['pg']);
  const env = { RAFTCHART_ELECTION_TIMEOUT_MS: '1000' };
  const [database, cluster] = await Promise.all([
    startDatabase(),
    machineCluster(project, 2, { env }),
  ]);
  const { layout } = cluster;
  const open = async () => stoppedLater(await connect(layout.raftAddresses, patient));
  const startReader = () => project.runScript('reports.js', layout.members.join(), database.url);
  const killServers = () => Promise.all(cluster.runs.map((run) => run.kill()));
  const startServers = async () => {
    for (const n of serverNumbers) cluster.serve(n, { env });
    await Promise.all(serverNumbers.map(cluster.untilReady));
  };
  let [client, reader] = [await open(), startReader()];
  const expected = new Map<string, string>();
  let orderCount = 0;
  /** Of three orders, one stays open, one is paid and expires, and one is forgotten. */
  const placeOrder = async () => {
    const cents = orderCount++;
    const key = `order-${cents}`;
    const order = client.actor('order', key);
    await order.start(patient);
    await order.execute({ type: 'add', cents }, patient);
    if (cents % 3 === 2) return order.forget(patient);
    if (cents % 3 === 1) await order.execute({ type: 'pay' }, patient);
    expected.set(key, `${key}|${cents}|${cents % 3 === 1 ? 'paid|t' : 'open|f'}`);
  };
  const untilEqual = () =>
    eventually(() => {
      reader.assertRunning();
      const rows = database.select('select key, cents, state, is_finished from orders');
      expect(rows.sort()).toEqual([...expected.values()].sort());
    });
  const duringOrders = async (fault: () => Promise<void>) => {
    const writers = Array.from({ length: 6 }, async (_, writer) => {
      for (let n = 0; n < 20; n++) await (writer === 0 && n === 8 ? fault() : placeOrder());
    });
    await Promise.all(writers);
    await untilEqual();
    expect(reader.output()).not.toContain('expired');
  };

  await duringOrders(async () => {});
  await duringOrders(async () => {
    await reader.kill();
    reader = startReader();
  });
  await duringOrders(() => killServers().then(() => startServers()));
  await duringOrders(async () => {
    await database.crash();
    await reader.ended;
    reader = startReader();
  });

  const erase = () => actorAdmin(client).erase!({ machine: 'order', keys: ['order-1'] });
  await eventually(async () => expect(await erase()).toMatchObject({ isComplete: true }));
  expected.delete('order-1');
  await outputOf(project.run('backup', 'orders.backup', cluster.connect));
  await client.actor('order', 'lost').start(patient);
  expected.set('lost', 'lost|0|open|f');
  await untilEqual();

  // The restored cluster passes the cursor's versions before the reader returns.
  await Promise.all([reader.kill(), client.stop()]);
  await killServers();
  rmSync(path.join(project.folder, 'data'), { recursive: true });
  for (const n of serverNumbers) {
    const identity = [...identityArgs(n, 'data'), `--servers=${layout.members.join()}`];
    await outputOf(project.run('restore', 'orders.backup', ...identity));
  }
  await startServers();
  client = await open();
  expected.delete('lost');
  await Promise.all(Array.from({ length: 30 }, placeOrder));
  reader = startReader();
  await eventually(() => expect(reader.output()).toContain('the cursor has expired'));
  await untilEqual();
});

it('finished orders stay in the table when the reader starts over', needs(postgres), async () => {
  const options = 'finalKeptMs: 3_000, feeds: { order: { keptBytes: 1_024 } }';
  const code = textOf('machines.js').replace('feeds: { order: true }', options);
  const files = {
    'machines.js': `${code}\nexport const access = { authorize: () => false };`,
    'reports.js': textOf('reports.js'),
  };
  const project = projectWith(files, ['pg']);
  // At this level, a group does not wait a minute for a reader that has gone.
  const env = { RAFTCHART_HOLD_LEVEL: '9' };
  const [database, { layout }] = await Promise.all([
    startDatabase(),
    machineCluster(project, 1, { env }),
  ]);
  const client = stoppedLater(await connect(layout.raftAddresses, patient));
  const startReader = () => project.runScript('reports.js', layout.members.join(), database.url);
  const states = () => database.select('select state from orders order by state');
  const pay = (key: string) => client.actor('order', key).execute({ type: 'pay' }, patient);
  const reader = startReader();
  await client.actor('order', 'paid').start(patient);
  await eventually(() => expect(states()).toEqual(['open']));
  await pay('paid');
  await eventually(() => expect(states()).toEqual(['paid']));
  await reader.kill();

  // The order expires while the reader is away, and later removals displace its record.
  await eventually(async () => expect(await client.actor('order', 'paid').exists()).toBe(false));
  for (let n = 0; n < 10; n++) {
    await client.actor('order', `other-${n}`).start(patient);
    await pay(`other-${n}`);
    await client.actor('order', `other-${n}`).forget(patient);
  }
  // PostgreSQL cannot store this key as it is.
  await client.actor('order', 'op\0en').start(patient);
  const restarted = startReader();
  await eventually(() => expect(restarted.output()).toContain('the cursor has expired'));
  await eventually(() => expect(states()).toContain('open'));
  expect(states()).toEqual(['open', 'paid']);
});
