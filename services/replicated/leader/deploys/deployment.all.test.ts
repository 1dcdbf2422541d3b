import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { type Replicated, replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';

const shop = (states: object, options: object = {}, delays: object = {}): Replicated<any> =>
  replicate(
    { order: createMachine({ initial: 'open', states } as never, { delays } as never) },
    { create: { order: true }, ...options },
  );

const first = shop({ open: { on: { hold: 'held' } }, held: {} });
const withoutHeld = shop({ open: {} });

async function start(machines = first, servers = 3) {
  const deployment = new Deployment(machines, servers);
  await deployment.wait(1_000);
  const order = (key: string, code = machines) => code.actor(deployment.connection, 'order', key);
  const send = (key: string, type: string) =>
    deployment.settle(order(key).execute({ type }, { rejectUnhandled: false }));
  const read = (key: string, code = machines) => deployment.settle(order(key, code).read());
  const leader = () => Number(deployment.leader.id.slice(1)) - 1;
  const followers = () => [0, 1, 2].filter((server) => server !== leader());
  const notReady = (server: number) => deployment.statuses()[server]!.versions!.notReady;
  await send('a', 'look');
  return { deployment, order, send, read, leader, followers, notReady };
}

describe.each([1, 3])('%i servers', (servers) => {
  it.each([
    ['a number', (ms: number) => shop({ open: { after: { [ms]: 'late' } }, late: {} })],
    [
      'a name',
      (wait: number) => shop({ open: { after: { wait: 'late' } }, late: {} }, {}, { wait }),
    ],
  ])('move a deadline that is %s, forwards and back', async (_, withDelay) => {
    const { deployment, read } = await start(withDelay(8_000), servers);
    const dueMs = async () => {
      const describing = actorAdmin(deployment.connection).describe({ machine: 'order', key: 'a' });
      return (await deployment.settle(describing))!.timers[0]!.dueAtMs;
    };
    const originalMs = await dueMs();
    await deployment.deploy(withDelay(60_000));
    expect(await dueMs()).toBe(originalMs + 52_000);
    await deployment.deploy(withDelay(8_000));
    expect(await dueMs()).toBe(originalMs);
    await deployment.wait(5_000);
    expect((await read('a')).value).toBe('late');
  });

  it('refuse events while none has machines that fit, and lose nothing', async () => {
    const { deployment, send, read } = await start(first, servers);
    await send('b', 'hold');
    await deployment.deploy(withoutHeld);
    await expect(send('a', 'hold')).rejects.toMatchObject({
      code: 'RAFT_VERSION',
      outcome: 'notDone',
    });
    expect(deployment.leader.versions!.summary).toContain('order in "held" ("b")');
    await deployment.deploy(first, [0]);
    expect((await send('a', 'hold')).snapshot.value).toBe('held');
    expect(await read('b')).toMatchObject({ value: 'held', status: 'active' });
  });
});

it('a server with unfit machines is not ready, says why, and hands leadership back', async () => {
  const { deployment, order, send, leader, followers, notReady } = await start();
  await send('b', 'hold');
  const server = followers()[0]!;
  await deployment.deploy(withoutHeld, [server]);
  expect(notReady(server)).toBe('cannot run the instances: 1 cannot continue; its log says why');
  expect(deployment.statuses()[server]!.versions!.blockedBy).toContain('order in "held" ("b")');
  const { term } = deployment.leader;
  deployment.cluster.simulation.servers[leader()]!.actor!.transferLeadership(`s${server + 1}`);
  expect((await send('a', 'hold')).snapshot.value).toBe('held');
  expect([leader() === server, deployment.leader.term]).toEqual([false, term + 2]);
  for (const key of ['a', 'b']) await deployment.settle(order(key).forget());
  await deployment.wait(500);
  expect(notReady(server)).toBeUndefined();
});

it('an instance that stops fitting during a deploy fails, and a rollback resumes it', async () => {
  const { deployment, send, read, leader, followers } = await start();
  for (const server of followers()) await deployment.deploy(withoutHeld, [server]);
  await send('b', 'hold');
  await deployment.deploy(withoutHeld, [leader()]);
  await deployment.wait(2_000);
  expect((await send('a', 'hold')).handled).toBe(false);
  expect((await read('b')).status).toBe('error');
  for (const server of [0, 1, 2]) await deployment.deploy(first, [server]);
  expect(await read('b')).toMatchObject({ value: 'held', status: 'active' });
});

it('a deploy shows an instance that stops fitting, and finishes under any leader', async () => {
  const { deployment, order, send, leader, followers } = await start();
  const waits = async () => {
    const { groups } = await deployment.settle(actorAdmin(deployment.connection).deploy!());
    return groups[0]!.waits.map(({ text }) => text).join('\n');
  };
  const last = leader();
  for (const server of followers()) await deployment.deploy(withoutHeld, [server]);
  expect(await waits()).toMatch(
    new RegExp(`^version 1, .* waits for a restart of s${last + 1} `, 'u'),
  );
  await send('b', 'hold');
  await deployment.wait(500);
  expect(await waits()).toMatch(/order in "held" \("b"\).*forget.*stopped fitting/u);
  await deployment.deploy(withoutHeld, [last]);
  deployment.cluster.simulation.servers[leader()]!.actor!.transferLeadership(`s${last + 1}`);
  await deployment.wait(6_000);
  expect([leader(), await waits()]).toEqual([
    last,
    expect.stringMatching(/^1 instance did not fit/u),
  ]);
  await deployment.settle(order('b').forget());
  await deployment.wait(500);
  expect(await waits()).toBe('');
});

it('a version without `before` migrates once a majority has it, and cannot fall', async () => {
  const migrate = (old: any) => ({ ...old, context: { runs: (old.context.runs ?? 0) + 1 } });
  const second = shop({ open: {} }, { version: 2, migrate });
  const { deployment, read, leader, notReady } = await start();
  const early = leader();
  await deployment.deploy(second, [early]);
  expect(deployment.leader.versions!.active).toBe(1);
  for (const server of [0, 1, 2]) if (server !== early) await deployment.deploy(second, [server]);
  expect((await read('a')).context).toEqual({ runs: 1 });
  await deployment.deploy(first, [0]);
  expect(notReady(0)).toContain('the log is at version 2 of the machines, and this server has 1');
  expect(deployment.violations).toEqual([]);
});

it('a computed delay keeps its deadline through an unrelated edit', async () => {
  let ms = 0;
  const states = { open: { after: { wait: 'late' } }, late: {} };
  const delays = { wait: () => (ms += 4_000) };
  const { deployment, read } = await start(shop(states, {}, { wait: () => 4_000 }));
  await deployment.deploy(shop({ ...states, other: {} }, {}, delays));
  expect((await read('a')).value).toBe('open');
  await deployment.wait(2_100);
  expect((await read('a')).value).toBe('late');
});

it('a log of level 5 switches, takes snapshots, and then needs none of its code', async () => {
  const { deployment, send, read } = await start(atLevel(5, first));
  await send('b', 'hold');
  expect(deployment.leader.versions!.summary).toContain('a restart needs unchanged machines');
  await deployment.deploy(first);
  for (const status of deployment.statuses())
    expect(status!.versions!.summary).toBe('version 1 is active');
  await deployment.deploy(shop({ open: {}, held: { after: { 5: 'open' } } }));
  expect((await read('b')).value).toBe('open');
});
