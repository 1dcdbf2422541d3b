/** Measures what a test pays for a virtual day in which a timer fires each minute. */
import { assign, createMachine } from 'xstate';
import { replicate } from '../../services/replicated/replicate.js';
import { createTestCluster } from '../../testing/cluster/createTestCluster.js';
import type { Print } from '../table.js';

const minuteMs = 60_000;
const minutesPerDay = 1_440;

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

export async function measureVirtualDay(print: Print): Promise<void> {
  const cluster = createTestCluster({ seed: 1, stateMachine: replicate({ ticker }) });
  const logic = cluster.actor('ticker', 'a');
  await cluster.settled(logic.start());
  const before = process.cpuUsage();
  await cluster.advance((minutesPerDay + 0.5) * minuteMs);
  const { user, system } = process.cpuUsage(before);
  const { ticks } = (await cluster.settled(logic.read())).context;
  await cluster.stop();
  if (ticks !== minutesPerDay) throw new Error(`the timer fired ${ticks} times in a day`);
  const seconds = ((user + system) / 1e6).toFixed(1);
  print(`A virtual day with a timer each minute takes ${seconds} s of processor time`);
  print('');
}
