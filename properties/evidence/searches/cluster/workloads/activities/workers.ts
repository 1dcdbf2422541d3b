/** Programs whose workers are dead, killed, poisoned, full or edited. Each has its own machine. */
import { createMachine } from 'xstate';
import { type MachinesByName, replicate } from '../../../../../../services/replicated/replicate.js';
import {
  type ActivityWorkerOptions,
  startWorker,
} from '../../../../../../services/replicated/server/client/nodeWorker.js';
import {
  type ActivityCall,
  activity,
} from '../../../../../../services/replicated/step/activity.js';
import { check, checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import { spawnWorker, until, type Workload, type World } from '../../world.js';

const interruptionsMax = {
  offered: 1,
  killed: 5,
  poisoned: 3,
  hanging: 1,
  other: 1,
  queued: 5,
  lasting: 5,
} as const;
type Name = keyof typeof interruptionsMax;

const never = (): Promise<never> => new Promise(() => {});

function chartsOf(names: readonly Name[], work: (call: ActivityCall) => Promise<void> = never) {
  const machineOf = (name: Name) => {
    const src = activity(work, {
      interruptionsMax: interruptionsMax[name],
      workerOnly: true,
    });
    const invoke = {
      src,
      input: ({ context }: any) => context.key,
      onDone: 'done',
      onError: 'failed',
    };
    const states = { busy: { invoke }, done: {}, failed: {} };
    return createMachine({ context: ({ input }: any) => input, initial: 'busy', states } as never);
  };
  return Object.fromEntries(names.map((it) => [it, machineOf(it)]));
}

async function spawn(
  { cluster }: World,
  names: readonly Name[],
  options: ActivityWorkerOptions,
  work: (call: ActivityCall) => Promise<void> = never,
) {
  const worker = { isDead: false, calls: [] as ActivityCall[] };
  const connection = cluster.connect(
    () => true,
    () => !worker.isDead,
  );
  const charts = chartsOf(names, (call) => {
    if (worker.isDead) return never();
    worker.calls.push(call);
    return work(call);
  });
  await startWorker(replicate<MachinesByName>(charts), connection, { ...options, log: () => {} })
    .ready;
  return worker;
}

async function startJobs({ connection }: World, name: Name, count: number) {
  const machines = replicate<MachinesByName>(chartsOf([name]));
  const jobs = Array.from({ length: count }, (_, key) =>
    machines.actor(connection, name, `${key}`),
  );
  await Promise.all(jobs.map((job, key) => job.start({ input: { key } })));
  return jobs;
}

async function offerToDeadWorker(world: World): Promise<void> {
  const [count, leaseMs] = [world.dice.between(2, 5), world.dice.pick([1_000, 60_000])];
  const dead = await spawn(world, ['offered'], { leaseMs });
  const { calls } = await spawn(world, ['offered'], {});
  dead.isDead = true;
  await world.sleep(world.below(700));
  await startJobs(world, 'offered', count);
  await until(world, () => calls.length === count, 'the healthy worker runs all attempts');
  check(
    calls.every(({ attempt }) => attempt === 1),
    'an offer has counted:',
    calls,
  );
}

async function outlastLease(world: World): Promise<void> {
  const { calls } = await spawn(world, ['lasting'], { leaseMs: 700 }, () => world.sleep(2_000));
  const [job] = await startJobs(world, 'lasting', 1);
  await until(world, async () => (await job!.read()).value !== 'busy', 'a long job ends');
  checkEqual('the attempts of a healthy worker', calls.length, 1);
}

async function killTwice(world: World): Promise<void> {
  const { length } = await startJobs(world, 'killed', world.dice.between(2, 5));
  for (const kills of [0, 1, 2]) {
    const worker = await spawn(world, ['killed'], { leaseMs: 700 });
    await until(world, () => worker.calls.length === length, `all run after ${kills} kills`);
    worker.isDead = true;
  }
}

async function poison(world: World): Promise<void> {
  const [culprit, deathMs] = [world.below(2), world.dice.pick([0, 400])];
  const jobs = await startJobs(world, 'poisoned', 2);
  for (let deaths = 0; deaths <= interruptionsMax.poisoned; deaths++) {
    const worker = await spawn(world, ['poisoned'], { leaseMs: 700 }, async ({ input }) => {
      await world.sleep(input === culprit ? deathMs : 800);
      worker.isDead ||= input === culprit;
    });
    if (deaths < interruptionsMax.poisoned)
      await until(world, () => worker.isDead, 'a worker dies');
  }
  for (const [n, job] of jobs.entries()) {
    await until(world, async () => (await job.read()).value !== 'busy', 'a job ends');
    checkEqual(`job ${n}`, (await job.read()).value, n === culprit ? 'failed' : 'done');
  }
}

async function fillSlots(world: World): Promise<void> {
  const concurrency = world.dice.between(8, 10);
  const { calls } = await spawn(world, ['hanging', 'other'], { concurrency });
  await startJobs(world, 'hanging', concurrency);
  await world.sleep(200);
  const { length } = calls;
  await startJobs(world, 'other', 1);
  await until(world, () => calls.length > length, 'the other activity runs');
}

/** The jobs share one slot. The one that loses its worker is older than those that wait. */
async function interruptOldest(world: World): Promise<void> {
  const machines = replicate(chartsOf(['queued']));
  const keys = world.dice.list(2, 4, (key) => key);
  const first = await spawn(world, ['queued'], { leaseMs: 700, concurrency: 1 });
  for (const key of keys) {
    await machines.actor(world.connection, 'queued', `${key}`).start({ input: { key } });
    await world.sleep(20);
  }
  await until(world, () => first.calls.length > 0, 'the oldest job starts');
  first.isDead = true;
  // Until the lease has expired, the oldest job does not wait.
  await world.sleep(2_000);
  const { calls } = await spawn(world, ['queued'], { concurrency: 1 }, () => world.sleep(10));
  await until(world, () => calls.length === keys.length, 'all jobs run');
  checkEqual(
    'the order of the jobs',
    calls.map(({ input }) => input),
    keys,
  );
}

const inlineIds = ['a', 'b', 'c'];

/** The chart and its child invoke inline activities. Each input names its function. */
function inlineChart(ids: readonly string[], calls: [name: string, input: unknown][] = []) {
  const invocationsOf = (owner: string) =>
    ids.map((id) => {
      const name = `${owner} ${id}`;
      const work = async ({ input }: ActivityCall) => void calls.push([name, input]);
      return { id, input: name, src: activity(work, { workerOnly: true }) };
    });
  const child = { id: 'child', src: createMachine({ invoke: invocationsOf('child') } as never) };
  return { inline: createMachine({ invoke: [...invocationsOf('root'), child] } as never) };
}

/** The workers have the inline activities in another order, and the first lacks some. */
async function editWorkers(world: World): Promise<void> {
  const calls: [string, unknown][] = [];
  await replicate<MachinesByName>(inlineChart(inlineIds))
    .actor(world.connection, 'inline', 'k')
    .start();
  for (const ids of [world.dice.subset(1, 2, inlineIds), world.dice.subset(3, 3, inlineIds)]) {
    await spawnWorker(world, replicate<MachinesByName>(inlineChart(ids, calls)), {});
    await until(world, () => calls.length >= 2 * ids.length, `a worker runs ${ids.join()}`);
    check(
      calls.every(([name, input]) => name === input),
      'functions and inputs:',
      calls,
    );
  }
}

export function workerWorkload(): Workload {
  const machines = replicate<MachinesByName>({
    ...chartsOf(Object.keys(interruptionsMax) as Name[]),
    ...inlineChart(inlineIds),
  });
  return {
    code: () => machines,
    limits: { tasksPerSliceMax: 1 },
    programs: {
      'Only Begun Attempts Count': offerToDeadWorker,
      'Repeats Have Causes': outlastLease,
      'Healthy Workers Run Side by Side': killTwice,
      'Only a Poisonous Activity Fails': poison,
      'Activities Share Slots': fillSlots,
      'Oldest Activities Start First': interruptOldest,
      'Inputs Reach Their Own Function': editWorkers,
    },
  };
}
