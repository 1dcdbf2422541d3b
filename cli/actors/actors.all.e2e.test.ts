/** Runs `raftchart actors` against the HTTP routes of two groups in this process. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import Fastify from 'fastify';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { type Cluster, createCluster } from '../../actors/cluster.js';
import type { LiveViewOptions } from '../../services/platform/operations/monitoring/live/nodeLiveRoutes.js';
import { createMonitoringHandler } from '../../services/platform/operations/monitoring/nodeMonitoringHandler.js';
import { sharded } from '../../services/platform/sharding/shards/sharded.js';
import { ShardedClient } from '../../services/platform/sharding/shards/shardedClient.js';
import { actorAdmin } from '../../services/replicated/admin/createActorAdmin.js';
import { replicate } from '../../services/replicated/replicate.js';
import { activity } from '../../services/replicated/step/activity.js';
import {
  orderMachines,
  TroubledOrders,
} from '../../services/replicated/testSupport/troubledOrders.fixture.js';
import { overrideLimits } from '../../testSupport/actorProbes/limitOverrides.js';
import { eventually } from '../../testSupport/eventually.js';
import { runInProcess } from '../testSupport/inProcess.fixture.js';

type Group = Cluster<any, any, any, any>;

const [token, adminToken] = ['a-token-for-reading', 'a-token-for-changing'];

async function serve(liveView: LiveViewOptions, groups: Record<string, Group> = {}) {
  const handler = createMonitoringHandler(new Map(Object.entries(groups)), { liveView });
  const server = createServer(handler.node).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const http = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const run = (line: string) => runInProcess('actors', ...line.split(' '), '--http', http);
  return { handler, http, run };
}

it('sorts a list, and takes numbers and dates as bounds', async () => {
  const bill = createMachine({
    context: ({ input }) => ({
      total: Number(input),
      due: new Date(Date.UTC(2026, 2, Number(input))),
    }),
  });
  const stateMachine = replicate({ bill }, { indexes: { bill: ['total', 'due'] } });
  const cluster = await createCluster({ servers: 1, stateMachine });
  onTestFinished(() => cluster.stop());
  const { run } = await serve({ actors: actorAdmin(cluster) });
  for (const input of [9, 10, 20])
    await stateMachine.actor(cluster, 'bill', `b${input}`).start({ input });
  const cellsOf = async (options: string) =>
    (await run(`list bill ${options}`)).stdout.match(/(?<= b\d+ +)\S+/gu);
  expect(await cellsOf('--order-by total --order desc')).toEqual(['20', '10', '9']);
  expect(await cellsOf('--range total>=9 --range total<20')).toEqual(['9', '10']);
  expect(await cellsOf('--range due>2026-03-10')).toEqual(['2026-03-20T00:00:00.000Z']);
  for (const line of ['list bill --order-by tax', 'list bill --range total>9 --context total=9'])
    expect(await run(line), line).toMatchObject({ exitCode: 2 });
  expect(await run('list bill --range total>=1000')).toMatchObject({ exitCode: 0 });
  expect(await run('list bill --range total>=1,000')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('holds numbers or dates, but a bound is neither'),
  });
});

it('ends the doubt about an activity only with --had-no-effect', async () => {
  onTestFinished(overrideLimits({ attemptsInDoubtMax: 1 }));
  const errors = [{ code: 'ECONNRESET' }];
  const src = activity(() => Promise.reject(errors.pop() ?? new Error('refused')));
  const states = { charging: { invoke: { src, onError: 'declined' } }, declined: {} };
  const stateMachine = replicate({ bill: createMachine({ initial: 'charging', states }) });
  const cluster = await createCluster({ servers: 1, stateMachine });
  onTestFinished(() => cluster.stop());
  const { run } = await serve({ actors: actorAdmin(cluster) });
  for (const line of ['start bill a', 'retry bill a']) {
    await run(line);
    await eventually(async () =>
      expect((await run('list bill')).stdout).toMatch(/charging +failed/u),
    );
  }
  await run('retry bill a --had-no-effect');
  await eventually(async () =>
    expect((await run('list bill')).stdout).toMatch(/declined +active/u),
  );
});

it('shows and repairs instances in two groups, before and after they move', async () => {
  const machines = orderMachines({
    create: { order: true },
    history: { order: { payloads: true } },
  });
  const groups: Record<string, Group> = {};
  const neighbours = {
    execute: (group: string, command: unknown) => groups[group]!.execute(command),
  };
  for (const group of ['east', 'west']) {
    const stateMachine = () =>
      sharded(machines(), { group, isFirst: group === 'east', neighbours });
    groups[group] = await createCluster({ servers: 1, stateMachine });
    onTestFinished(() => groups[group]!.stop());
  }
  const client = new ShardedClient<any, any, any, any>({ groups, machine: machines });
  const { handler, run } = await serve({ actors: actorAdmin(client) }, groups);
  const output = async (line: string) => {
    const { stdout, stderr, exitCode } = await run(line);
    expect([stderr, exitCode]).toEqual(['', 0]);
    return stdout;
  };
  expect(await output('send order a b c d e f --event {"type":"note","text":1}')).toMatch(
    /6 done/u,
  );
  await output('send order e --event pay');
  await output('send order f --event delay');
  await output('pause order --prefix d');
  await output('send order a --event {"type":"tell","to":"d","event":{"type":"close"}}');
  await eventually(async () => expect(await output('list --limit 2')).toMatch(/failed.*retry/su));
  expect(await output('show order f')).toMatch(/TypeError: the order has no plan\n +at .*LateFee/u);
  expect(await output('show order e')).toMatch(/charge: backoff, attempt 1, next at .*declined/su);
  const metrics = await handler.metrics();
  expect(metrics).toMatch(/^raftchart_instances\{.*condition="retrying"\} 1$/mu);
  expect(metrics).toMatch(/^raftchart_activity_attempts_total\{.*outcome="retried"\} 1$/mu);

  const keys = 'abcdef'.split('');
  const histories = async () => {
    const texts: string[] = [];
    for (const key of keys) texts.push(await output(`history order ${key}`));
    return texts;
  };
  const before = await histories();
  expect(before[5]).toMatch(/start +open\n.* note \{"text":1\} .* failed: the order has no plan/su);
  await client.move({ first: 0, last: 127, to: 'west' });
  expect(new Set(keys.map((key) => machines.shardOf('order', key) < 128)).size).toBe(2);
  expect(await output('list order')).toBe(
    [
      'machine  key  state        condition  error',
      'order    f    late         failed     the order has no plan',
      'order    e    paying.card  retrying   the card was declined',
      'order    d    open         paused',
      ...['a', 'b', 'c'].map((key) => `order    ${key}    open         active`),
      '',
    ].join('\n'),
  );
  expect(await output('list order --counts')).toMatch(/\(all\) +6 +2\n.*open +4 +0\n/su);
  await client.move({ first: 128, last: 255, to: 'west' });
  await client.move({ first: 0, last: 127, to: 'east' });
  expect(await histories()).toEqual(before);
  expect(await output('show order d')).toMatch(/order\/a to order\/d: close/u);
  expect(await output('resume order --all')).toMatch(/d +done +closed\n1 done/u);

  expect(await run('retry order --condition failed')).toMatchObject({ exitCode: 1 });
  expect(await output('forget order --state open --dry-run')).toMatch(/3 planned; this dry run/u);
  expect(JSON.parse(await output('forget order --state open --json')).instances).toHaveLength(3);
  const exitCodes = { 'show order a': 1, 'pause order a': 1, 'forget order': 2, 'list lamp': 2 };
  for (const [line, exitCode] of Object.entries(exitCodes))
    expect(await run(line), line).toMatchObject({ exitCode });
});

describe('a workflow', () => {
  async function serveOrders(options: object = {}) {
    const states = {
      open: { on: { pay: {}, reserve: 'reserved', close: 'closed' } },
      reserved: { on: { confirm: 'confirmed' } },
      confirmed: {},
      closed: { type: 'final' },
    } as const;
    const stateMachine = replicate({ order: createMachine({ initial: 'open', states }) }, options);
    const cluster = await createCluster({ servers: 1, stateMachine });
    onTestFinished(() => cluster.stop());
    const { run } = await serve({ actors: actorAdmin(cluster) });
    return async (line: string, exitCode: number, pattern: RegExp): Promise<void> => {
      const { stdout, stderr, ...result } = await run(line);
      expect([result.exitCode, stdout + stderr], line).toEqual([
        exitCode,
        expect.stringMatching(pattern),
      ]);
    };
  }

  it('keeps its key after its removal, until it is forgotten', async () => {
    const expectRun = await serveOrders({ finalKeptMs: 0 });
    await expectRun('send order a --event close', 1, /a +rejected +order\/a does not exist/u);
    await expectRun('start order a', 0, /a +done +open/u);
    await expectRun('send order a --event close --id 1', 0, /a +done/u);
    await eventually(() => expectRun('list order', 0, /No instance matches/u));
    await expectRun('send order a --event close --id 1', 0, /seen this id/u);
    for (const command of ['show', 'history', 'start', 'send --event pay --dry-run'])
      await expectRun(`${command} order a`, 1, /has ended, and its final state is gone/u);
    await expectRun('send order a --event pay', 1, /has ended/u);
    await expectRun('forget order a --dry-run', 0, /a +planned/u);
    await expectRun('forget order --all', 0, /No instance matches/u);
    await expectRun('forget order a', 0, /a +done/u);
    await expectRun('show order a', 1, /there is no instance order\/a/u);
    await expectRun('start order a', 0, /a +done +open/u);
  });

  it('rejects an unhandled event, and takes it later under the same id', async () => {
    const expectRun = await serveOrders();
    for (const key of 'abc') await expectRun(`start order ${key}`, 0, /1 done/u);
    await expectRun('send order a --event confirm', 1, /open +no transition takes the event\n/u);
    await expectRun('send order a b --event reserve', 0, /2 done/u);
    const confirmAll = 'send order --all --event confirm --id 1';
    await expectRun(confirmAll, 1, /note\nc +rejected.*2 done, 1 rejected.*failed for 1 of 3/su);
    await expectRun('send order c --event reserve', 0, /1 done/u);
    await expectRun(confirmAll, 0, /2 skipped, 1 done/u);
    await expectRun('pause order a', 0, /1 done/u);
    await expectRun('send order a --event pay', 1, /it is paused/u);
  });

  it('tells a repeated event from a new one after its end', async () => {
    const expectRun = await serveOrders();
    await expectRun('start order a', 0, /a +done +open/u);
    await expectRun('send order a --event close --id 1', 0, /a +done +closed/u);
    await expectRun('send order a --event close --id 1', 0, /seen this id/u);
    await expectRun('send order a --event pay --id 1', 1, /used for another event/u);
    await expectRun('send order a --event close', 1, /it is final/u);
  });
});

describe('the routes of actors', () => {
  const { admin: actors } = new TroubledOrders({ create: { order: true } });
  const json = { 'content-type': 'application/json' };

  it.each([
    [{}, ['yes yes', 'yes yes', 'yes yes']],
    [{ token }, ['no no', 'yes no', 'no no']],
    [{ adminToken }, ['yes no', 'yes no', 'yes yes']],
    [{ token, adminToken }, ['no no', 'yes no', 'yes yes']],
  ])('let each token read and change as far as %j allows', async (tokens, expected) => {
    const { run } = await serve({ ...tokens, actors });
    const actual: string[] = [];
    for (const flag of ['', ` --token ${token}`, ` --token ${adminToken}`]) {
      const results = [await run(`list${flag}`), await run(`send order a --event note${flag}`)];
      actual.push(results.map(({ exitCode }) => (exitCode === 0 ? 'yes' : 'no')).join(' '));
    }
    expect(actual).toEqual(expected);
  });

  it('reject what a page of another origin or a proxy could send', async () => {
    const { http } = await serve({ actors });
    const status = async (init: RequestInit) =>
      (await fetch(`http://${http}/actors/list`, { method: 'POST', ...init })).status;
    expect(await status({ headers: json })).toBe(200);
    for (const origin of ['https://other.example', 'http://127.0.0.1:1', 'null'])
      expect(await status({ headers: { ...json, origin } })).toBe(403);
    expect(await status({ headers: { ...json, origin: `http://${http}` } })).toBe(200);
    expect(await status({ body: '{}' })).toBe(415);
    expect(await status({ method: 'OPTIONS' })).toBe(405);
    expect(await status({ headers: { ...json, 'x-forwarded-for': '192.0.2.1' } })).toBe(403);
    expect(await status({ headers: json, body: '{' })).toBe(400);
    expect((await (await serve({})).run('list')).stderr).toContain('serves no actors');
    await expect(serve({ token, adminToken: token })).rejects.toThrow('must differ');
  });

  it('work under Fastify, and take the admin token only from its header', async () => {
    const app = Fastify();
    onTestFinished(() => app.close());
    const liveView = { token, adminToken, actors };
    await app.register(createMonitoringHandler([], { liveView }).fastify);
    const url = await app.listen({ port: 0, host: '127.0.0.1' });
    const args = ['send', 'order', 'z', '--event', 'close', '--http', url, '--token', adminToken];
    expect((await runInProcess('actors', ...args)).stdout).toMatch(/z +done +closed/u);
    const init = { method: 'POST', headers: json };
    expect((await fetch(`${url}/actors/forget?token=${adminToken}`, init)).status).toBe(401);
  });
});
