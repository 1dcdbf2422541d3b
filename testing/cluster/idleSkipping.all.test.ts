/** Tests that long deadlines pass quickly in a test cluster, and that nothing else changes. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createActor, createMachine } from 'xstate';
import { replicate } from '../../services/replicated/replicate.js';
import { now } from '../../services/replicated/sandbox/stepContext.js';
import { createTestCluster } from './createTestCluster.js';

const dayMs = 86_400_000;
const trial = createMachine({
  context: { startMs: 0, endMs: 0, reminders: 0 },
  initial: 'running',
  states: {
    running: {
      entry: assign({ startMs: () => now() }),
      after: { [30 * dayMs]: 'over' },
      initial: 'waiting',
      states: {
        waiting: {
          after: {
            [7 * dayMs]: {
              target: 'waiting',
              reenter: true,
              actions: assign({ reminders: ({ context }) => context.reminders + 1 }),
            },
          },
        },
      },
    },
    over: { entry: assign({ endMs: () => now() }) },
  },
});

async function startTrial() {
  const machines = replicate({ trial });
  const cluster = createTestCluster({ seed: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'trial', '7');
  await cluster.settled(logic.start());
  const counts = { rpcs: 0, elections: 0 };
  cluster.rpcs$.subscribe(({ type }) => {
    counts.rpcs++;
    if (type === 'PreVoteRequest') counts.elections++;
  });
  return { cluster, logic, counts, view: createActor(logic).start() };
}

describe('thirty days in a test cluster', () => {
  it('take few RPCs and no election, and every timer fires on time', async () => {
    const { cluster, view, counts } = await startTrial();
    await cluster.eventually(() => view.getSnapshot().matches('over'), 31 * dayMs);
    const { startMs, endMs, reminders } = view.getSnapshot().context;
    expect([endMs - startMs, reminders]).toEqual([30 * dayMs, 4]);
    expect(cluster.clock.monotonicMs() - 30 * dayMs).toBeLessThan(1_000);
    expect(counts.elections).toBe(0);
    expect(counts.rpcs).toBeLessThan(20_000);
    await cluster.stop();
  });

  it('pass with a leader that a timer of the test crashes', async () => {
    const { cluster, logic } = await startTrial();
    const leader = cluster.leader()!;
    cluster.clock.schedule(10 * dayMs, () => cluster.crash(leader));
    await cluster.advance(30 * dayMs - 1_000);
    expect((await cluster.settled(logic.read())).context.reminders).toBe(4);
    expect([leader, undefined]).not.toContain(cluster.leader());
    await cluster.advance(2_000);
    expect((await cluster.settled(logic.read())).value).toBe('over');
    await cluster.stop();
  });

  it('pass without a quorum, and the deadline fires once a timer heals the partition', async () => {
    const { cluster, logic } = await startTrial();
    cluster.partition(['s1'], ['s2'], ['s3']);
    cluster.clock.schedule(31 * dayMs, () => cluster.heal());
    await cluster.advance(31 * dayMs + 60_000);
    expect(cluster.leader()).toBeDefined();
    expect((await cluster.settled(logic.read())).value).toBe('over');
    await cluster.stop();
  });

  it('end a wait for a time soon after that time', async () => {
    const { cluster } = await startTrial();
    await cluster.eventually(() => cluster.clock.monotonicMs() > dayMs, 30 * dayMs);
    expect(cluster.clock.monotonicMs()).toBeLessThan(1.02 * dayMs);
    await cluster.stop();
  });
});

describe('a timer each minute', () => {
  const minuteMs = 60_000;
  const ticker = createMachine({
    context: { ticks: 0 },
    initial: 'waiting',
    states: {
      waiting: {
        after: {
          [minuteMs]: {
            target: 'waiting',
            reenter: true,
            actions: assign({ ticks: ({ context }) => context.ticks + 1 }),
          },
        },
      },
    },
  });

  async function startTicker(seed = 1) {
    const cluster = createTestCluster({ seed, stateMachine: replicate({ ticker }) });
    onTestFinished(() => cluster.stop());
    const logic = cluster.actor('ticker', 'a');
    await cluster.settled(logic.start());
    return { cluster, ticks: async () => (await cluster.settled(logic.read())).context.ticks };
  }

  it('costs the RPCs of its entries, and not those of the heartbeats after them', async () => {
    const { cluster, ticks } = await startTicker();
    const types: string[] = [];
    cluster.rpcs$.subscribe(({ type }) => types.push(type));
    await cluster.advance(60.5 * minuteMs);
    expect(types).not.toContain('PreVoteRequest');
    // Two seconds of heartbeats are 320 emissions.
    expect(types.length / 60).toBeLessThan(60);
    expect(await ticks()).toBe(60);
  });

  type Cluster = Awaited<ReturnType<typeof startTicker>>['cluster'];
  const faults: Readonly<Record<string, (cluster: Cluster, leader: string) => void>> = {
    crash: (cluster, leader) => cluster.crash(leader),
    pause: (cluster, leader) => cluster.pause(leader),
    partition: (cluster, leader) =>
      cluster.partition(['s1', 's2', 's3'].filter((id) => id !== leader)),
  };

  it.each(Object.entries(faults))('skips no election after a %s', async (_, inject) => {
    // The fault comes before a tick, during it, or when all servers are current again.
    for (const offsetMs of [-100, -5, 0, 5, 100, 30_000]) {
      const { cluster, ticks } = await startTicker(Math.abs(offsetMs));
      const leader = cluster.leader()!;
      let successor: string | undefined;
      cluster.clock.schedule(2 * minuteMs + offsetMs, () => inject(cluster, leader));
      cluster.clock.schedule(2 * minuteMs + offsetMs + 1_900, () => (successor = cluster.leader()));
      await cluster.advance(5.5 * minuteMs);
      expect([leader, undefined]).not.toContain(successor);
      expect(await ticks()).toBe(5);
    }
  });
});
