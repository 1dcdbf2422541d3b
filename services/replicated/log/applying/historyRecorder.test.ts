import { describe, expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { createCluster } from '../../../../actors/cluster.js';
import { slow } from '../../../../testSupport/sampling.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { Histories, historyLimits } from '../../model/state/histories.js';
import { pageIndexOf } from '../../model/state/shardMapping.js';
import { definitionOf, replicate } from '../../replicate.js';
import { orderMachines, TroubledOrders } from '../../testSupport/troubledOrders.fixture.js';
import { HistoryRecorder, parseHistory } from './historyRecorder.js';

const a = { machine: 'order', key: 'a' };

describe('a history', () => {
  it('has each step with its time, cause, event and resulting state', async () => {
    const orders = new TroubledOrders({ history: { order: { payloads: true } } });
    orders.send('a', 'confirm', { by: 'ann' });
    orders.tick(10);
    expect(() => orders.send('a', 'crash')).toThrow('no plan');
    orders.send('b', 'tell', { to: 'a', event: { type: 'delay' } });
    orders.tick(20);
    expect(() => orders.send('a', 'confirm')).toThrow('has failed');
    const [open, late] = ['open', 'late'].map((value) => ({ value, status: 'active' }));
    const [error, timer] = ['the order has no plan', { type: 'xstate.after.1.order.late' }];
    expect(await orders.restarted().history('a')).toEqual([
      { atMs: 0, cause: 'start', ...open },
      { atMs: 0, cause: 'event', event: { type: 'confirm', by: 'ann' }, isIgnored: true, ...open },
      { atMs: 10, cause: 'event', event: { type: 'crash' }, error, ...open },
      { atMs: 10, cause: 'message', event: { type: 'delay' }, ...late },
      { atMs: 20, cause: 'timer', event: timer, error, ...late, status: 'error' },
    ]);
  });

  it('has one entry for a run of failed attempts, and the repairs', async () => {
    const orders = new TroubledOrders();
    orders.send('a', 'pay');
    for (let attempt = 1; attempt <= 30; attempt++) {
      orders.failLastAttempt();
      if (attempt < 30) orders.log.clock.advance(60_000);
      orders.log.commit();
    }
    for (const operation of ['pause', 'resume', 'retry'] as const) await orders.admin[operation](a);
    const entries = await orders.history('a');
    expect(entries.map(({ cause }) => cause).join()).toBe('start,event,attempt,pause,resume,retry');
    expect(entries[2]).toMatchObject({ activity: 'charge', attempt: 30 });
  });

  it('keeps the latest entries, and no long or unwanted payload', async () => {
    const eventsWith = async (order: object) => {
      const orders = new TroubledOrders({ history: { order } });
      for (const text of ['a', 'b', 'c\n', 'x'.repeat(1_000)]) orders.send('a', 'note', { text });
      return (await orders.history('a')).map(({ event }) => event);
    };
    const type = 'note';
    expect(await eventsWith({ entries: 2, payloads: true })).toEqual([
      { type, text: 'c\n' },
      { type },
    ]);
    expect(await eventsWith({ entries: 2 })).toEqual([{ type }, { type }]);
    expect(await eventsWith({ entries: 1, payloads: true })).toEqual([{ type }]);
  });

  it.each([
    ['by default', {}, false, { type: 'signUp' }],
    ['if asked to', { user: { payloads: true } }, false, { type: 'signUp', password: 'secret' }],
    ['in development', {}, true, { type: 'signUp', password: 'secret' }],
  ])(
    'of a real server keeps payloads or not, %s',
    slow,
    async (_, history, isDevelopment, event) => {
      const machines = replicate({ user: createMachine({ on: { signUp: {} } }) }, { history });
      definitionOf(machines).codeVersions.isDevelopment = isDevelopment;
      const cluster = await createCluster({ servers: 1, stateMachine: machines });
      onTestFinished(() => cluster.stop());
      await machines.actor(cluster, 'user', 'ann').execute({ type: 'signUp', password: 'secret' });
      const found = await actorAdmin(cluster).history({ machine: 'user', key: 'ann' });
      expect(found!.entries.at(-1)!.event).toEqual(event);
    },
  );

  it('changes no instance, and ends with its instance or when it is turned off', async () => {
    const [on, off] = [new TroubledOrders(), new TroubledOrders({ history: false })];
    for (const orders of [on, off]) for (const key of 'ab') orders.send(key, 'pay');
    expect(on.log.instances.digest()).toBe(off.log.instances.digest());
    expect(await off.history('a')).toEqual([]);
    for (const history of [false, { order: false }])
      expect(await on.restarted({ history }).history('a')).toEqual([]);
    await on.admin.forget({ where: { machine: 'order' } });
    expect(on.log.instances.instanceStatistics(0).historyLength).toBe(0);
  });

  it.each([{ lamp: false }, { order: { entries: 0 } }, { order: 5 }, true])(
    'rejects the option %j',
    (history) => expect(() => orderMachines({ history })).toThrow(RangeError),
  );
});

describe('the store of histories', () => {
  const addresses = Array.from({ length: 20_000 }, (_, n) => `m/${n}`);
  const [first, second, third] = addresses.filter((it) => pageIndexOf(it) === pageIndexOf('m/0'));

  it('drops the least recently extended ones beyond its limit', () => {
    const { totalLengthMax } = historyLimits;
    onTestFinished(() => void Object.assign(historyLimits, { totalLengthMax }));
    historyLimits.totalLengthMax = 250;
    const histories = new Histories();
    for (const address of [first, second, first, third]) histories.set(address!, 'line\n');
    expect([...histories.freeze()].map(([address]) => address)).toEqual([first, third]);
  });

  it('extends a restored history, and counts only the lines that it keeps', () => {
    const [extended, restored] = [new Histories(), new Histories()];
    extended.set(first!, 'a\nbb\nc\u2028c\n');
    extended.append(first!, 'dddd\n', 2);
    const view = extended.freeze();
    extended.append(first!, 'e\n', 3);
    expect([...view]).toEqual([[first, 'c\u2028c\ndddd\n']]);
    expect(extended.get(first!)).toBe('c\u2028c\ndddd\ne\n');
    restored.set(first!, extended.get(first!)!);
    expect(extended.length).toBe(restored.length);
  });

  it('leaves earlier views unchanged', () => {
    const histories = new Histories();
    const views = ['1', '2'].map((lines) => {
      histories.set(first!, lines);
      return histories.freeze();
    });
    histories.delete(first!);
    expect(views.map((view) => [...view])).toEqual([[[first, '1']], [[first, '2']]]);
  });
});

it('a machine whose history is turned off records nothing', async () => {
  const orders = new TroubledOrders({ history: { order: false } });
  orders.send('a', 'confirm');
  expect(orders.log.instances[attachSearch]().store.histories.get('order/a')).toBeUndefined();
});

it.each<[string, object, object]>([
  ['timer', {}, {}],
  ['event', { state: { value: 'b', status: 'active' } }, {}],
  ['event', { event: { type: 'other' } }, {}],
  ['event', { error: { message: 'no' } }, {}],
  ['event', { activity: 'charge' }, {}],
  ['event', { isIgnored: true }, {}],
  ['event', { error: { message: 'no' } }, { error: { message: 'other' } }],
  ['event', { activity: 'charge' }, { activity: 'refund' }],
])(
  'a step with the cause %s and %j differs from one with %j at that instant',
  (cause, fields, others) => {
    const histories = new Histories();
    const recorder = new HistoryRecorder({ store: { histories } as never, logTimeMs: 0 }, {});
    const step = {
      state: { value: 'a', status: 'active' },
      event: { type: 'go' },
      ...others,
    } as const;
    recorder.record('m/k', 'event', step);
    recorder.record('m/k', cause as never, { ...step, ...fields });
    recorder.record('m/k', 'event', step);
    const entries = parseHistory(histories.get('m/k'));
    expect(entries.at(-1)).not.toEqual(entries.at(-2));
    expect(new Set(entries.map((entry) => JSON.stringify(entry))).size).toBe(2);
  },
);
