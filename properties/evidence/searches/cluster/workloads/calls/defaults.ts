/**
 * The proof of the defaults: no machine, server or call has an option. For eight days, callers send
 * early, late and twice, with ids, and a ledger outside the cluster must see each effect once.
 *
 * A day is a short burst of traffic, after which all clocks jump. The schedule's faults meet the
 * first burst, and an incident from the table below meets each later one. All traffic for one
 * instance falls within a week, which is the retention of its ids and its key.
 *
 * In the same days, payers send credits to receivers that throw, end and ignore them, and orders
 * charge a bank that breaks connections and hangs. The only option is `droppable`, of some credits.
 * Both are checked after the last day, when the finished receivers have been removed.
 *
 * Parts:
 * - `shop.ts`: the machines and the ledger.
 * - `shopCallers.ts`: the calls, reads and watchers of one instance, and the invariants.
 * - `../messages/credits.ts`, `../activities/doubt.ts`: the credits and the charges.
 *
 * A cluster of this search cannot be restored. `embeddedServers/restoreSearch.ts` covers that.
 */
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { shardOf } from '../../../../../../services/replicated/log/sharding/shardsOfRequest.js';
import { parseAddress } from '../../../../../../services/replicated/model/state/instance.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { check, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { hangLaw } from '../../hostCluster.js';
import { joinCode, type until, type Workload, type World } from '../../world.js';
import { DoubtTest, doubtLaw, doubtSituations } from '../activities/doubt.js';
import {
  CreditRun,
  creditLaw,
  creditMachines,
  creditSituations,
  outlivedSituation,
} from '../messages/credits.js';
import { Ledger, shopMachines } from './shop.js';
import { type Call, callerSituations, defaultsLaws, ShopCallers } from './shopCallers.js';

/** Seven of these and the longest run are less than a week. */
const dayMs = 24 * 3_600_000 - 60_000;
const lastDay = 8;
const burstMs = 300;
/** From the simulator's epoch to a time at which fencing tokens follow the log time. */
const yearsMs = 7 * 365 * 24 * 3_600_000;

/** Each function disturbs the group or the shard of an instance, and resolves when it has ended. */
const incidents: Readonly<Record<string, (world: World, shard: number) => Promise<unknown>>> = {
  failover({ cluster, dice }, shard) {
    const { process } = cluster.leaderOf(cluster.ownerOf(shard));
    return cluster.restart(process, dice.pick([5, 600]), dice.pick(['crash', 'crash', 'pause']));
  },
  move({ cluster }, shard) {
    cluster.moveAway(shard);
    return cluster.until(hangLaw, () => cluster.unfinishedMove);
  },
  'lost responses': ({ cluster, dice, sleep }) =>
    sleep(burstMs).then(cluster.loseResponses(() => dice.oneIn(3))),
};

export const defaultsSituations: readonly string[] = [
  ...callerSituations,
  ...creditSituations,
  outlivedSituation,
  ...doubtSituations,
  ...Object.keys(incidents).map((name) => `a day with ${name}`),
];

/** For each day, what happens at a random moment of its burst. */
type Calendar = readonly ((day: number) => unknown)[][];

/** Adds the traffic of one instance, which begins on `firstDay`. */
function planWeek(world: World, calendar: Calendar, callers: ShopCallers, firstDay: number): void {
  const { cluster, dice } = world;
  const sometimes = (min: number, max: number, act: (day: number) => unknown): void =>
    void dice.list(min, max, () => calendar[firstDay + dice.pick(offsets)]!.push(act));
  const offsets = [0, 0, 0, 1, 2, 3, dice.between(4, 6), 7, 7];
  const isOrder = callers.machine === 'order';
  const types: Call['type'][] = isOrder
    ? ['start', 'confirm', 'pay']
    : dice.list(2, 4, () => 'deposit');
  const calls = types.map((type) => callers.add(type));
  // These callers repeat each call until it is accepted or rejected for good.
  calendar[firstDay + dice.pick([0, 0, 1, 3])]!.push(async (day) => {
    for (const call of calls)
      await cluster.until(defaultsLaws.ids, async () => {
        const error = await callers.send(call, day);
        if (error?.reason === 'failed') await retryFailed(world);
        return error && `${call.ref} is never accepted: ${error.message}`;
      });
  });
  // One event has the id of another by mistake, and a second buyer wants the same order.
  const { type, id } = dice.pick(calls.filter((it) => it.type !== 'start'));
  const rivals = isOrder ? [callers.add('start'), callers.add('pay')] : [];
  for (const call of [...calls, ...rivals, callers.add(type, id)])
    sometimes(1, 3, (day) => callers.send(call, day));
  sometimes(2, 4, () => callers.read());
  sometimes(1, 2, () => callers.watch());
}

const isOfShop = (address: string): boolean => /^(?:order|wallet)\//u.test(address);

/** Reports an error of `work` as a violation of `law`. */
function under(law: string, work: Promise<unknown>): Promise<unknown> {
  return work.catch((error: unknown) => {
    throw error instanceof Violated ? error : new Violated(law, String(error));
  });
}

/** Skips the delays between the attempts of an activity, which add up to minutes. */
const skipUntil: typeof until = async ({ cluster }, isTrue, what) => {
  for (let minutes = 0; !(await isTrue()); minutes++) {
    check(minutes < 30, `it never happens that ${what}`);
    await cluster.idle(60_000);
  }
};

/** Does what an operator does after an activity has lost too many processes. */
async function retryFailed({ cluster, connection }: World): Promise<void> {
  for (const { address, failure } of cluster.instances)
    if (failure !== undefined && isOfShop(address))
      await actorAdmin(connection).retry(parseAddress(address));
}

async function playDay(world: World, calendar: Calendar, day: number, shard: number) {
  const { dice, sleep, below, healed, reach } = world;
  const name = dice.pick(Object.keys(incidents));
  const disturb = () => incidents[name]!(world, shard).then(() => reach(`a day with ${name}`));
  await Promise.all([
    day === 0 ? healed : sleep(below(burstMs / 2)).then(disturb),
    // The schedule's faults are spread over a longer time.
    ...calendar[day]!.map((act) => sleep(below(day ? burstMs : 5 * burstMs)).then(() => act(day))),
  ]);
}

async function awaitActivities(world: World): Promise<void> {
  const { cluster } = world;
  await cluster.until(defaultsLaws.effects, async () => {
    // After this read, the latest leaders have all earlier steps.
    await cluster.contextsOf('order');
    const busy = cluster.instances.find(
      (it) => isOfShop(it.address) && (it.activities.length > 0 || it.failure),
    );
    await retryFailed(world);
    return busy ? `the activities of ${busy.address} do not end` : cluster.unfinishedMove;
  });
}

export function defaultsWorkload(): Workload {
  const ledger = new Ledger();
  let respond = (): Promise<void> => Promise.resolve();
  const [credits, bank] = [new CreditRun({ needsStart: true }), new DoubtTest()];
  const machines = joinCode([
    shopMachines(ledger, () => respond()),
    replicate(creditMachines(() => credits.isBroken)),
    bank.machines(),
  ]);

  async function playDays(world: World): Promise<void> {
    const { cluster, dice, sleep } = world;
    respond = () => sleep(dice.pick([0, 10, 80]));
    bank.world = world;
    if (dice.oneIn(3)) await cluster.idle(yearsMs);
    const connection = cluster.connect();
    const actorOf = (machine: string, key: string) => machines.actor(connection, machine, key);
    const calendar: Calendar = Array.from({ length: lastDay + 1 }, () => []);
    const all = (['order', 'order', 'order', 'wallet', 'wallet'] as const).map((machine, n) => {
      const key = `${machine} ${n}.${dice.between(0, 999)}`;
      const callers = new ShopCallers(world, ledger, actorOf, { machine, key });
      planWeek(world, calendar, callers, n % 2);
      return callers;
    });
    calendar[dice.pick([0, 0, 1, 2])]!.push(() => under(creditLaw, credits.trade(world, machines)));
    // An attempt that hangs times out overnight, and each order meets at most four mishaps.
    const purchases = dice.list(3, 6, (n) => `p${n}`);
    for (const key of purchases)
      calendar[dice.pick([0, 0, 1, 2])]!.push(() => under(doubtLaw, bank.buy(key)));
    for (let day = 0; day <= lastDay; day++) {
      const { machine, key } = dice.pick(all);
      await playDay(world, calendar, day, shardOf(machine, key));
      await cluster.until(hangLaw, () => cluster.unfinishedMove);
      if (day < lastDay) await cluster.idle(dayMs);
    }
    await awaitActivities(world);
    for (const callers of all) callers.stopWatching();
    for (const callers of all) callers.verify();
    for (const key of purchases) await under(doubtLaw, bank.settle(key, skipUntil));
    await under(creditLaw, credits.settle());
  }

  return {
    code: () => machines,
    onStart: (process) => credits.observe(process),
    programs: { [defaultsLaws.effects]: playDays },
  };
}
