import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { Instances } from '../instances.js';
import { replicate } from '../replicate.js';
import { activity } from '../step/activity.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { upgrade } from './requestUpgrade.js';

const on = { pack: 'packing', send: { target: 'sent' } } as const;
const first = createMachine({
  initial: 'open',
  states: { open: { on }, packing: { on }, sent: {} },
});
const second = createMachine({ initial: 'open', states: { open: {}, sent: {} } });

const before = replicate({ order: first });
const stricter = replicate({ order: second }, { version: 2, before });
const migrating = replicate(
  { order: second },
  {
    version: 2,
    before,
    migrate: (old) => ({ ...old, value: old.value === 'packing' ? 'open' : old.value }),
  },
);

/** A log with 3,000 instances, every third of them in the state `packing`. */
function logOf(machines: typeof stricter): InstancesLog {
  const log = new InstancesLog(machines('s1') as unknown as Instances).adoptNewestSemantics();
  for (let n = 0; n < 3_000; n++) send(log, n, n % 3 === 0 ? 'pack' : 'send');
  return log;
}

function send(log: InstancesLog, n: number, type: string): void {
  log.apply({ machine: 'order', key: `${n}`, event: { type } });
}

const connectionTo = (log: InstancesLog, beforeExecute = () => {}) => ({
  query: async (query: never) => log.instances.query(query),
  execute: async (command: never) => {
    beforeExecute();
    return log.apply(command);
  },
});

it('is rejected, with no effect, if instances are in removed states', async () => {
  const log = logOf(stricter);
  await expect(upgrade(connectionTo(log) as never, 2)).rejects.toMatchObject({
    code: 'RAFT_VERSION',
    outcome: 'notDone',
    message: expect.stringContaining('the states of 1000 instances: 1000 of order in "packing" ("'),
  });
  send(log, 1, 'look');
  expect(log.instances.query({ machine: 'order', key: '0' })).toMatchObject({
    snapshot: { value: 'packing' },
  });
});

it('succeeds if those instances are migrated', async () => {
  const log = logOf(migrating);
  await upgrade(connectionTo(log) as never, 2);
  expect(log.instances.query({ machine: 'order', key: '0' })).toMatchObject({
    release: 2,
    snapshot: { value: 'open' },
  });
});

it('is rejected if an instance enters a removed state after the check', async () => {
  const log = new InstancesLog(stricter('s1') as unknown as Instances).adoptNewestSemantics();
  send(log, 1, 'look');
  const upgrading = upgrade(connectionTo(log, () => send(log, 1, 'pack')) as never, 2);
  await expect(upgrading).rejects.toMatchObject({
    reason: 'unfit',
    message: expect.stringContaining('the states of 1 instance: 1 of order in "packing" ("1")'),
  });
});

it('is rejected while the leader lacks the new version', async () => {
  const log = new InstancesLog(before('s1') as unknown as Instances).adoptNewestSemantics();
  send(log, 1, 'look');
  await expect(upgrade(connectionTo(log) as never, 2)).rejects.toThrow(
    'the leader has version 1 of the machines: deploy version 2 to all servers first',
  );
});

describe('running timers and invocations', () => {
  const work = activity(() => new Promise(() => {}));
  const order = (name: string, state: object) =>
    createMachine(
      { id: 'order', initial: name, states: { [name]: state, expired: {} } } as never,
      { actors: { charge: work, refund: work } } as never,
    );
  const tenSeconds = order('open', { after: { 10000: 'expired' } });
  const read = (log: InstancesLog, key: string) => log.instances.query({ machine: 'order', key })!;

  function begin(first: typeof tenSeconds, second: typeof tenSeconds, count: number, options = {}) {
    const before = replicate({ order: first });
    const machines = replicate({ order: second }, { version: 2, before, ...options });
    const create = () => machines('s1') as unknown as Instances;
    const log = new InstancesLog(create()).adoptNewestSemantics();
    for (let n = 0; n < count; n++) send(log, n, 'look');
    return { log, create };
  }

  it('are adapted in batches, alike on a server that restores a snapshot in between', () => {
    const { log, create } = begin(order('open', {}), tenSeconds, 900);
    log.apply({ duty: 'upgrade', release: 2 } as never);
    const { instances } = log;
    expect(instances.size.timers).toBeLessThan(300);
    const restored = create();
    restored.restore(instances.snapshot());
    for (let tick = 1; instances.dueMs() === 0; tick++) {
      for (const server of [instances, restored]) server.tick(tick);
      expect(restored.digest()).toBe(instances.digest());
    }
    expect([instances.size.timers, restored.dueMs()]).toEqual([900, instances.dueMs()]);
  });

  it('are all adapted when upgrade resolves', async () => {
    const { log } = begin(order('open', {}), tenSeconds, 900);
    await upgrade(connectionTo(log) as never, 2);
    expect(log.instances.size.timers).toBe(900);
  });

  it('do not fire at their old deadline while the batches have not reached them', () => {
    const later = order('open', { after: { 20000: 'expired' } });
    const { log } = begin(tenSeconds, later, 900);
    log.apply({ duty: 'upgrade', release: 2 } as never);
    const values = () =>
      new Set(Array.from({ length: 900 }, (_, n) => read(log, `${n}`).snapshot.value));
    for (const atMs of [15_000, 25_000]) {
      while ((log.instances.dueMs() ?? atMs + 1) <= atMs) log.instances.tick(atMs);
      expect([...values()]).toEqual([atMs === 15_000 ? 'open' : 'expired']);
    }
  });

  it('refuse the upgrade, which names the instances and the reason', async () => {
    const [charging, refunding] = ['charge', 'refund'].map((src) =>
      order('open', { invoke: { src } }),
    );
    const { log } = begin(charging!, refunding!, 1);
    await expect(upgrade(connectionTo(log) as never, 2)).rejects.toThrow(
      'version 2 cannot take over 1 instance:\n- 1 of order in "open" ("0"): order.open invokes',
    );
  });

  it('refuse the upgrade if they must change under earlier rules', async () => {
    const before = replicate({ order: tenSeconds });
    const attempt = (second: typeof tenSeconds) => {
      const machines = replicate({ order: second }, { version: 2, before });
      const log = new InstancesLog(machines('s1') as unknown as Instances);
      send(log, 1, 'look');
      return upgrade(connectionTo(log) as never, 2);
    };
    await attempt(tenSeconds);
    await expect(attempt(order('open', { after: { 5: 'expired' } }))).rejects.toThrow(
      'earlier release',
    );
  });

  it('of a failed instance are adapted, so that retry delivers the new event', async () => {
    const actions = assign(() => {
      throw new Error('a bug');
    });
    const buggy = order('open', { after: { 10000: { target: 'expired', actions } } });
    const migrate = (old: { value: unknown }) => ({ ...old, value: 'waiting' });
    const { log } = begin(buggy, order('waiting', { after: { 20000: 'expired' } }), 1, { migrate });
    log.instances.tick(15_000);
    await upgrade(connectionTo(log) as never, 2);
    expect(log.instances.failures().first).toMatchObject([{ key: '0', error: 'a bug' }]);
    log.apply({ duty: 'retry', machine: 'order', key: '0' } as never);
    expect(read(log, '0').snapshot).toMatchObject({ status: 'active', value: 'expired' });
  });

  it('fail their instance visibly if an unchecked upgrade cannot adapt them', () => {
    const { log } = begin(tenSeconds, order('waiting', {}), 1);
    log.apply({ duty: 'upgrade', release: 2 } as never);
    expect(log.instances.failures().first[0]!.error).toContain('version 2 cannot take it over');
    expect(log.instances.dueMs()).toBeUndefined();
    const retry = { duty: 'retry', machine: 'order', key: '0' };
    expect(() => log.apply(retry as never)).toThrow('upgrade to a version that can');
  });
});
