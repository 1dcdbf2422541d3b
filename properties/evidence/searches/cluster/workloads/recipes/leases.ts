/** The clients of recipes on a healthy cluster, where the times of their leases are predictable. */
import type { ActorConnection } from '../../../../../../services/replicated/client/followChanges.js';
import { acquire, tryAcquire } from '../../../../../../services/replicated/recipes/acquire.js';
import { lead, leaderOf } from '../../../../../../services/replicated/recipes/leaderElection.js';
import { mapOf } from '../../../../../../services/replicated/recipes/map.js';
import { queueOf } from '../../../../../../services/replicated/recipes/queueClient.js';
import {
  type CronCall,
  every,
  runCron,
} from '../../../../../../services/replicated/recipes/runCron.js';
import { shardsOf } from '../../../../../../services/replicated/recipes/shardControllerClient.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { recipes } from '../../../../../../services/replicated/testSupport/allRecipes.fixture.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual, isRejected } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

const machines = replicate(recipes);
/** The time within which a release reaches the next client, in ms. */
const handOverMs = 100;

export function drawLeasePlan(dice: Dice) {
  return {
    leaseMs: dice.pick([600, 750]),
    marginMs: dice.pick([undefined, 60, 250]),
    missed: dice.pick([undefined, 'skip']),
    graceMs: dice.pick([80, 120]),
    delivery: dice.pick([undefined, undefined, 'atLeastOnce', 'atMostOnce']),
    offsetMs: dice.pick([0, 37]),
    /** How the first holder stops. If it is cut off, its requests wait until it is reconnected. */
    ending: dice.pick(['release', 'cut', 'abort']),
  };
}

type Plan = ReturnType<typeof drawLeasePlan>;

const cronOptionsOf = ({ missed, graceMs, delivery }: Plan) => ({ missed, graceMs, delivery });

/** Returns the options and the connection of a client that can be cut off or aborted. */
function createClient({ cluster, client, connection, below, sleep }: World, plan: Plan) {
  const controller = new AbortController();
  let reconnected = Promise.resolve();
  const execute: ActorConnection['execute'] = (command, options) =>
    reconnected.then(() => client.execute(command, options));
  return {
    connection: { ...connection, execute },
    options: {
      leaseMs: plan.leaseMs,
      marginMs: plan.marginMs,
      clock: cluster.clock,
      random: { integer: below },
      signal: controller.signal,
    },
    cut: () => (reconnected = sleep(plan.leaseMs + handOverMs)),
    abort: () => controller.abort(),
  };
}

async function waitForLock(world: World, plan: Plan): Promise<void> {
  const { sleep, connection, cluster } = world;
  const [first, quitter, others] = [
    createClient(world, plan),
    createClient(world, plan),
    createClient(world, plan),
  ];
  const logic = machines.actor(connection, 'lock', 'k');
  const grant = await acquire(machines.actor(first.connection, 'lock', 'k'), {
    ...first.options,
    holder: 'ann',
  });
  let lostMs = Number.NaN;
  grant.signal.addEventListener('abort', () => (lostMs = cluster.clock.monotonicMs()));
  checkEqual('a try', await tryAcquire(logic, others.options), undefined);
  const hasQuit = isRejected(acquire(logic, quitter.options));
  const turns = [1, 2].map(async (n) => {
    await sleep(30 * n);
    return lead(
      logic,
      ({ token }) => ({ token, gapMs: cluster.clock.monotonicMs() - lostMs }),
      others.options,
    );
  });
  await sleep(plan.leaseMs + world.below(200));
  check(grant.remainingMs() > 0, 'a lease is lost without a fault');
  checkEqual('the holder', leaderOf(await logic.read()), { name: 'ann', token: 1 });
  quitter.abort();
  check(await hasQuit, 'an aborted client has got the lock');
  await (plan.ending === 'cut' ? first.cut() : grant.release());
  const [second, third] = await Promise.all(turns);
  checkEqual(
    'the tokens and the old lease',
    [second!.token, third!.token, grant.remainingMs()],
    [2, 3, 0],
  );
  const lateMs = second!.gapMs - (plan.ending === 'cut' ? (plan.marginMs ?? plan.leaseMs / 5) : 0);
  check(lateMs > -2 && lateMs < handOverMs, 'the next holder is late by', lateMs);
}

/** A leader whose lease is lost works again. One that throws or is aborted resigns. */
async function leadAgain(world: World, plan: Plan): Promise<void> {
  const { connection, options, cut, abort } = createClient(world, plan);
  const logic = machines.actor(connection, 'pool', 'k');
  const work = async ({ token, signal }: Omit<CronCall, 'tickMs'>) => {
    if (token > 1) return 'again';
    if (plan.ending === 'release') throw new RangeError('failed');
    await (plan.ending === 'cut' ? cut() : abort());
    if (plan.ending === 'abort' || world.dice.oneIn(2)) signal.throwIfAborted();
    return 'too late';
  };
  const outcome = await lead(logic, work, options).catch(({ name }) => name);
  checkEqual(
    'the outcome',
    outcome,
    { release: 'RangeError', cut: 'again', abort: 'AbortError' }[plan.ending],
  );
  checkEqual('the leader', leaderOf(await logic.read()), undefined);
}

async function redeliver(world: World, plan: Plan): Promise<void> {
  const [first, second] = [createClient(world, plan), createClient(world, plan)];
  const queue = queueOf(machines.actor(world.connection, 'queue', 'k'));
  const taking = queueOf(machines.actor(first.connection, 'queue', 'k')).take(first.options);
  await world.sleep(30);
  checkEqual('the numbers', [await queue.push('a'), await queue.push('b')], [1, 2]);
  await world.sleep(plan.leaseMs + handOverMs);
  checkEqual('the size', await queue.size(), { ready: 1, taken: 1 });
  const item = await taking;
  check(!item.signal.aborted, 'a lease is lost without a fault');
  await (plan.ending === 'cut' ? first.cut() : item.release());
  const again = await queue.take(second.options);
  checkEqual(
    'the next item',
    [again.value, again.attempts, again.token, item.signal.aborted],
    ['a', 1, 2, true],
  );
  check(await isRejected(item.acknowledge()), 'a former consumer has acknowledged an item');
  await again.acknowledge();
  checkEqual('the size', await queue.size(), { ready: 1, taken: 0 });
}

/** The first run outlasts its lease and three ticks, or it throws. */
async function missTicks(world: World, plan: Plan): Promise<void> {
  const { connection, options, abort } = createClient(world, plan);
  const [periodMs, throws] = [300, plan.ending === 'abort'];
  const ticksMs: number[] = [];
  const work = async ({ tickMs, signal }: CronCall) => {
    check(world.cluster.clock.wallMs() >= tickMs, 'a job runs early');
    if (ticksMs.push(tickMs) > 1) return;
    if (throws) throw new Error('failed');
    await world.sleep(3.5 * periodMs);
    check(!signal.aborted && ticksMs.length === 1, 'a run loses its lease');
  };
  const schedule = every(periodMs, plan.offsetMs);
  const runners = [0, 1].map(() =>
    runCron(machines.actor(connection, 'cron', 'k'), work, {
      ...options,
      ...cronOptionsOf(plan),
      schedule,
    }).then(
      () => '',
      ({ message }) => message,
    ),
  );
  await until(world, () => ticksMs.length >= (throws ? 2 : 3), 'a job runs again');
  abort();
  checkEqual('the errors', (await Promise.all(runners)).join(''), throws ? 'failed' : '');
  const ticks = ticksMs.map((ms) => (ms - ticksMs[0]!) / periodMs);
  checkEqual('the offset', ticksMs[0]! % periodMs, plan.offsetMs);
  if (throws)
    checkEqual('the tick after an error', ticks[1], plan.delivery === 'atLeastOnce' ? 0 : 1);
  else checkEqual('the ticks', ticks.slice(1, 3), plan.missed ? [4, 5] : [1, 4]);
}

/** A runner is cut off during its first tick, whose work never ends in time. */
async function dieInTick(world: World, plan: Plan): Promise<void> {
  const [first, second] = [createClient(world, plan), createClient(world, plan)];
  const ticksMs: number[] = [];
  const run = ({ connection, options }: typeof first, work: () => unknown) =>
    runCron(
      machines.actor(connection, 'cron', 'dying'),
      ({ tickMs }) => ticksMs.push(tickMs) && work(),
      { ...options, ...cronOptionsOf(plan), schedule: every(300) },
    );
  const dying = run(first, () => {
    first.abort();
    return first.cut();
  });
  await until(world, () => ticksMs.length > 0, 'a job runs');
  const surviving = run(second, second.abort);
  await Promise.all([dying, surviving]);
  const isOwed = plan.delivery === undefined ? !plan.missed : plan.delivery === 'atLeastOnce';
  checkEqual('whether the tick is repeated', ticksMs[1] === ticksMs[0], isOwed);
}

async function compareAndSet({ connection }: World): Promise<void> {
  const map = mapOf<number>(machines.actor(connection, 'map', 'k'));
  await map.set('a', 1);
  const { version } = (await map.entry('a'))!;
  checkEqual(
    'setIf',
    [await map.setIf('a', 2, version), await map.setIf('a', 3, version)],
    [true, false],
  );
  await map.update('a', () => undefined);
  checkEqual('the entries', await map.entries(), new Map());
  const controller = shardsOf(machines.actor(connection, 'shards', 'k'));
  const plans = [
    await controller.join({ east: ['e:1'], west: ['w:1'] }),
    await controller.leave('east'),
  ];
  checkEqual(
    'the plans',
    [await controller.query(plans[0]!.number), await controller.query()],
    plans,
  );
}

export function leaseWorkload(dice: Dice): Workload {
  const plan = drawLeasePlan(dice);
  return {
    code: () => machines,
    programs: {
      'A Holder Stops Before the Next Starts': (world) => waitForLock(world, plan),
      'A Deposed Leader Runs Again': (world) => leadAgain(world, plan),
      'Lost Items Return First': (world) => redeliver(world, plan),
      'Missed Ticks Follow Their Options': (world) => missTicks(world, plan),
      'Ticks Outlive Their Runners': (world) => dieInTick(world, plan),
      'No Update Is Lost': compareAndSet,
    },
  };
}
