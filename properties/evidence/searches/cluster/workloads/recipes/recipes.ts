/** Programs that compete for a lock, a map's entry, the items of a queue and the runs of a job. */

import { acquire, tryAcquire } from '../../../../../../services/replicated/recipes/acquire.js';
import { counterOf } from '../../../../../../services/replicated/recipes/counter.js';
import { lead } from '../../../../../../services/replicated/recipes/leaderElection.js';
import { mapOf } from '../../../../../../services/replicated/recipes/map.js';
import { queueOf } from '../../../../../../services/replicated/recipes/queueClient.js';
import { every, runCron } from '../../../../../../services/replicated/recipes/runCron.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { recipes } from '../../../../../../services/replicated/testSupport/allRecipes.fixture.js';
import { check, isRejected } from '../../../../../../testSupport/runs/programChecks.js';
import { faultPhaseMs, isIncreasing, until, type Workload, type World } from '../../world.js';

const machines = replicate(recipes);

/** The leases are so short that a fault of the cluster ends some of them. */
const leaseOptionsOf = ({ cluster, below }: World) => ({
  clock: cluster.clock,
  random: { integer: below },
  leaseMs: 600,
});

/** Calls `step` three times for each of two concurrent clients. */
async function compete({ below, sleep }: World, step: () => Promise<unknown>): Promise<void> {
  const runClient = async () => {
    for (let round = 0; round < 3; round++) await sleep(below(600)).then(step);
  };
  await Promise.all([runClient(), runClient()]);
}

/** Two grants of a lock are never valid at once, and their tokens rise. */
async function holdLock(world: World): Promise<void> {
  const { connection, below, sleep } = world;
  const [logic, options] = [machines.actor(connection, 'lock', 'k'), leaseOptionsOf(world)];
  const tokens: number[] = [];
  const holders = new Set<AbortSignal>();
  const hold = async ({ token, signal }: { token: number; signal: AbortSignal }) => {
    if (signal.aborted) return;
    check(
      [...holders].every(({ aborted }) => aborted),
      'two clients hold a lock:',
      tokens,
      token,
    );
    tokens.push(token);
    holders.add(signal);
    await sleep(below(300));
    holders.delete(signal);
  };
  await compete(world, async () => {
    if (below(3) === 0) return lead(logic, hold, options);
    const grant = (await tryAcquire(logic, options)) ?? (await acquire(logic, options));
    await hold(grant);
    return grant.release();
  });
  check(tokens.length > 0 && isIncreasing(tokens), 'the tokens of a lock are', tokens);
}

/** No update of a map or a counter is lost or repeated. */
async function increment(world: World): Promise<void> {
  const map = mapOf<number>(machines.actor(world.connection, 'map', 'k'));
  const counter = counterOf(machines.actor(world.connection, 'counter', 'k'));
  await compete(world, () => Promise.all([map.update('n', (n = 0) => n + 1), counter.add()]));
  const totals = [await map.get('n'), await counter.value()];
  check(totals.join() === '6,6', 'six increments give', totals);
}

/** Every item of a queue is acknowledged exactly once, also if a consumer gives it back. */
async function consume(world: World): Promise<void> {
  const { connection, below, sleep } = world;
  const queue = queueOf<string>(machines.actor(connection, 'queue', 'k'));
  const acknowledged: number[] = [];
  const takeOne = async () => {
    for (;;) {
      const item = await queue.take(leaseOptionsOf(world));
      await sleep(below(300));
      if (below(4) === 0) await item.release();
      else if (!(await isRejected(item.acknowledge()))) return acknowledged.push(item.number);
    }
  };
  await Promise.all([compete(world, () => queue.push('item')), compete(world, takeOne)]);
  const { ready, taken } = await queue.size();
  const isComplete = acknowledged.toSorted((a, b) => a - b).join() === '1,2,3,4,5,6';
  check(isComplete && ready + taken === 0, 'a queue has', { acknowledged, ready, taken });
}

/** With `atMostOnce`, two runners run each tick at most once, and go on after the faults. */
async function runJobs(world: World): Promise<void> {
  const { connection, sleep } = world;
  const controller = new AbortController();
  const job = { schedule: every(400), delivery: 'atMostOnce' } as const;
  const options = { ...leaseOptionsOf(world), ...job, signal: controller.signal };
  const ticksMs: number[] = [];
  const runners = [0, 1].map(() =>
    runCron(machines.actor(connection, 'cron', 'k'), ({ tickMs }) => ticksMs.push(tickMs), options),
  );
  await sleep(faultPhaseMs);
  const runCount = ticksMs.length;
  await until(world, () => ticksMs.length > runCount, 'a job runs after the faults');
  controller.abort();
  await Promise.all(runners);
  check(isIncreasing(ticksMs), 'a job ran for the times', ticksMs);
}

export const recipeWorkload = (): Workload => ({
  code: () => machines,
  programs: {
    'One Holder at a Time': holdLock,
    'No Update Is Lost': increment,
    'Items Are Acknowledged Once': consume,
    'Jobs Run Once': runJobs,
  },
});
