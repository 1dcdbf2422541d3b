import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../testSupport/actorProbes/simulatedInterrupter.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { slow } from '../../../testSupport/sampling.js';
import { pack } from '../model/packing/pack.js';
import { interrupterOption, replicate } from '../replicate.js';
import { enterSandbox, saveSandbox } from '../sandbox/sandbox.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';
import { Interruptions, prepareRecovery } from './interruptions.js';

const loop = { actions: assign(() => (burn(Number.POSITIVE_INFINITY), {})) };
const job = createMachine({ on: { loop, work: {} } });

it(
  'leadership goes only to a server without an interruption, once there is one',
  slow,
  async () => {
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
  },
);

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

it('a leader hands over after an interruption in another group, even before its first step', () => {
  const [shared, report] = [new SimulatedInterrupter(), vi.fn()];
  const create = (id: string) => (id === 's1' ? shared : new SimulatedInterrupter());
  const options = { traps: false, [interrupterOption]: create };
  const group = new InstantGroup(replicate({ job }, options), 2);
  Interruptions.of(shared).counting(shared, report).onInterrupted!();
  group.clock.advance(10);
  expect([group.leaderId, report.mock.calls.length]).toEqual(['s2', 1]);
});

it('a hand-over that fails is tried with the next server, until the leadership ends', () => {
  const [clock, handOver] = [new ManualClock(), vi.fn()];
  const servers = new Map(['s2', 's3'].map((id) => [id, { wantsToLead: true, chartSets: ['c'] }]));
  const stop = Object.assign(new Interruptions(), { count: 1 }).lead({
    leaderContext: {
      term: 1,
      clock,
      pollVersions: (done) => done(servers as never),
      propose: (_, done) => done!(true),
    },
    activeCharts: () => 'c',
    handOver,
  });
  clock.advance(1_000);
  stop();
  expect([handOver.mock.calls.flat(), clock.timers]).toEqual([['s2', 's3'], 0]);
});

it('a recovery undoes what an interrupted step has left in the sandbox and in the encoder', () => {
  const [recover, leave] = [prepareRecovery(new SimulatedInterrupter()), saveSandbox()];
  try {
    enterSandbox({ at: 5, seed: 0 }, '');
    recover();
    expect(Date.now()).not.toBe(5);
  } finally {
    leave();
  }
  const extension = { pack: () => (recover(), 'known'), unpack: () => undefined };
  expect(() => pack([new WeakSet(), new WeakSet()], 'list', extension)).toThrow('list[1]');
});
