import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { assign, createMachine, not } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { ActorConnection } from '../../client/followChanges.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { replicate } from '../../replicate.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { outlineOf } from './describeMachines.js';

const order = createMachine({
  context: ({ input }) => ({ customer: Object(input).customer as unknown, shop: { id: 1 } }),
  initial: 'unpaid',
  on: { set: { actions: assign({ customer: ({ event }) => event.customer }) }, pay: '.paid' },
  states: { unpaid: {}, paid: {} },
});
const machines = replicate({ m: order });
const indexes = { m: ['shop.id', 'customer'] };

function connectionTo(log: InstancesLog): ActorConnection {
  const query = async (request: never) => log.instances.query(request);
  return { query, watch: query, execute: async (command) => log.apply(command) };
}

async function keysOf(log: InstancesLog, filter: object, cursor?: string): Promise<string[]> {
  const page = await machines.list(connectionTo(log), {
    machine: 'm',
    limit: 2,
    cursor,
    ...filter,
  });
  const rest = page.cursor === undefined ? [] : await keysOf(log, filter, page.cursor);
  return [...page.instances.map(({ key }) => key), ...rest];
}

describe('a filter on the context', () => {
  it('finds the same with an index, after a restore and without an index', slow, async () => {
    const values = ['ann', 'an', '', 7, true, `${'x'.repeat(200)}1`, `${'x'.repeat(200)}2`];
    const change = fc.record({
      key: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
      type: fc.constantFrom('set', 'set', 'pay', 'forget'),
      customer: fc.constantFrom<unknown>(...values, null, {}),
    });
    const property = fc.property(fc.array(change, { minLength: 20 }), async (changes) => {
      const logs = [{ indexes }, { indexes }, {}].map((it) => new InstancesLog(order, it));
      const log = logs[0]!.adoptNewestSemantics();
      for (const { key, ...event } of changes) {
        if (event.type === 'forget') log.apply({ duty: 'forget', machine: 'm', key });
        else log.send(event, 0, key);
      }
      for (const other of logs.slice(1)) other.instances.restore(log.instances.snapshot());
      expect(logs[1]!.instances.usage.bytes).toBe(log.instances.usage.bytes);
      const all = await keysOf(log, {});
      for (const customer of values) {
        const expected = all.filter((key) => Object(log.state(key)!.context).customer === customer);
        for (const each of logs)
          expect(await keysOf(each, { context: { customer } })).toEqual(expected);
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 10 });
  });

  it('reads only the instances of its result', slow, async () => {
    const log = new InstancesLog(order, { indexes }).adoptNewestSemantics();
    for (let n = 0; n < 200; n++) {
      log.send({ type: 'set', customer: n % 2 } as never, 0, `k${n}`);
      if (n % 2 === 1 && n > 5) log.send({ type: 'pay' }, 0, `k${n}`);
    }
    const get = vi.spyOn(log.instances[attachSearch]().store, 'get');
    const filter = {
      machine: 'm',
      state: 'unpaid',
      context: { 'shop.id': 1, customer: '1' },
    } as const;
    expect((await machines.count(connectionTo(log), filter)).total).toBe(3);
    expect(get).toHaveBeenCalledTimes(3);
  });

  it('selects the instances of a repair, and never more because a value got lost', async () => {
    const connection = connectionTo(new InstancesLog(order, { indexes }).adoptNewestSemantics());
    const admin = actorAdmin(connection);
    const start = (key: string) => admin.start({ machine: 'm', key, input: { customer: key } });
    const outcomes = [await start('ann'), await start('bob'), await start('ann')];
    expect(outcomes.map(({ instances }) => instances[0]!.outcome)).toEqual([
      'done',
      'done',
      'skipped',
    ]);
    const where = { machine: 'm', context: { customer: 'ann' } };
    const lost = { ...where, context: { customer: undefined as never } };
    await expect(admin.forget({ where: lost })).rejects.toThrow('context.customer must be');
    expect((await admin.forget({ where })).instances).toMatchObject([{ key: 'ann' }]);
  });
});

it('the outline of a chart has its delays and guards', () => {
  const after = { 5000: { target: 'b', guard: not('isPaid') }, grace: 'b' };
  const on = { go: { target: 'a', guard: () => true } };
  const chart = createMachine({ initial: 'a', states: { a: { after }, b: { on } } } as never);
  expect(outlineOf(chart.root).transitions).toEqual([
    { from: 'a', to: 'b', event: 'after', delay: 5_000, guard: 'not(isPaid)' },
    { from: 'a', to: 'b', event: 'after', delay: 'grace' },
    { from: 'b', to: 'a', event: 'go', guard: '' },
  ]);
});
