import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createActor, createMachine, waitFor } from 'xstate';
import { eventually } from '../../../../testSupport/eventually.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { type Replicated, replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { createWebClient } from '../../web/webClient.js';
import type { DevServer, DevServerOptions } from './devServer.js';
import { devServer } from './nodeDevServer.js';

/** Returns a function that starts or reloads the server of a new folder. */
function developer() {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-dev-'));
  let server: DevServer | undefined;
  onTestFinished(async () => {
    await server?.stop();
    rmSync(folder, { recursive: true });
  });
  const load = async (machines: Replicated<any>, options?: DevServerOptions) =>
    (server = await devServer(machines, { folder, port: false, ...options }));
  return Object.assign(load, { folder });
}

const counterBy = (step: number) =>
  createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + step }) } },
  });

const chartOf = (states: Record<string, object>) =>
  createMachine({ id: 'order', initial: 'open', states });

describe('devServer', () => {
  it('keeps past results and running actors when an action changes', async () => {
    const load = developer();
    const byOne = replicate({ counter: counterBy(1) });
    const server = await load(byOne);
    const counter = byOne.actor(server, 'counter', 'a');
    const follower = createActor(counter).start();
    onTestFinished(() => void follower.stop());
    await counter.execute({ type: 'add' });
    expect(await load(replicate({ counter: counterBy(10) }))).toBe(server);
    await counter.execute({ type: 'add' });
    await waitFor(follower, ({ context }) => context.count === 11);
  });

  it('applies each command once while it reloads again and again', async () => {
    const load = developer();
    const machines = replicate({ counter: counterBy(1) });
    const counter = machines.actor(await load(machines), 'counter', 'a');
    let [sentCount, isReloading] = [0, true];
    const send = async () => {
      do await counter.execute({ type: 'add' });
      while (++sentCount > 0 && isReloading);
    };
    const senders = [send(), send()];
    for (let round = 0; round < 3; round++) await load(replicate({ counter: counterBy(1) }));
    isReloading = false;
    await Promise.all(senders);
    expect((await counter.read()).context.count).toBe(sentCount);
  });

  it('adapts timers and invocations, and repeats no finished activity', async () => {
    const load = developer();
    const calls: string[] = [];
    const call = (name: string) => activity(async () => void calls.push(name));
    const edition = (paid: object) =>
      replicate({
        order: chartOf({
          open: { after: { 3_600_000: 'late' }, on: { pay: 'paid' } },
          paid,
          late: {},
        }).provide({ actors: { charge: call('charge'), ship: call('ship') } }),
      });
    const first = edition({ invoke: { src: 'charge', onDone: {} }, after: { 7_200_000: 'late' } });
    const server = await load(first);
    const admin = actorAdmin(server);
    const describe = async (key: string) => (await admin.describe({ machine: 'order', key }))!;
    await first.actor(server, 'order', 'waiting').start();
    await first.actor(server, 'order', 'paid').execute({ type: 'pay' });
    await eventually(async () => expect((await describe('paid')).activities).toEqual([]));
    const [waiting, paid] = [await describe('waiting'), await describe('paid')];

    const invoke = ['charge', 'ship'].map((src) => ({ src, onDone: {} }));
    await load(edition({ invoke, after: { 9_000_000: 'late' } }));
    await eventually(() => expect(calls).toEqual(['charge', 'ship']));
    expect((await describe('waiting')).timers).toEqual(waiting.timers);
    expect((await describe('paid')).timers[0]!.dueAtMs).toBe(paid.timers[0]!.dueAtMs + 1_800_000);

    await load(edition({ invoke, after: { 1: 'late' } }));
    await eventually(async () => expect((await describe('paid')).value).toBe('late'));
    expect(calls).toEqual(['charge', 'ship']);
  });

  it('names the instances that do not fit, and keeps them until it may forget them', async () => {
    const load = developer();
    const order = chartOf({ open: { on: { pay: 'paid' } }, paid: {} });
    const full = replicate({ order, counter: counterBy(1) });
    const server = await load(full);
    await full.actor(server, 'order', '1').start();
    await full.actor(server, 'order', '2').execute({ type: 'pay' });
    await full.actor(server, 'counter', 'c').start();
    const cut = replicate({ order: chartOf({ open: {} }) });
    const error = await load(cut).catch((thrown: Error) => thrown);
    expect(error).toMatchObject({ code: 'RAFT_VERSION', unfit: [{ key: 'c' }, { key: '2' }] });
    expect((error as Error).message).toContain('order "2" in "paid"');
    await expect(full.count(server)).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
    expect((await full.count(await load(full))).total).toBe(3);
    await load(cut, { onUnfit: 'forget' });
    expect((await cut.list(server)).instances).toMatchObject([{ key: '1' }]);
  });

  it('migrates once when the version rises, without the old code', async () => {
    const load = developer();
    const first = replicate({ counter: counterBy(1) });
    await first.actor(await load(first), 'counter', 'a').execute({ type: 'add' });
    const migrate = (old: any) => ({ ...old, context: { count: old.context.count * 100 } });
    for (const counter of [counterBy(1), counterBy(2)]) {
      const second = replicate({ counter }, { version: 2, migrate });
      const snapshot = await second.actor(await load(second), 'counter', 'a').read();
      expect(snapshot.context.count).toBe(100);
    }
  });

  it('lets no edit rewrite the steps that a crash has left in the log', async () => {
    const [load, loadCopy] = [developer(), developer()];
    const byOne = replicate({ counter: counterBy(1) });
    const counter = byOne.actor(await load(byOne), 'counter', 'a');
    await counter.execute({ type: 'add' });
    // A copy of a running server's files is what a crash leaves.
    const filter = (file: string) => !/lock|\.sock$|\.snap|snapshot/u.test(path.basename(file));
    cpSync(load.folder, loadCopy.folder, { recursive: true, filter });
    const byTen = replicate({ counter: counterBy(10) });
    const snapshot = await byOne.actor(await loadCopy(byTen), 'counter', 'a').read();
    expect(snapshot.context.count).toBe(1);
  });

  it('serves the pages of the given origins, and no other site', async () => {
    const options = { port: 0, origins: ['http://localhost:5173'] };
    const { url } = await developer()(replicate({ counter: counterBy(1) }), options);
    const addFrom = (origin: string) => {
      const client = createWebClient(`${url}/web`, { headers: { origin } });
      onTestFinished(() => client.close());
      return client.actor('counter', 'a').execute({ type: 'add' });
    };
    expect((await addFrom('http://localhost:5173')).snapshot.context).toEqual({ count: 1 });
    await expect(addFrom('http://localhost:3000')).rejects.toThrow('origin');
    const status = await new Promise((resolve) =>
      get(`${url}/web`, { headers: { host: 'site.example' } }, (response) =>
        resolve(response.resume().statusCode),
      ),
    );
    expect(status).toBe(403);
  });

  it('leaves a folder with other files alone', async () => {
    const load = developer();
    writeFileSync(path.join(load.folder, 'identity'), '');
    await expect(load(replicate({ counter: counterBy(1) }))).rejects.toThrow('choose another');
  });
});
