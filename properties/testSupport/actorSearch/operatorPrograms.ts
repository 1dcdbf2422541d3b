/** Programs of an operator, who pauses, resumes, retries, forgets and upgrades instances. */
import { type AnyStateMachine, assign, createMachine } from 'xstate';
import type { RepairResult } from '../../../services/operations/admin/actorAdmin.js';
import { activity } from '../../../services/replicated/activities/activity.js';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import { sendToInstance } from '../../../services/replicated/messages/sendToInstance.js';
import { replicate } from '../../../services/replicated/replicate.js';

import {
  type ClientScenario,
  check,
  faultPhaseMs,
  fromFirstVersion,
  patient,
  until,
  type World,
} from './clientWorld.js';

const hourMs = 3_600_000;

/** Fails once, and then waits for an hour unless the operator retries it. */
const charge = activity(
  async ({ attempt }) => {
    if (attempt > 1) return attempt;
    throw Object.assign(new Error('declined'), { code: 'DECLINED' });
  },
  { retry: { attempts: 5, delayMs: hourMs, factor: 1 }, interruptionsMax: 1_000 },
);

/** The second version renames the initial state. Both keep values that JSON cannot express. */
function createOrder(initial: string): AnyStateMachine {
  const packer = createMachine({ initial: 'idle', states: { idle: { after: { [hourMs]: {} } } } });
  const note = assign(({ context, event }) => ({
    notes: [...context.notes, event.number],
    stamps: new Map(context.stamps).set(BigInt(event.number), [new Date(), Math.random()]),
  }));
  const tell = sendToInstance('order', 'held', ({ event }: any) => ({ ...event, type: 'note' }));
  return createMachine(
    {
      context: { notes: [], stamps: new Map(), tags: new Set([new Uint8Array(2)]) },
      invoke: { id: 'packer', src: 'packer' },
      initial,
      on: { note: { actions: note }, tell: { actions: tell } },
      states: {
        [initial]: { on: { pay: 'paying' }, after: { [hourMs]: 'paid' } },
        paying: { invoke: { id: 'charge', src: 'charge', onDone: 'paid' } },
        paid: {},
      },
    } as never,
    { actors: { charge, packer } } as never,
  );
}

const first = replicate({ order: createOrder('open') }, { compareEveryMs: 200 });
const second = replicate(
  { order: createOrder('ready') },
  {
    compareEveryMs: 200,
    version: 2,
    before: first,
    autoUpgrade: false,
    migrate: (old) => (old.value === 'open' ? { ...old, value: 'ready' } : old),
  },
);

const nameOf = (key: string) => ({ machine: 'order', key });
const notesOf = (context: unknown) => (context as { readonly notes: readonly number[] }).notes;

async function expectOutcome(expected: string, call: Promise<RepairResult>): Promise<void> {
  const { instances } = await call;
  const outcomes = instances.map(({ outcome }) => outcome).join();
  check(outcomes === expected, `a repair is not ${expected}:`, instances);
}

/** A paused instance applies no message. After `resume` it applies each once, in order. */
async function pauseAndResume(world: World): Promise<void> {
  const { cluster, below, sleep } = world;
  const [admin, held] = [actorAdmin(cluster), nameOf('held')];
  const numbers = Array.from({ length: 2 + below(5) }, (_, n) => n + 1);
  await sleep(below(1_000));
  await expectOutcome('done', admin.send({ ...held, event: { type: 'note', number: 0 } }));
  await expectOutcome('planned', admin.pause({ ...held, dryRun: true }));
  await expectOutcome('done', admin.pause(held));
  for (const number of numbers) {
    const event = { type: 'tell', number };
    await expectOutcome('done', admin.send({ ...nameOf('teller'), event }));
    await sleep(below(200));
  }
  const paused = (await admin.describe(held))!;
  const isHolding = paused.messages.length >= numbers.length;
  check(isHolding && notesOf(paused.context).join() === '0', 'a paused instance is', paused);
  const { instances } = await admin.list({ condition: 'paused' });
  check(instances.map(({ key }) => key).join() === 'held', 'the paused ones are', instances);
  await expectOutcome('done', admin.resume({ where: { machine: 'order', condition: 'paused' } }));
  const hasAll = async () =>
    notesOf((await admin.describe(held))!.context).join() === [0, ...numbers].join();
  await until(world, hasAll, 'a resumed instance has each message once and in order');
  const causes = (await admin.history(held))!.entries.map(({ cause }) => cause);
  // A resume takes several entries if the inbox exceeds the budget of one.
  const repairs = causes.filter((cause) => cause === 'pause' || cause === 'resume');
  check(/^pause(,resume)+$/u.test(repairs.join()), 'the causes in a history are', causes);
}

/** `retry` ends the backoff of an activity, and `forget` removes its instance. */
async function retryAndForget(world: World): Promise<void> {
  const { cluster, below, sleep } = world;
  const [admin, payer] = [actorAdmin(cluster), nameOf('payer')];
  await sleep(below(faultPhaseMs));
  await expectOutcome('done', admin.send({ ...payer, event: { type: 'pay' } }));
  const isPaid = async () => {
    const { value, activities } = (await admin.describe(payer))!;
    if (activities[0]?.phase === 'backoff') {
      check(activities[0].lastError?.code === 'DECLINED', 'an activity is', activities);
      await expectOutcome('done', admin.retry(payer));
    }
    return value === 'paid';
  };
  await until(world, isPaid, 'a retried activity succeeds');
  await expectOutcome('done', admin.forget(payer));
  check((await admin.describe(payer)) === null, 'a forgotten instance exists');
}

/** Once `upgrade` has resolved, every instance has the new version, with its state and timer. */
async function upgradeAll({ cluster, below, sleep }: World): Promise<void> {
  const admin = actorAdmin(cluster);
  const keys = Array.from({ length: 1 + below(4) }, (_, n) => `idle${n}`);
  for (const key of keys) await first.actor(cluster, 'order', key).start(patient);
  const describeAll = () => Promise.all(keys.map((key) => admin.describe(nameOf(key))));
  const before = await describeAll();
  await sleep(below(faultPhaseMs));
  await second.upgrade(cluster, patient);
  for (const [n, instance] of (await describeAll()).entries()) {
    const [old, now] = [before[n]!, instance!].map(({ machineVersion, value, timers }) =>
      [
        machineVersion,
        value as string,
        ...timers.map(({ dueAtMs }) => dueAtMs).sort((a, b) => a - b),
      ].join(),
    );
    check(now === old!.replace('1,open', '2,ready') && now !== old, 'upgraded', old, now);
  }
  const { byState } = (await admin.machines()).machines[0]!;
  check(!byState['open'] && byState['ready']! >= keys.length, 'the states are', byState);
  const { release, lines } = await admin.dump();
  check(release === 2 && lines.length >= keys.length, 'a dump has', release, lines.length);
}

export const operatorScenario = (): ClientScenario => ({
  stateMachine: fromFirstVersion(second),
  programs: {
    'Paused Instances Keep Their Messages': pauseAndResume,
    'Retry Ends a Backoff': retryAndForget,
    'An Upgrade Reaches Every Instance': upgradeAll,
  },
});
