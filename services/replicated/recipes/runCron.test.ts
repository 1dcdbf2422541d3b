import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { slow } from '../../../testSupport/sampling.js';
import { SimulatedClients } from '../testSupport/simulatedClients.fixture.js';
import { type CronEvent, cron } from './cron.js';
import { type CronCall, every, runCron, runnerOf } from './runCron.js';

it(
  'a runner that waits for a distant tick takes over the tick that another one owes',
  slow,
  async () => {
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
    const owed = runCron(
      failing.logic<typeof cron>('cron'),
      ({ tickMs }) => Promise.reject(tickMs),
      {
        ...options,
        clock: failing.clock,
        schedule: every(500),
      },
    ).catch((tickMs: unknown) => tickMs);
    await cluster.runUntil(3_000);
    controller.abort();
    await takingOver;
    expect(ticks).toEqual([await owed]);
  },
);

it('a runner that loses its claim does not repeat it, and claims later ticks', slow, async () => {
  const cluster = new SimulatedClients({ cron });
  const [ticks, claims] = [[] as number[], [] as string[]];
  const stops = [new AbortController(), new AbortController()];
  const winners: number[] = [];
  const runners = stops.map((stop, runner) => {
    const program = cluster.program();
    const logic = program.logic<typeof cron>('cron');
    const execute = (event: CronEvent, options: object): Promise<unknown> => {
      if (event.type === 'claim') claims.push(event.claim);
      return logic.execute(event, options);
    };
    const work = ({ tickMs }: CronCall): void => {
      ticks.push(tickMs);
      winners.push(runner);
      stop.abort();
    };
    const options = { clock: program.clock, signal: stop.signal, schedule: every(2_000) };
    return runCron({ ...logic, execute } as never, work, options);
  });
  await cluster.runUntil(7_000);
  expect(winners.toSorted((a, b) => a - b)).toEqual([0, 1]);
  expect(ticks[1]! - ticks[0]!).toBe(2_000);
  // Both runners claim the first tick, and the loser claims the second.
  expect([claims.length, new Set(claims).size]).toEqual([3, 3]);
  await Promise.all(runners);
});

it('an idle job has no runner', () => {
  expect(runnerOf({ context: {} } as never)).toBeUndefined();
});

it.each([
  ['is stopped during its claim', 'look claim decline'],
  ['is ahead of the cluster’s clock', 'look claim claim claim'],
  ['has work that throws', 'look claim work done'],
  ['has long work', 'look claim work renew renew'],
  ['has lost its run', 'look claim work renew lost'],
])('a runner that %s goes through: %s', async (fate, expected) => {
  const [clock, controller, steps] = [new ManualClock(), new AbortController(), [] as string[]];
  const execute = async ({ type, claim }: { type: string; claim?: string }) => {
    if (steps.push(type) > 9 || (type === 'claim' && fate.startsWith('is stopped')))
      controller.abort();
    const token = type === 'renew' && fate.startsWith('has lost') ? 2 : 1;
    const run =
      claim === undefined || fate.startsWith('is ahead') ? undefined : { claim, token, tickMs: 0 };
    return { snapshot: { context: { lastMs: -1, lastToken: 0, run } } };
  };
  const work = ({ signal }: { signal: AbortSignal }) => {
    steps.push('work');
    if (fate.endsWith('throws')) throw new Error('failed');
    return new Promise(() => signal.addEventListener('abort', () => steps.push('lost')));
  };
  void runCron({ execute } as never, work, {
    clock,
    signal: controller.signal,
    leaseMs: 300,
    schedule: every(1),
  }).catch(() => {});
  for (const ms of [0, 100, 100]) await setImmediate(clock.advance(ms));
  expect(steps.join(' ')).toBe(expected);
});

it.each([
  [0, 0],
  [1.5, 0],
  [1, 0.5],
])('every(%d, %d) is refused', (periodMs, offsetMs) => {
  expect(() => every(periodMs, offsetMs)).toThrow(RangeError);
});

it.each([
  ['atLeastOnce', 'leaves the tick to be repeated', false],
  [undefined, 'ends the tick', true],
] as const)(
  'with delivery %s, work that returns after a lost lease %s',
  async (delivery, _, ends) => {
    const [clock, controller, types] = [new ManualClock(), new AbortController(), [] as string[]];
    const execute = async ({ type, claim }: { type: string; claim?: string }) => {
      types.push(type);
      const run = type === 'claim' ? { claim, token: 1, tickMs: 0, mayRepeat: true } : undefined;
      return { snapshot: { context: { lastMs: -1, lastToken: 0, run } } };
    };
    const work = ({ signal }: CronCall) =>
      new Promise<void>((resolve) => {
        signal.addEventListener('abort', () => resolve(controller.abort()));
      });
    const options = { clock, signal: controller.signal, delivery, leaseMs: 600 };
    const running = runCron({ execute } as never, work, {
      ...options,
      schedule: { next: () => 0 },
    });
    while (!controller.signal.aborted) {
      await setImmediate();
      clock.advance(100);
    }
    await running;
    expect(types).toContain('renew');
    expect(types.includes('done')).toBe(ends);
  },
);
