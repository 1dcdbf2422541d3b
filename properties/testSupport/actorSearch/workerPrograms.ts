/** Programs whose workers are dead, killed, poisoned or full. Each has a machine of its own. */
import { createMachine } from 'xstate';
import { type ActivityCall, activity } from '../../../services/replicated/activities/activity.js';
import type { ActorConnection } from '../../../services/replicated/changes/followChanges.js';
import {
  interrupterOption,
  type MachinesByName,
  replicate,
} from '../../../services/replicated/replicate.js';
import {
  type ActivityWorkerOptions,
  startWorker,
} from '../../../services/replicated/server/client/nodeWorker.js';
import type { Dice } from '../runs/dice.js';
import { type ClientScenario, check, checkEqual, until, type World } from './clientWorld.js';
import { SimulatedInterrupter } from './simulatedInterrupter.js';

const interruptionsMax = { offered: 1, killed: 5, poisoned: 3, hanging: 1, other: 1 } as const;
type Name = keyof typeof interruptionsMax;

const never = (): Promise<never> => new Promise(() => {});

function machinesOf(names: readonly Name[], work: (call: ActivityCall) => Promise<void> = never) {
  const machineOf = (name: Name) => {
    const src = activity(work, { interruptionsMax: interruptionsMax[name], workerOnly: true });
    const invoke = {
      src,
      input: ({ context }: any) => context.key,
      onDone: 'done',
      onError: 'failed',
    };
    const states = { busy: { invoke }, done: {}, failed: {} };
    return createMachine({ context: ({ input }: any) => input, initial: 'busy', states } as never);
  };
  return replicate<MachinesByName>(Object.fromEntries(names.map((it) => [it, machineOf(it)])), {
    [interrupterOption]: () => new SimulatedInterrupter(),
    stepTimeoutMs: Infinity,
  } as object);
}

async function spawn(
  { connection }: World,
  names: readonly Name[],
  options: ActivityWorkerOptions,
  work: (call: ActivityCall) => Promise<void> = never,
) {
  const worker = { isDead: false, calls: [] as ActivityCall[] };
  const execute: ActorConnection['execute'] = (command) =>
    worker.isDead ? never() : connection.execute(command);
  const machines = machinesOf(names, (call) => {
    if (worker.isDead) return never();
    worker.calls.push(call);
    return work(call);
  });
  await startWorker(machines, { ...connection, execute }, { ...options, log: () => {} }).ready;
  return worker;
}

async function startJobs({ connection }: World, name: Name, count: number) {
  const machines = machinesOf([name]);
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

export function workerScenario(dice: Dice): ClientScenario {
  const machines = machinesOf(Object.keys(interruptionsMax) as Name[]);
  return {
    // Only a server that does not count as simulated obeys `workerOnly`.
    stateMachine: (id) => machines(id),
    servers: dice.between(1, 2),
    programs: {
      'Only Begun Attempts Count': offerToDeadWorker,
      'Healthy Workers Run Side by Side': killTwice,
      'Only a Poisonous Activity Fails': poison,
      'Activities Share Slots': fillSlots,
    },
  };
}
