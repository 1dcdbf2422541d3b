import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import type { ActorConnection } from '../../client/followChanges.js';
import type { Instances } from '../../instances.js';
import { labelOf, SortedAddresses } from '../../model/state/instanceIndex.js';
import { replicate } from '../../replicate.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { InstanceViews } from '../instanceViews.js';

const chart = createMachine({
  initial: 'open',
  states: {
    open: { on: { pay: 'paying', close: 'closed' } },
    paying: { initial: 'card', states: { card: {} } },
    closed: { type: 'final' },
  },
});

function connectionTo(log: InstancesLog): ActorConnection {
  const query = async (request: never) => log.instances.query(request) as never;
  return { query, execute: async (command) => log.apply(command), watch: query };
}

const keyOf = (number: number) => `${number % 2 === 0 ? 'eu' : 'us'}-${1_000 + number}`;

function createOrders(count: number) {
  const machines = replicate({ order: chart, offer: chart });
  const log = new InstancesLog(machines() as unknown as Instances);
  for (let number = count - 1; number >= 0; number--) {
    const event = { type: ['pay', 'close', 'other'][number % 3] };
    log.apply({ machine: 'order', key: keyOf(number), event });
  }
  log.apply({ machine: 'offer', key: 'eu-1', event: { type: 'pay' } });
  return { machines, log, connection: connectionTo(log) };
}

describe('list', () => {
  it('pages through the instances of a machine, prefix and state in key order', async () => {
    const { machines, connection } = createOrders(30);
    const filter = { machine: 'order', prefix: 'eu-', state: 'paying', limit: 3 } as const;
    const first = await machines.list(connection, filter);
    const second = await machines.list(connection, { ...filter, cursor: first.cursor });
    const keys = [first, second].map(({ instances }) => instances.map(({ key }) => key));
    expect(keys).toEqual([[0, 6, 12].map(keyOf), [18, 24].map(keyOf)]);
    expect(second.cursor).toBeUndefined();
    expect(first.instances[0]!.snapshot.matches({ paying: 'card' })).toBe(true);
  });

  it('rejects an invalid filter', async () => {
    const { machines, connection } = createOrders(0);
    const list = (options: object) => machines.list(connection, options);
    await expect(list({ machine: 'lamp' })).rejects.toThrow('there is no machine lamp');
    await expect(list({ limit: 0 })).rejects.toThrow('limit: 0');
    await expect(list({ status: 'open' })).rejects.toThrow('status: open');
  });
});

describe('count', () => {
  it('counts by state, status and machine, also after removals and a restore', async () => {
    const { machines, log, connection } = createOrders(30);
    expect(await machines.count(connection)).toEqual({
      total: 31,
      byState: { closed: 10, open: 10, paying: 11, 'paying.card': 11 },
      byStatus: { active: 21, done: 10, error: 0 },
      byMachine: { offer: 1, order: 30 },
    });
    log.instances.tick(2 * 60 * 60 * 1_000);
    log.instances.restore(log.instances.snapshot());
    const { byState } = await machines.count(connection, { machine: 'order', prefix: 'eu' });
    expect(byState).toEqual({ open: 5, paying: 5, 'paying.card': 5 });
    expect((await machines.count(connection, { state: 'closed' })).total).toBe(0);
  });

  it('counts instances that wait for their migration under their stored state', async () => {
    const before = replicate({ order: chart });
    const machines = replicate(
      { order: createMachine({ initial: 'draft', states: { draft: {} } }) },
      { version: 2, before, migrate: (old) => ({ ...old, value: 'draft' }) },
    );
    const log = new InstancesLog(machines() as unknown as Instances);
    log.apply({ machine: 'order', key: 'a', event: { type: 'other' }, release: 1 });
    await machines.upgrade(connectionTo(log));
    expect(await machines.count(connectionTo(log))).toMatchObject({
      byState: { open: 1 },
      isMigrating: true,
    });
    const { instances } = await machines.list(connectionTo(log), { state: 'open' as never });
    expect(instances.map(({ snapshot }) => snapshot.value)).toEqual(['draft']);
  });

  it('ends a query after a slow migration, so that heartbeats go on', async () => {
    let migrationCount = 0;
    const clock = vi.spyOn(InstanceViews.prototype, 'nowMs');
    clock.mockImplementation(() => 6 * migrationCount);
    onTestFinished(() => clock.mockRestore());
    const before = replicate({ order: chart });
    const migrate = (old: any) => ({ ...old, context: { n: ++migrationCount } });
    const machines = replicate({ order: chart }, { version: 2, before, migrate });
    const log = new InstancesLog(machines() as unknown as Instances);
    for (const key of 'abcde')
      log.apply({ machine: 'order', key, event: { type: 'other' }, release: 1 });
    await machines.upgrade(connectionTo(log));
    migrationCount = 0;
    expect(log.instances.query({ scan: 'list' } as never)).toMatchObject({ next: 'order/a' });
    expect((await machines.count(connectionTo(log))).total).toBe(5);
    expect(migrationCount).toBe(2);
    expect((await machines.list(connectionTo(log))).instances).toHaveLength(5);
  });
});

describe('the index', () => {
  it('keeps addresses sorted while leaves split and vanish', () => {
    const set = new SortedAddresses();
    const all = Array.from({ length: 3_000 }, (_, number) => `${(number * 7_919) % 3_000}`);
    for (const address of all) set.add(address);
    for (const address of all) if (address.startsWith('1')) set.remove(address);
    const kept = all.filter((address) => !address.startsWith('1')).sort();
    expect([...set.from('')]).toEqual(kept);
    expect([...set.from('25')]).toEqual(kept.filter((address) => address >= '25'));
  });

  it('finds the status and value of any state', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 3 }), (value) => {
        const text = JSON.stringify({ status: 'active', value, context: { a: 1, b: 2 } });
        expect(`${labelOf(text)}}`).toBe(JSON.stringify({ status: 'active', value }));
      }),
    );
  });
});
