import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import type { Instances } from './instances.js';
import { InstancesLog } from './instancesLog.fixture.js';
import { replicate } from './replicate.js';
import { upgrade } from './upgrade.js';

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
  const log = new InstancesLog(machines('s1') as unknown as Instances).adoptNewestRules();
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
    message: expect.stringContaining('the states of 1000 instances: 1000 of order in "packing"'),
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
  const log = new InstancesLog(stricter('s1') as unknown as Instances).adoptNewestRules();
  send(log, 1, 'look');
  const upgrading = upgrade(connectionTo(log, () => send(log, 1, 'pack')) as never, 2);
  await expect(upgrading).rejects.toThrow('the states of 1 instance: 1 of order in "packing"');
});

it('is rejected while the leader lacks the new version', async () => {
  const log = new InstancesLog(before('s1') as unknown as Instances).adoptNewestRules();
  send(log, 1, 'look');
  await expect(upgrade(connectionTo(log) as never, 2)).rejects.toThrow(
    'the leader has version 1 of the machines: deploy version 2 to all servers first',
  );
});
