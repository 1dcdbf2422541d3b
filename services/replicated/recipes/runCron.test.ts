import { expect, it } from 'vitest';
import { SimulatedClients } from '../testSupport/simulatedClients.fixture.js';
import { cron } from './cron.js';
import { every, runCron, runnerOf } from './runCron.js';

it('a runner that waits for a distant tick takes over the tick that another one owes', async () => {
  const cluster = new SimulatedClients({ cron });
  const [waiting, failing] = [cluster.program(), cluster.program()];
  const [ticks, controller] = [[] as number[], new AbortController()];
  const options = { delivery: 'atLeastOnce' as const, leaseMs: 600, signal: controller.signal };
  const takingOver = runCron(
    waiting.logic<typeof cron>('cron'),
    ({ tickMs }) => void ticks.push(tickMs),
    { ...options, clock: waiting.clock, schedule: { next: (ms) => ms + 1e6 } },
  );
  await cluster.runUntil(1_000);
  const owed = runCron(failing.logic<typeof cron>('cron'), ({ tickMs }) => Promise.reject(tickMs), {
    ...options,
    clock: failing.clock,
    schedule: every(500),
  }).catch((tickMs: unknown) => tickMs);
  await cluster.runUntil(3_000);
  controller.abort();
  await takingOver;
  expect(ticks).toEqual([await owed]);
});

it('an idle job has no runner', () => {
  expect(runnerOf({ context: {} } as never)).toBeUndefined();
});
