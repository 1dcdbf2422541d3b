/**
 * Leaders stop gracefully while they run attempts, which end only when the program lets them. New
 * activities must start meanwhile. An attempt runs again only if the drain runs out or its process
 * is killed, and only the kill counts as an interruption.
 *
 * Planned transfers may precede the stop, so the server may be a follower by then, or lead again.
 */

import { assign, createMachine } from 'xstate';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import { check, checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

interface Job {
  readonly key: string;
  /** The concurrency key. */
  readonly tenant: string;
}

interface Attempt extends Job {
  readonly signal: AbortSignal;
  readonly end: () => void;
}

export const restartEndings = ['outcome', 'cancellation', 'deadline', 'kill'] as const;

export function restartWorkload(): Workload {
  const attempts: Attempt[] = [];
  const attemptsOf = (key: string): Attempt[] => attempts.filter((it) => it.key === key);
  const work = activity<void, Job>(
    async ({ input, signal, sendBack }) => {
      await new Promise<void>((end) => attempts.push({ ...input, signal, end }));
      await sendBack({ type: 'progress' });
    },
    { concurrency: { key: ({ tenant }) => tenant, limit: 1 }, interruptionsMax: 1 },
  );
  const working = {
    invoke: { src: 'work', input: ({ context }: any) => context, onDone: 'done', onError: 'lost' },
    on: { cancel: 'cancelled', progress: { actions: assign({ hasProgress: true }) } },
  };
  const states = { working, done: {}, lost: {}, cancelled: {} };
  const errand = createMachine(
    { context: ({ input }: any) => input, initial: 'working', states } as never,
    { actors: { work } } as never,
  );

  async function restartLeader(world: World, round: number, edition: number): Promise<void> {
    const { cluster, connection, dice, sleep } = world;
    const [held, queued, fresh] = [`held ${round}`, `queued ${round}`, `fresh ${round}`];
    const racing = dice.list(0, 4, (n) => `racing ${round} ${n}`);
    const code = world.codeOf(0);
    const jobOf = (key: string) => code.actor(connection, 'errand', key);
    const start = (key: string, tenant = key) => jobOf(key).start({ input: { key, tenant } });
    const begins = (key: string, count = 1) =>
      until(world, () => attemptsOf(key).length >= count, `attempt ${count} of ${key} begins`);
    const reaches = (key: string, state: string) =>
      until(world, async () => (await jobOf(key).read()).value === state, `${key} is ${state}`);
    const complete = async (key: string, count = 1): Promise<void> => {
      await begins(key, count);
      attemptsOf(key).at(-1)!.end();
      await reaches(key, 'done');
      checkEqual(`the number of attempts of ${key}`, attemptsOf(key).length, count);
      check((await jobOf(key).read()).context.hasProgress, `the progress of ${key} is lost`);
    };

    await start(held);
    await start(queued, held);
    await begins(held);
    const [{ process }, { signal }] = [cluster.leaderOf(), attemptsOf(held)[0]!];
    for (const key of dice.list(0, 2, (n) => `transferred ${round} ${n}`)) {
      const target = dice.pick(cluster.processes.filter((it) => it !== cluster.leaderOf().process));
      // A transfer to a server that is down aborts.
      const outage = target !== process && dice.oneIn(4) ? cluster.restart(target, 800) : undefined;
      const transfer = sleep(dice.between(0, 15)).then(() => cluster.planTransfer(target));
      await Promise.all([start(key), transfer, outage]);
      await complete(key);
      check(!signal.aborted, 'a planned transfer has aborted an attempt');
      await until(world, () => cluster.whyUnready(target) === undefined, 'the target is ready');
    }
    const starts = racing.map((key) => sleep(dice.between(0, 15)).then(() => start(key)));
    await sleep(15);
    const drained = cluster.drain(process);
    await Promise.all([...starts, start(fresh)]);
    await Promise.all([fresh, ...racing].map((key) => complete(key)));
    // The longer wait exceeds the lease of the stopping server.
    await sleep(dice.pick([0, 2_200]));
    check(!signal.aborted, 'new work has waited for the drain, or the attempt was aborted early');
    checkEqual('the attempts beyond the concurrency limit', attemptsOf(queued).length, 0);

    const ending = dice.pick(restartEndings);
    world.reach(`a drain ends by ${ending}`);
    if (ending === 'outcome') await complete(held);
    if (ending === 'cancellation') await jobOf(held).execute({ type: 'cancel' });
    if (ending !== 'kill') await drained;
    await sleep(1);
    const codes = { cancellation: 'ACTIVITY_CANCELLED', deadline: 'ACTIVITY_REASSIGNED' };
    checkEqual('the reason of the abort', signal.reason?.code, codes[ending as keyof typeof codes]);
    await world.install(edition, [process]);
    if (ending === 'deadline') await complete(held, 2);
    if (ending === 'kill') await reaches(held, 'lost');
    await complete(queued);
    await until(world, () => cluster.whyUnready(process) === undefined, 'the server is ready');
  }

  return {
    code: (edition) =>
      replicate({ errand, errandEdition: createMachine({ on: { [`e${edition}`]: {} } }) }),
    programs: {
      async 'Restarts Hold Up No Work'(world) {
        // With edition 1, the restarts are a rolling deploy.
        const edition = world.dice.between(0, 1);
        for (let round = 0; round < 3; round++) await restartLeader(world, round, edition);
      },
    },
  };
}
