/** Two machines share an activity with a rate limit. The oracle sees only the times of calls. */
import { createMachine } from 'xstate';
import { type MachinesByName, replicate } from '../../../../../../services/replicated/replicate.js';
import {
  type ActivityCall,
  activity,
} from '../../../../../../services/replicated/step/activity.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { checkEqual, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { spawnWorker, until, type Workload, type World } from '../../world.js';

export const rateLaw = 'No Window Has More Starts Than Promised';

/**
 * Without any fault, a round of the abstract log can take 29 ms. A start waits for the round in
 * progress and for its own, and for two more if its entry needs a seal. That exceeds the rate's
 * margin of at least 35 ms by this much.
 */
const slowRoundsMs = 4 * 29 - 35;

const tenantOf = (job: number): string => (job % 5 === 0 ? 'small' : 'big');

export function rateWorkload(dice: Dice): Workload {
  const rate = { limit: dice.pick([1, 4, 12]), periodMs: dice.pick([700, 1_500]), key: tenantOf };
  const concurrency = dice.pick([256, 2, { key: (job: number) => `${job % 3}`, limit: 1 }]);
  const startsByTenant = new Map<string, number[]>();
  let world: World;
  let firstMs = 0;

  const recordStart = (tenant: string): void => {
    const { cluster, faults } = world;
    const [nowMs, { length: groupCount }] = [cluster.clock.monotonicMs(), cluster.groups];
    const starts = [...(startsByTenant.get(tenant) ?? []), nowMs];
    startsByTenant.set(tenant, starts);
    // A group that gains shards does not know what their former group has started.
    const limit = faults.explain(0) ? rate.limit * groupCount : Math.max(rate.limit, groupCount);
    const fromMs = starts.at(-1 - limit) ?? -Infinity;
    // A fault can delay a call until long after its entry, but nothing can make a call early.
    const windowMs = rate.periodMs - (cluster.hasAbstractLog ? slowRoundsMs : 0);
    const isCrowded = nowMs - fromMs < windowMs && !faults.explain(fromMs - rate.periodMs);
    const isEarly = nowMs < firstMs + Math.floor((starts.length - 1) / limit) * rate.periodMs;
    if (isCrowded || isEarly)
      world.fail(new Violated(rateLaw, `${JSON.stringify(rate)}: ${tenant} at ${starts.join()}`));
  };
  const work = async ({ input, attempt }: ActivityCall<number>): Promise<void> => {
    recordStart(tenantOf(input));
    await world.sleep(dice.pick([1, 1, 20, 300]));
    if (attempt === 1 && dice.oneIn(8))
      throw Object.assign(new Error('busy'), { retryAfterMs: dice.pick([undefined, 200]) });
  };
  const code = (edition: number) => {
    const retry = { attempts: 2, delayMs: 50, jitter: 0.5 };
    const send = activity(work, { rate, concurrency, retry, interruptionsMax: Infinity });
    const input = ({ context }: any): number => context.job;
    const busy = { invoke: { src: 'send', input, onDone: 'done', onError: 'failed' } };
    const states = { busy, done: {}, failed: {} };
    const config = { context: (args: any) => args.input, initial: 'busy', states };
    const machine = () => createMachine(config as never, { actors: { send } } as never);
    return replicate<MachinesByName>(
      { letter: machine(), parcel: machine() },
      { version: edition + 1 },
    );
  };
  const run = async (given: World): Promise<void> => {
    world = given;
    const [client, slots] = [code(0), dice.pick([0, 0, 1, 64])];
    const addWorker = async (edition: number) =>
      slots > 0
        ? spawnWorker(world, code(edition), { concurrency: slots, leaseMs: 700 })
        : undefined;
    void world.deploying.then(() => addWorker(1));
    const worker = await addWorker(0);
    const jobs = Array.from({ length: 3 * rate.limit + 1 }, (_, job) =>
      client.actor(world.connection, dice.pick(['letter', 'parcel']), `${job}`),
    );
    firstMs = world.cluster.clock.monotonicMs();
    await Promise.all(jobs.map((it, job) => it.start({ input: { job } })));
    if (dice.oneIn(2)) {
      await world.sleep(dice.between(0, 1_000));
      worker?.cut();
      await world.sleep(dice.pick([0, 2_000]));
      await addWorker(0);
    }
    await world.healed;
    for (const [n, job] of jobs.entries()) {
      await until(world, async () => (await job.read()).value !== 'busy', `job ${n} ends`);
      checkEqual(`job ${n}`, (await job.read()).value, 'done');
    }
  };
  const limits = { tasksPerSliceMax: 3 };
  return { code, limits, programs: { 'Jobs That Wait for a Rate Succeed': run } };
}
