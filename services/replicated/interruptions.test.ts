import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import {
  burn,
  SimulatedInterrupter,
} from '../../properties/testSupport/actorSearch/simulatedInterrupter.js';
import { ManualClock } from '../../properties/testSupport/manualClock.js';
import { createTestCluster } from '../../testing/createTestCluster.js';
import { Interruptions } from './interruptions.js';
import { interrupterOption, replicate } from './replicate.js';

const loop = { actions: assign(() => (burn(Number.POSITIVE_INFINITY), {})) };
const job = createMachine({ on: { loop, work: {} } });

it('leadership goes only to a server without an interruption, once there is one', async () => {
  const options = { traps: false, [interrupterOption]: () => new SimulatedInterrupter() };
  const machines = replicate({ job }, options);
  const cluster = createTestCluster({ servers: 3, seed: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const send = (key: string, type: 'loop' | 'work') =>
    cluster.settled(machines.actor(cluster, 'job', key).execute({ type }));
  await send('healthy', 'work');
  const leaders = [cluster.leader()!];
  const terms = new Set<number>();
  cluster.rpcs$.subscribe(({ message }) => terms.add(message.term));
  for (const key of ['a', 'b', 'c']) {
    await expect(send(key, 'loop')).rejects.toThrow('timed out');
    await cluster.advance(3_000);
    leaders.push(cluster.leader()!);
    await send('healthy', 'work');
  }
  expect([new Set(leaders).size, leaders[3], terms.size]).toEqual([3, leaders[2], 3]);
  cluster.crash(leaders[0]!);
  cluster.restart(leaders[0]!);
  await cluster.advance(5_000);
  expect([cluster.leader(), terms.size]).toEqual([leaders[0], 4]);
});

it.each([
  [0, false],
  [1, false],
  [2, false],
  [3, true],
])(
  'a leader that is elected after an interruption, and deposed after %i steps, hands over: %s',
  (stepCount, handsOver) => {
    const [clock, pollVersions, propose, handOver] = [new ManualClock(), vi.fn(), vi.fn(), vi.fn()];
    const stop = Object.assign(new Interruptions(), { count: 1 }).lead({
      leaderContext: { term: 1, clock, pollVersions, propose },
      activeCharts: () => 'c',
      handOver,
    });
    const steps = [
      () => clock.advance(0),
      () =>
        pollVersions.mock.lastCall?.[0](new Map([['s2', { wantsToLead: true, chartSets: ['c'] }]])),
      () => propose.mock.lastCall?.[1](true),
    ];
    for (const step of steps.toSpliced(stepCount, 0, stop)) step();
    expect([handOver.mock.calls, propose.mock.calls.length, clock.timers]).toEqual([
      handsOver ? [['s2']] : [],
      Number(stepCount > 1),
      0,
    ]);
  },
);
