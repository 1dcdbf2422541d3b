import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { replicate } from './replicate.js';
import { InstancesLog } from './testSupport/instancesLog.fixture.js';

const job = createMachine({
  initial: 'open',
  states: { open: { on: { end: 'ended' } }, ended: { type: 'final' } },
});

it('each machine has its own finalKeptMs, also if it was renamed', () => {
  const options = { finalKeptMs: { brief: 5 }, storedAs: { brief: 'm' } };
  const log = new InstancesLog(replicate({ brief: job, usual: job }, options)());
  for (const machine of ['m', 'usual']) log.apply({ machine, key: 'k', event: { type: 'end' } });
  expect(log.instances.dueMs()).toBe(5);
  log.instances.tick(5);
  expect([log.state(), log.instances.dueMs()]).toEqual([undefined, 3_600_000]);
});

it.each([
  [{ finalKeptMs: { jobs: 5 } }, 'finalKeptMs: there is no machine jobs'],
  [{ finalKeptMs: { job: -1 } }, 'finalKeptMs.job: -1 is not an integer'],
  [{ idKeptMs: 86_400 }, 'idKeptMs: 86400 is not an integer from 600000'],
])('%j is refused', (options, message) => {
  expect(() => replicate({ job }, options as never)).toThrow(message);
});
