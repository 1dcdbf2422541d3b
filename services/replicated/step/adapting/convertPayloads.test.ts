import { describe, expect, it } from 'vitest';
import { assign, createMachine, fromCallback, raise, setup, spawnChild } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { toStored } from '../../model/state/commandCodec.js';
import { StoredCharts } from '../../model/state/storedCharts.js';
import { activityDelivery } from '../../model/stepResult.js';
import { type Replicated, replicate } from '../../replicate.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { createWebClient } from '../../web/webClient.js';
import { createWebHandler } from '../../web/webHandler.js';
import { activity } from '../activity.js';
import type { PayloadMigrations, VersionCode } from '../machineVersions.js';
import { sendToInstance } from '../messages/sendToInstance.js';
import { convertsPayloads, PayloadConverter } from './convertPayloads.js';
import { assertKeepsConversions, ConversionCheck, parkedEventsOf } from './droppedConversions.js';
import { assertClientVersion, senderVersionOf, versionOfSender } from './payloadVersions.js';
import { chartSetOf } from './skeleton.js';

const times100 = (amount: number) => 100 * amount;
const book = (old: any) => ({ type: 'book', amount: times100(old.amount) });
const add = (amountOf: (event: any) => number) => ({
  actions: assign(({ context, event }: any) => ({ sum: context.sum + amountOf(event) })),
});

/** Version 1 counts euros, and version 2 cents. Every payload is worth 5 euros. */
async function start(options: object = {}) {
  const world = { isBroken: false, calls: [] as string[], finish: [] as (() => void)[] };
  const edition = (version: number, more: object): Replicated<any> => {
    const event = { type: 'book', amount: version === 1 ? 5 : 500 };
    const charge = activity(async ({ input }: any) => {
      world.calls.push(`${version}: ${input}`);
      await new Promise<void>((resolve) => world.finish.push(resolve));
      return input;
    });
    const listen = fromCallback(() => void world.calls.push(`listens in ${version}`));
    const orThrow = (amount: number) => (world.isBroken ? JSON.parse('') : amount);
    const m = setup({ actors: { charge, listen } }).createMachine({
      context: ({ input }: any) => ({ sum: typeof input === 'number' ? input : 0 }),
      initial: 'open',
      on: {
        book: add(({ amount }) => orThrow(amount)),
        '@undelivered': add((it) => -it.event.amount),
        later: { actions: raise(event, { delay: 5_000 }) },
        tell: { actions: sendToInstance('m', 'to', event) },
        act: { actions: ({ self }: any) => world.finish.push(() => self.send(event)) },
        charge: '.charging',
        listen: { actions: spawnChild('listen') },
      },
      states: {
        open: {},
        charging: {
          invoke: { src: 'charge', input: event.amount, onDone: add((it) => orThrow(it.output)) },
        },
      },
    } as any);
    return replicate({ m }, { version, effects: 'leader', ...more });
  };
  const v1 = edition(1, {});
  const actors = { charge: { input: times100, output: times100 } };
  const v2 = edition(2, {
    before: v1,
    migrate: (old: any) => ({ ...old, context: { sum: times100(old.context.sum) } }),
    migratePayloads: { m: { input: times100, events: { book, deposit: book }, actors } },
    ...options,
  });
  const deployment = new Deployment(v1, 1);
  const { connection } = deployment;
  const settle = <T>(promise: Promise<T>) => deployment.settle(promise);
  const send = (machines: Replicated<any>, event: any, id?: string) =>
    settle(machines.actor(connection, 'm', 'k').execute(event, { id }));
  await deployment.wait(1_000);
  await settle(v1.actor(connection, 'm', 'to').start());
  await deployment.deploy(v2);
  return {
    world,
    edition,
    v1,
    v2,
    deployment,
    connection,
    settle,
    send,
    upgrade: () => settle(v2.upgrade(connection)),
    repair: (operation: 'pause' | 'resume' | 'forget' | 'retry', key = 'k') =>
      settle(actorAdmin(connection)[operation]({ machine: 'm', key })),
    finish: async () => {
      for (const finish of world.finish.splice(0)) finish();
      await deployment.wait(200);
    },
    sum: async (key = 'k') => (await settle(v2.actor(connection, 'm', key).read())).context.sum,
  };
}

describe('migratePayloads', () => {
  it('converts the events and the input of an older client, and no others', slow, async () => {
    const { v1, v2, connection, settle, send, upgrade, sum } = await start();
    await upgrade();
    await settle(v1.actor(connection, 'm', 'k').start({ input: 5 }));
    await send(v1, { type: 'book', amount: 5 });
    await send(v1, { type: 'deposit', amount: 5 }, 'id');
    await send(v2, { type: 'book', amount: 500 });
    expect(await sum()).toBe(2_000);
  });

  it("rejects a newer client's changed payloads until the upgrade, and keeps the id", async () => {
    const { v1, v2, connection, settle, send, upgrade, sum } = await start();
    const [event, refusal] = [
      { type: 'book', amount: 500 },
      { reason: 'unfit', outcome: 'notDone' },
    ];
    await expect(
      settle(v2.actor(connection, 'm', 'k').start({ input: 500 })),
    ).rejects.toMatchObject(refusal);
    for (const id of [undefined, 'a'])
      await expect(send(v2, event, id)).rejects.toMatchObject(refusal);
    expect(await send(v2, { type: 'tell' })).toMatchObject({ handled: true });
    await send(v1, { type: 'book', amount: 5 }, 'b');
    expect(await send(v2, event, 'b')).toMatchObject({ handled: true });
    await upgrade();
    await send(v2, event, 'a');
    expect(await sum()).toBe(1_000);
  });

  it.each([
    [undefined, 0],
    [1, 0],
    [2, 500],
  ])('lets a page of version %s book %i cents', async (version, expected) => {
    const { v2, connection, settle, upgrade, sum } = await start();
    await upgrade();
    const handler = createWebHandler(v2, connection, { authorize: () => true });
    const fetch = (url: any, init: any) => handler.fetch(new Request(url, init));
    const client = createWebClient('http://localhost/', { fetch, version });
    const actor = client.actor('m', 'k');
    await settle(actor.execute({ type: 'tell' }));
    const reply = await settle(actor.execute({ type: 'book', amount: 500 }).catch((it) => it));
    client.close();
    expect(reply).toMatchObject(expected === 0 ? { outcome: 'notDone' } : { handled: true });
    expect(await sum()).toBe(expected);
  });

  it.each([
    ['resume', 'to', 500],
    ['forget', 'k', -500],
  ] as const)('converts a message that waits for %s', async (operation, key, expected) => {
    const { v1, send, repair, upgrade, sum } = await start();
    await repair('pause', 'to');
    await send(v1, { type: 'tell' });
    await upgrade();
    await repair(operation, 'to');
    expect(await sum(key)).toBe(expected);
  });

  describe.each(['later', 'charge', 'act'])('converts once what %s has left in flight', (type) => {
    it.each(['never', 'before', 'after'])('if the instance fails %s', slow, async (when) => {
      const { world, v1, deployment, send, repair, upgrade, finish, sum } = await start();
      await send(v1, { type });
      await deployment.wait(100);
      if (when !== 'before') await upgrade();
      world.isBroken = when !== 'never';
      await finish();
      if (type === 'later') await deployment.wait(5_000);
      world.isBroken = false;
      await upgrade();
      if (when !== 'never') expect(await sum()).toBe(0);
      await repair('retry');
      expect(await sum()).toBe(500);
      expect(world.calls).toEqual(type === 'charge' ? ['1: 5'] : []);
    });
  });

  it("converts a paused instance's input, and an action's event for it", async () => {
    const { world, v1, send, repair, upgrade, finish, sum } = await start();
    for (const type of ['charge', 'act']) await send(v1, { type });
    await repair('pause');
    await upgrade();
    await finish();
    await repair('resume');
    await finish();
    await finish();
    expect([world.calls, await sum()]).toEqual([['1: 5', '2: 500'], 1_000]);
  });

  it.each(['tell', 'charge', 'act'])('must keep the function that %s still needs', async (type) => {
    const { world, edition, v1, v2, deployment, connection, settle, send, ...steps } =
      await start();
    const unfitFor = async (machines: Replicated<any>) =>
      (await settle(findUnfitInstances(machines, actorAdmin(connection)))).unfit;
    await steps.repair('pause', 'to');
    await send(v1, { type });
    await deployment.wait(100);
    await steps.upgrade();
    world.isBroken = true;
    if (type === 'act') await steps.finish();
    expect(await unfitFor(edition(3, { before: v2 }))).toEqual([]);
    expect(await unfitFor(edition(2, {}))).toHaveLength(1);
    const migratePayloads = { m: { actors: { listen: { output: times100 } } } };
    expect(await unfitFor(edition(3, { migratePayloads }))).toHaveLength(1);
    // A restart ends the attempt.
    if (type === 'charge') return;
    await deployment.deploy(edition(3, {}));
    expect(deployment.leader.versions!.blockedBy).toContain('of version 1 is not converted yet');
  });

  it('refuses the payloads of an older client once their function is dropped', slow, async () => {
    const { edition, v1, v2, deployment, connection, settle, send, upgrade, sum } = await start();
    const [event, refusal] = [
      { type: 'book', amount: 5 },
      { reason: 'unfit', outcome: 'notDone' },
    ];
    await upgrade();
    for (const version of [2, 3, 4]) {
      await deployment.deploy(edition(version, {}));
      await expect(send(v1, event, 'a')).rejects.toMatchObject(refusal);
      const started = v1.actor(connection, 'm', 'new').start({ input: 5 });
      await expect(settle(started)).rejects.toMatchObject(refusal);
    }
    expect(await send(v1, { type: 'tell' })).toMatchObject({ handled: true });
    await send(v2, { type: 'book', amount: 500 });
    await deployment.deploy(edition(4, { migratePayloads: { m: { events: { book } } } }));
    await send(v1, event, 'a');
    expect(await sum()).toBe(1_000);
  });

  it('does not deliver a message whose function is dropped, and tells its sender', async () => {
    const { edition, v1, v2, deployment, send, repair, upgrade, sum } = await start();
    await repair('pause', 'to');
    await send(v1, { type: 'tell' });
    await upgrade();
    await deployment.deploy(edition(2, {}));
    await repair('resume', 'to');
    await deployment.deploy(v2);
    await repair('retry');
    expect([await sum('to'), await sum()]).toEqual([0, -500]);
  });

  it('remembers a function that was added to a version later', async () => {
    const { edition, v1, deployment, send, upgrade } = await start({ migratePayloads: {} });
    await upgrade();
    await deployment.deploy(edition(2, { migratePayloads: { m: { events: { book } } } }));
    await deployment.deploy(edition(3, {}));
    await expect(send(v1, { type: 'book', amount: 5 })).rejects.toMatchObject({ reason: 'unfit' });
  });

  it('the check refuses code with which a group would skip a function', async () => {
    const { edition, v2, connection, settle, upgrade } = await start();
    const behind = await settle(actorAdmin(connection).dump({}));
    await upgrade();
    const ahead = await settle(actorAdmin(connection).dump({}));
    const check = (options: object, first: object, second: object) => {
      const dump = async ({ cursor }: any) => (cursor ? second : { ...first, cursor: '2' });
      return findUnfitInstances(edition(3, options), { dump } as never);
    };
    await expect(check({}, behind, ahead)).rejects.toThrow('finish the deploy of version 2');
    await expect(check({}, ahead, behind)).rejects.toThrow('finish the deploy of version 2');
    expect(await check({ before: v2 }, behind, ahead)).toMatchObject({ unfit: [] });
    expect(await check({}, ahead, ahead)).toMatchObject({ unfit: [] });
  });

  it('keeps an outcome for `retry` until its dropped function is back', async () => {
    const { world, edition, v1, v2, deployment, send, repair, upgrade, finish, sum } =
      await start();
    await send(v1, { type: 'charge' });
    await deployment.wait(100);
    await upgrade();
    world.isBroken = true;
    await finish();
    world.isBroken = false;
    await deployment.deploy(edition(2, {}));
    expect(JSON.stringify(await repair('retry'))).toContain('keep actors.charge.output');
    await deployment.deploy(v2);
    await repair('retry');
    expect(await sum()).toBe(500);
  });

  it.each(['later', 'charge'])('does not let %s skip the version that refused it', async (type) => {
    const { edition, v1, deployment, connection, settle, send } = await start({
      migrate: () => JSON.parse(''),
    });
    await send(v1, { type });
    // Unlike `upgrade()`, the bare command checks no instance.
    await settle(connection.execute(toStored({ kind: 'upgrade', release: 2 }) as never));
    await deployment.wait(200);
    await deployment.deploy(edition(3, {}));
    const description = await settle(actorAdmin(connection).describe({ machine: 'm', key: 'k' }));
    expect(JSON.stringify(description)).toContain('of version 1 is not converted yet');
  });

  it('restarts a callback under the new code', async () => {
    const { world, v1, send, upgrade, finish } = await start();
    await send(v1, { type: 'listen' });
    await upgrade();
    await finish();
    expect(world.calls).toEqual(['listens in 1', 'listens in 2']);
  });

  it('refuses the upgrade if a stored event cannot be converted', async () => {
    const migratePayloads = { m: { events: { book: () => {} } } };
    const { v1, send, upgrade } = await start({ migratePayloads });
    await send(v1, { type: 'later' });
    await expect(upgrade()).rejects.toThrow('must return an event with a type');
  });

  it.each([
    [{ other: {} }, 'there is no other; known: m'],
    [{ m: { event: {} } }, 'there is no event'],
    [{ m: { actors: { chrage: {} } } }, 'there is no chrage'],
    [{ m: { events: { 'a.*': book } } }, 'wildcard'],
    [{ m: { input: async () => {} } }, 'm.input must be a synchronous function'],
    [book, 'must be an object'],
  ])('rejects the option %j', (migratePayloads: any, message) => {
    const options = { version: 2, migratePayloads };
    expect(() => replicate({ m: createMachine({}) }, options)).toThrow(message);
  });
});

it('migrate reaches a child whose id a later spawn has taken', async () => {
  const child = createMachine({ context: { sum: 5 } });
  const m = setup({ actors: { child } }).createMachine({
    entry: [spawnChild('child'), spawnChild('child')],
  });
  const migrate = (old: any) => {
    for (const { context } of Object.values<any>(old.children)) context.sum *= 100;
    return old;
  };
  const deployment = new Deployment(replicate({ m }), 1);
  await deployment.settle(replicate({ m }).actor(deployment.connection, 'm', 'k').start());
  await deployment.deploy(replicate({ m }, { version: 2, migrate }));
  const view = deployment.connection.query({ machine: 'm', key: 'k' } as never);
  const migrated = { state: { context: { sum: 500 } } };
  expect(await deployment.settle(view)).toMatchObject({
    snapshot: { actors: [migrated, migrated] },
  });
});

it('the check reports a renamed activity that `before` converts, or workers lack', async () => {
  const edition = (src: string, options: object = {}): Replicated<any> => {
    const actors = { [src]: activity(() => new Promise(() => {})) };
    const m = createMachine({ invoke: { id: 'c', src, input: 5 } }, { actors });
    const migrate = (old: any) => ({ ...old, children: { c: { ...old.children.c, src } } });
    return replicate({ m }, { migrate, ...options });
  };
  const deployment = new Deployment(edition('charge'), 1);
  const { connection } = deployment;
  await deployment.settle(edition('charge').actor(connection, 'm', 'k').start());
  const migratePayloads = { m: { actors: { charge: { input: times100 } } } };
  const before = edition('charge', { version: 2, migratePayloads });
  const check = (src: string) =>
    deployment.settle(
      findUnfitInstances(edition(src, { version: 3, before }), actorAdmin(connection)),
    );
  expect(await check('charge')).toEqual({ version: 1, instanceCount: 1, unfit: [] });
  expect(await check('pay')).toMatchObject({
    unfit: [{ reason: expect.stringContaining('first upgrade to that version') }],
    removedActivities: ['m/charge'],
  });
});

describe('the conversions of several versions', () => {
  const job = activity(async () => {});
  const edition = (
    version: number,
    own: PayloadMigrations,
    earlier?: VersionCode,
    name = 'job',
  ): VersionCode => ({
    ...versionCodeOf(createMachine({}, { actors: { [name]: job } }), version),
    payloads: new Map([['m', own]]),
    earlier,
  });
  const mark = (old: string, from: number) => `${old} ${from}`;
  const parts = { input: mark, output: mark, error: mark, checkpoint: mark };
  const all = { input: mark, events: { book }, actors: { job: parts } };
  const second = edition(2, all);
  const converterOf = (versionCode: VersionCode) =>
    new PayloadConverter(versionCode, 'm/k', { at: 0, seed: 0 });
  const eventOf = (kind: 'done' | 'error' | 'event', value: object = {}) =>
    activityDelivery({ id: 'job' }, kind, value as never).event;

  it('run in order, each with the version that has made its argument', () => {
    const converter = converterOf(edition(3, all, second));
    expect([1, 2, 3].map((from) => converter.startInput('x', from))).toEqual(['x 1 2', 'x 2', 'x']);
    expect(
      converter.event(eventOf('event', { type: 'book', amount: 1 }), 1, () => undefined),
    ).toMatchObject({ value: { amount: 10_000 } });
    expect([1, 2].map((from) => convertsPayloads(second, from))).toEqual([true, false]);
  });

  it('refuse a claim from before a conversion whose activity may have been renamed', () => {
    const convert = (release: number) => () =>
      converterOf(edition(3, {}, second, 'task')).activity(
        { source: 'task', claim: { release } } as never,
        2,
        { src: 'task' } as never,
      );
    expect(convert(1)).toThrow('job, which may be task');
    expect(convert(2)).not.toThrow();
  });

  it('give each instance random values of its own', () => {
    const versionCode = edition(2, { input: () => Math.random() });
    const inputOf = (address: string) =>
      new PayloadConverter(versionCode, address, { at: 0, seed: 0 }).startInput(0, 1);
    expect(inputOf('m/a')).not.toBe(inputOf('m/b'));
  });

  it('leave an activity that none of them concerns running', () => {
    const claimed = { source: 'job', claim: {} } as never;
    expect(converterOf(second).activity(claimed, 2, { src: 'job' } as never)).toBe(claimed);
  });

  it('need a newer function for a renamed activity, and none for a removed machine', () => {
    const charts = StoredCharts.first(chartSetOf(edition(3, all)), true);
    const check = (versionCode: VersionCode) => () =>
      new ConversionCheck(charts, versionCode, 'm/k').actor('input', 2);
    expect(check(edition(4, {}, second, 'task'))).toThrow('keep actors.job.input');
    expect(check({ ...edition(4, {}), machines: new Map() })).not.toThrow();
  });

  it('concern only the parked messages of earlier versions', () => {
    const parkedOf = () => [1, 2, undefined].map((release) => ({ event: '{"type":"a"}', release }));
    expect(
      parkedEventsOf({ outbox: { inboxes: { of: parkedOf } }, machinesVersion: 2 } as never, 'm/k'),
    ).toEqual([{ event: { type: 'a' }, from: 1 }]);
  });

  const failedBy = (event: unknown) => ({
    failure: { event, from: 1, timers: [], activities: [] },
  });

  it.each<[string, object]>([
    ['events.book', { pause: { inbox: [{ event: '{"type":"book"}', release: 1 }] } }],
    ['events.book', { release: 1, timers: [{}, { event: { type: 'book' } }] }],
    ['output', failedBy(eventOf('done'))],
    ['error', failedBy(eventOf('error'))],
    ['input', { release: 1, activities: [{}] }],
    ['checkpoint', { release: 1, activities: [{ checkpoint: {} }] }],
    ['output', { activities: [{ claim: { release: 1 } }] }],
  ])('must keep %s for %j', (path, fields) => {
    const instance = { address: 'm/k', release: 2, timers: [], activities: [], ...fields };
    const charts = StoredCharts.first(chartSetOf(edition(2, all)), true);
    const check = (own: PayloadMigrations, name: string) => () =>
      assertKeepsConversions(instance as never, charts, edition(3, own, undefined, name));
    for (const name of ['job', 'renamed']) {
      expect(check({ actors: { [name]: { ...parts, [path]: undefined } } }, name)).toThrow(
        `${path} in`,
      );
      expect(check({ ...all, actors: { [name]: parts } }, name)).not.toThrow();
    }
  });

  it.each([
    [0, undefined, 'give the client'],
    [2, second, 'keep input'],
  ])('refuse an input of version %i without its function', (from, earlier, remedy) => {
    const charts = StoredCharts.first(chartSetOf(edition(3, all)), true);
    expect(() =>
      new ConversionCheck(charts, edition(4, {}, earlier), 'm/k').startInput(from),
    ).toThrow(remedy);
  });

  it.each<[object, object, number, number?]>([
    [{}, {}, 3],
    [{}, { start: false }, 3],
    [{}, { start: { input: 1 } }, 3, 2],
    [{}, { events: [{ type: 'book' }] }, 3, 2],
    [{}, { events: [{ type: 'toString' }] }, 3],
    [{ withoutCode: 'versioned' }, {}, 3, 3],
    [{ withoutCode: 'versioned', version: 1 }, {}, 1],
    [{ withoutCode: 'unversioned' }, {}, 0],
  ])('make a client with %j send %j as version %i', (client, command, version, releaseMin) => {
    const sender = senderVersionOf({ ...edition(3, {}, second), ...client }, 'm', {
      events: [],
      ...command,
    } as never);
    expect([versionOfSender(sender), sender.releaseMin]).toEqual([version, releaseMin]);
    expect(sender.release).toBe(version || 3);
  });

  it('add no fields to the commands of a client without code or version', () => {
    const versionCode = {
      ...edition(3, {}, second),
      version: 1,
      withoutCode: 'unversioned' as const,
    };
    expect(senderVersionOf(versionCode, 'm', { events: [] })).toEqual({});
  });

  it('need a client whose version is a positive integer', () => {
    for (const version of [undefined, 1]) expect(() => assertClientVersion(version)).not.toThrow();
    for (const version of [0, 1.5]) expect(() => assertClientVersion(version)).toThrow(RangeError);
  });
});
