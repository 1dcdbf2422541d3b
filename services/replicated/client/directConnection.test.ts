import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { RaftError } from '../../../actors/raftError.js';
import { bootstrapServer, createServer } from '../../../actors/server.js';
import { memoryStore } from '../../../actors/store/memoryStore.js';
import { SimulatedInterrupter } from '../../../properties/testSupport/actorSearch/simulatedInterrupter.js';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { clusterName, inMemory } from '../../../properties/testSupport/serverSearch/networks.js';
import { nextEventLoopTick } from '../../../testing/nodeTick.js';
import { interrupterOption, replicate } from '../replicate.js';

const stepMs = 100;

/** Makes concurrent calls with slow steps. Returns their outcomes, and how many took effect. */
async function burst(
  clock: ManualClock,
  length: number,
  timeoutMs: number | undefined,
  firstMs: number,
) {
  const actions = assign(({ event }) => {
    clock.stall(event.ms ?? stepMs);
    return { isSet: true };
  });
  const interrupter = () =>
    Object.assign(new SimulatedInterrupter(), { nowMs: () => clock.monotonicMs() });
  const m = createMachine({ on: { set: { actions } } });
  const machines = replicate({ m }, { [interrupterOption]: interrupter } as never);
  const store = memoryStore({ defer: (run) => clock.defer(run) });
  const member = { id: 's1', cluster: clusterName, servers: { s1: 's1' }, store };
  await bootstrapServer(member);
  const transport = inMemory(clock, undefined).transport('s1');
  const server = createServer({ ...member, clock, transport, stateMachine: machines });
  // Actor logic takes its deadlines from the clock of its connection.
  await Object.assign(server, { clock }).start();
  // The leader learns the cost of a step.
  await machines.actor(server, 'm', 'first').execute({ type: 'set', ms: firstMs });
  const calls = Array.from({ length }, (_, n) =>
    machines
      .actor(server, 'm', `${n}`)
      .execute({ type: 'set' }, { timeoutMs })
      .then(
        () => 'done',
        (error: RaftError) => error.outcome,
      ),
  );
  const outcomes = await Promise.all(calls);
  const { total } = await machines.count(server, { timeoutMs: 30_000 });
  await server.stop();
  return { outcomes, appliedCount: total - 1 };
}

it.each([
  [65, undefined, stepMs],
  [65, 1_000, stepMs],
  [65, 5_000, stepMs],
  [200, 3_000, stepMs],
  [400, 3_000, 0],
])(
  '%i slow calls with the timeout %s after a step of %i ms have known outcomes',
  async (length, timeoutMs, firstMs) => {
    const clock = new ManualClock();
    const run = { isOver: false };
    const result = burst(clock, length, timeoutMs, firstMs).finally(() => (run.isOver = true));
    while (!run.isOver) {
      await nextEventLoopTick();
      if (clock.deferred === 0) clock.stall(5);
      clock.wake();
      clock.turn();
    }
    const { outcomes, appliedCount } = await result;
    expect(outcomes).not.toContain('unknown');
    expect(outcomes.filter((outcome) => outcome === 'done')).toHaveLength(appliedCount);
    expect(appliedCount).toBeGreaterThanOrEqual(timeoutMs ? (0.7 * timeoutMs) / stepMs : length);
  },
);
