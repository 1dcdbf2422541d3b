/** Replicated actors refuse the mistakes that would otherwise give wrong results in silence. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { and, createMachine, not, setup, spawnChild, stateIn } from 'xstate';
import { createTestCluster } from '../../testing/cluster/createTestCluster.js';
import { actorAdmin } from './admin/createActorAdmin.js';
import { attachSearch } from './leader/searchHooks.js';
import { replicate } from './replicate.js';
import { activity, retryDelayMs } from './step/activity.js';
import { instance } from './step/messages/instanceLogic.js';
import { sendToInstance } from './step/messages/sendToInstance.js';
import { InstancesLog } from './testSupport/instancesLog.fixture.js';
import { createWebClient } from './web/webClient.js';
import { createWebHandler } from './web/webHandler.js';

const order = createMachine({
  initial: 'open',
  states: { open: { on: { pay: 'paying' } }, paying: { initial: 'card', states: { card: {} } } },
});
const pay = { type: 'pay' };

function open(machine: any = order) {
  const machines = replicate({ order: machine });
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const logic = machines.actor(cluster, 'order', '7');
  return { machines, cluster, logic, admin: actorAdmin(cluster) };
}

describe('an unknown option', () => {
  it.each<[string, (options: any) => unknown, object]>([
    [
      'activity has no option "retries"; did you mean retry?',
      (it) => activity(async () => {}, it),
      { retries: 3 },
    ],
    [
      'did you mean delayMs?',
      (retry) => activity(async () => {}, { retry }),
      { attempts: 3, delay: 1 },
    ],
    ['did you mean finalKeptMs?', (it) => replicate({ order }, it), { finalKeepMs: 1 }],
    ['did you mean order?', (input) => replicate({ order }, { input }), { orders: () => 1 }],
    [
      'did you mean payloads?',
      (history) => replicate({ order }, { history }),
      { order: { payload: false } },
    ],
    ['its options are droppable', (it) => sendToInstance('order', '7', pay, it), { delay: 1 }],
    ['did you mean headers?', (it) => createWebClient('http://127.0.0.1/web', it), { header: {} }],
    [
      'did you mean authorize?',
      (it) => createWebHandler(undefined!, undefined!, it),
      { authorise: () => true },
    ],
  ])('throws: %s', (text, call, options) => {
    expect(() => call(options)).toThrow(text);
  });

  it('rejects a call, which has no effect', async () => {
    const { machines, cluster, logic, admin } = open();
    const web = createWebClient('http://127.0.0.1/web').actor('order', '7');
    const calls: [Promise<unknown>, string][] = [
      [logic.start({ cents: 500 } as object), 'its options are input, id'],
      [logic.execute(pay, { idempotencyKey: 'a' } as object), 'its options are id,'],
      [logic.execute(pay, 'a' as never), 'takes an object of options'],
      [logic.read({ consistent: true } as object), 'did you mean consistency?'],
      [web.execute(pay, { idempotencyKey: 'a' } as object), 'its options are id,'],
      [machines.list(cluster, { where: {} } as object), 'list has no option "where"'],
      [machines.count(cluster, { toString: 1 } as object), 'count has no option "toString"'],
      [cluster.execute(undefined!, { id: 'a' } as object), 'its options are signal,'],
      [admin.list({ prefx: 'a' } as object), 'did you mean prefix?'],
      [(admin.forget as any)({ machine: 'order', key: '7' }, { dryRun: true }), 'one argument'],
    ];
    await Promise.all(calls.map(([call, text]) => expect(call).rejects.toThrow(text)));
    const counts = machines.count(cluster, { leftOut: undefined } as object);
    expect((await cluster.settled(counts)).total).toBe(0);
  });
});

describe('a promise as a condition', () => {
  it('is refused at once if the function is async', () => {
    const guard: any = async () => false;
    const machine = createMachine({ on: { pay: { guard: not(guard) } } });
    expect(() => replicate({ machine })).toThrow('a guard is async');
    const retry = { attempts: 3, when: guard };
    expect(() => activity(async () => {}, { retry })).toThrow('retry.when must be synchronous');
  });

  const later: any = () => Promise.resolve(false);

  it.each<any>([
    { on: { pay: { guard: later, target: 'paid' } } },
    { on: { pay: { guard: 'later', target: 'paid' } } },
    { on: { pay: { guard: and([stateIn('open'), later]), target: 'paid' } } },
    {
      on: { pay: '.checking' },
      initial: 'idle',
      states: { idle: {}, checking: { always: { guard: later, target: '#paid' } } },
    },
  ])('rejects the event if a plain guard returns it (%#)', async (state) => {
    const states = { open: state, paid: { id: 'paid' } };
    const { cluster, logic } = open(
      setup({ guards: { later } }).createMachine({ initial: 'open', states }),
    );
    await cluster.settled(logic.start());
    await expect(cluster.settled(logic.execute(pay))).rejects.toThrow('returned a promise');
    expect((await cluster.settled<any>(logic.read())).matches('open')).toBe(true);
  });

  it('is reported as an error of `retry.when`', () => {
    const errors: unknown[] = [];
    retryDelayMs({ attempts: 3, when: later }, 1, new Error('down'), (it) => errors.push(it));
    expect(errors.join()).toContain('retry.when returned a promise');
  });
});

it('`replicate` refuses an unknown child machine, and unnamed siblings', () => {
  const work = () => activity(async () => {});
  const replicateOf = (config: object) => () =>
    replicate({ m: createMachine({ id: 'm', ...config }) });
  expect(replicateOf({ invoke: { src: instance('shipmnet') } })).toThrow(
    "instance('shipmnet') names an unknown machine",
  );
  expect(replicateOf({ invoke: [{ src: work() }, { src: work() }] })).toThrow(
    "id: '0.m' and id: '1.m'",
  );
  expect(replicateOf({ invoke: [{ src: work(), id: '0.m' }, { src: work() }] })).not.toThrow();
  expect(replicateOf({ entry: [spawnChild(work()), spawnChild(work())] })).toThrow(
    'spawns of inline logic',
  );
});

it('a filter must name known states, and a repair must give each field a value', async () => {
  const { machines, cluster, logic, admin } = open();
  await cluster.settled(logic.execute(pay));
  const count = async (state: any) =>
    (await cluster.settled(machines.count(cluster, { state }))).total;
  for (const state of ['paying.card', { paying: 'card' }, ['open', 'paying']])
    expect(await count(state)).toBe(1);
  await expect(count('payng')).rejects.toThrow('did you mean paying?');
  for (const state of [
    'card',
    'toString',
    { paying: 'cash' },
    { paying: undefined },
    ['open', 'x'],
  ])
    await expect(count(state)).rejects.toThrow('no machine has the state');
  const forget = (where: object) =>
    cluster.settled(admin.forget({ where: { machine: 'order', ...where } }));
  await expect(forget({ state: 'payng' })).rejects.toThrow('order has no state "payng"');
  await expect(forget({ prefix: undefined })).rejects.toThrow('where.prefix is undefined');
  expect(await count(undefined)).toBe(1);
});

it('feature level 9 keeps its results, and the keys that it has created stay usable', () => {
  const guard = () => Promise.resolve(false);
  const states = {
    open: { on: { pay: { guard, target: 'paid' } } },
    paid: { on: { reopen: 'open' } },
  };
  const log = new InstancesLog(createMachine({ initial: 'open', states } as never));
  const { store } = log.adoptNewestSemantics().instances[attachSearch]();
  store.semanticsLevel = 9;
  log.send(pay, 0, 'a\0b');
  expect(log.state('a\0b')).toMatchObject({ value: 'paid' });
  store.semanticsLevel = 10;
  log.send({ type: 'reopen' }, 0, 'a\0b');
  expect(log.state('a\0b')).toMatchObject({ value: 'open' });
  expect(() => log.send(pay, 0, 'a\0b')).toThrow('returned a promise');
  expect(() => log.send({ type: 'reopen' }, 0, 'a\nb')).toThrow('control character');
});
