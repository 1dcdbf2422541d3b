import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { ActorConnection } from '../../client/followChanges.js';
import type { ListOptions } from '../../clientTypes.js';
import { replicate } from '../../replicate.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';

const order = createMachine({
  context: { at: new Date(0), customer: 'ann' },
  initial: 'open',
  on: { set: { actions: assign(({ event }) => event.fields) }, pay: '.paid', drop: '.dropped' },
  states: { open: {}, paid: {}, dropped: {} },
});
const machines = replicate({ m: order });

/** Stores the values in the field `at` of the instances `a`, `b` and so on. */
async function setUp(values: readonly unknown[]) {
  const log = new InstancesLog(order, {
    indexes: { m: ['at', 'customer'] },
  }).adoptNewestSemantics();
  const query = vi.fn(async (request: any): Promise<any> => log.instances.query(request));
  const connection: ActorConnection = { query, watch: query, execute: async (it) => log.apply(it) };
  const set = (key: string, at: unknown) =>
    machines.actor(connection, 'm', key).execute({ type: 'set', fields: { at } });
  for (const [n, at] of values.entries()) await set((n + 10).toString(36), at);
  const list = (options: ListOptions<'m'>) =>
    machines.list(connection, { machine: 'm', limit: 2, ...(options as object) });
  const keysOf = async (options: ListOptions<'m'>): Promise<string> => {
    const { instances, cursor } = await list(options);
    const rest = cursor === undefined ? '' : await keysOf({ ...options, cursor });
    return instances.map(({ key }) => key).join('') + rest;
  };
  return { log, query, connection, set, list, keysOf, admin: actorAdmin(connection) };
}

it.each([undefined, { customer: 'ann' }])(
  'sorts numbers, then texts, then the rest, with the filter %j',
  async (context) => {
    const { keysOf } = await setUp([null, '1', 10, new Date(9), -0.5, 10n, undefined, Number.NaN]);
    expect(await keysOf({ context, orderBy: 'at' })).toBe('edcfbagh');
    expect(await keysOf({ context, orderBy: 'at', order: 'desc' })).toBe('bfcdehga');
  },
);

const day = new Date('2026-03-02');
const long = 'x'.repeat(200);

it.each([
  [5, [5n, '5', 5, '05', 50], 'abc'],
  [{ gt: 1, lte: 10 }, [10, 1, 2, '5', null, 11], 'ca'],
  [{ gte: 0, lt: undefined }, [-0, -1, Infinity], 'ac'],
  [{ gt: 2, lt: 1 }, [1, 1.5, 2], ''],
  [{ gt: 2n ** 64n }, [2n ** 64n, 2n ** 64n + 1n], 'b'],
  [{ gte: '9' }, [10, 8, '10', '91'], 'ad'],
  [{ gte: day }, [day.toISOString(), day, day.getTime(), new Date(0), '2026-03-01'], 'bca'],
  [{ lt: '2026-03-02' }, [day, day.getTime() - 1], 'b'],
  [{ gte: '2026-03' }, [day, new Date('2026-02-28')], 'a'],
  [{ lte: '2026-03-02T01:00+01:00' }, [day, day.getTime() + 1], 'a'],
  [{ gt: `${long}1`, lt: `${long}3` }, [`${long}1`, `${long}2`, `${long}3`], 'b'],
])('lists and counts by a value or a range (%#)', async (at, values, keys) => {
  const { keysOf, connection } = await setUp(values);
  const filter = typeof at === 'object' ? { range: { at } } : { context: { at } };
  expect(await keysOf(filter)).toBe(keys);
  expect((await machines.count(connection, { machine: 'm', ...filter })).total).toBe(keys.length);
});

it('selects any of several states, and does not warn of indexed dates', async () => {
  const warn = vi.spyOn(console, 'warn');
  onTestFinished(() => warn.mockRestore());
  const { log, keysOf } = await setUp([day, 2, 1]);
  log.send({ type: 'drop' }, 0, 'b');
  log.send({ type: 'pay' }, 0, 'c');
  expect(await keysOf({ state: ['open', 'paid'] })).toBe('ac');
  expect(await keysOf({ state: ['open', 'paid'], orderBy: 'at' })).toBe('ca');
  expect([await keysOf({ state: [] }), warn.mock.calls]).toEqual(['', []]);
});

it.each([
  [{ gte: 10 }, '19.99', 'holds strings, which a number as a bound never matches'],
  [{ gte: 'March 1, 2026' }, day, 'holds numbers or dates, but a bound is neither'],
  [{ gte: 10 }, 9, undefined],
  [{ gte: day }, '2026-03-01', undefined],
  [{ gte: 'b' }, 'a', undefined],
])('warns only if the range %j cannot be compared with %j', async (at, value, warning) => {
  const { query, keysOf } = await setUp([value, null]);
  expect(await keysOf({ range: { at } })).toBe('');
  const response = await query.mock.results.at(-1)!.value;
  expect(response.warning).toEqual(warning && expect.stringContaining(warning));
});

it.each([
  [{ orderBy: 'total' }, "add 'total' to this machine's `indexes`"],
  [{ orderBy: 'at', range: { total: { gt: 1 } } }, 'needs an index on context.total'],
  [{ orderBy: 'at', machine: undefined }, 'must name a machine'],
  [{ orderBy: ['at'] }, 'one indexed field'],
  [{ orderBy: 'at', order: 'DESC' }, 'is not asc or desc'],
  [{ order: 'desc' }, 'needs orderBy'],
  [{ range: { at: { gt: 1, $lt: 2 } } }, '$lt is not gt, gte, lt or lte'],
  [{ range: { at: { gt: undefined } } }, 'must have a bound'],
  [{ range: { at: undefined } }, 'must have a bound'],
  [{ context: { at: { gte: '' } } }, 'for bounds, pass range: { at: { gte } }'],
  [{ context: { at: day } }, 'must be a string, a number or a boolean'],
  [{ range: { at: { gt: null } } }, 'range.at.gt must be'],
  [{ range: { at: { gt: new Date('never') } } }, 'a valid Date'],
  [{ range: { at: { gt: 1, lt: 'z' } } }, 'both a number and a text'],
  [{ state: ['open', null] }, 'state must be'],
  [{ orderBy: 'at', cursor: 'm/a' }, 'cursor must come'],
  [{ orderBy: 'at', cursor: '/sorted/%' }, 'cursor must come'],
])('refuses %j, even without instances', async (options, message) => {
  await expect((await setUp([])).list(options as never)).rejects.toThrow(message);
});

it('refuses the cursor of another order', async () => {
  const { list } = await setUp([1, 2, 3]);
  const { cursor } = await list({ orderBy: 'at' });
  for (const other of [{}, { orderBy: 'customer' }, { orderBy: 'at', order: 'desc' as const }])
    await expect(list({ ...other, cursor })).rejects.toThrow('the same machine and order');
});

it('keeps a page in order if a value changes between its queries', async () => {
  onTestFinished(overrideLimits({ workPerScanMax: 1 }));
  const { log, query, set, keysOf } = await setUp([1, 2, 3]);
  query.mockImplementationOnce(async (request) => {
    const result = log.instances.query(request);
    await set('a', 4);
    return result;
  });
  expect(await keysOf({ orderBy: 'at', limit: 9 })).toBe('bca');
});

it.each([{ orderBy: 'at' }, { range: { at: { gt: 1 } } }, { state: ['open'] }])(
  'a repair refuses %j',
  async (options) => {
    const { admin, keysOf } = await setUp([1, 2]);
    await expect(admin.forget({ where: { machine: 'm', ...options } as never })).rejects.toThrow(
      RangeError,
    );
    expect(await keysOf({})).toBe('ab');
  },
);

it('shows an operator the values in order, whatever the conditions', async () => {
  const { admin } = await setUp([null, 7n, day, -1]);
  await admin.pause({ machine: 'm', key: 'd' });
  const request = { machine: 'm', orderBy: 'at', order: 'desc', limit: 2 } as const;
  const first = await admin.list(request);
  const second = await admin.list({ ...request, cursor: first.cursor });
  const values = [...first.instances, ...second.instances].map((it) => it.orderValue);
  expect(values).toEqual([day.toISOString(), '7', '-1', undefined]);
  expect(second.cursor).toBeUndefined();
  await expect(admin.list({ ...request, deadLetters: true })).rejects.toThrow('cannot be combined');
});
