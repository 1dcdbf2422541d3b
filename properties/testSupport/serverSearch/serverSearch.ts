/**
 * The workload of the search `sessions` that uses `createServer` and `createClient` as a program
 * does. Requests and administration fall into one tick, and half of them come from listeners. Every
 * outcome is compared with the final ledger. A seed determines a run.
 */
import { exactClock } from '../../../sim/time/exactClock.js';
import { VirtualClock } from '../../../sim/time/virtualClock.js';
import { nextEventLoopTick } from '../../../testing/nodeTick.js';
import { beginVirtualGlobals } from '../../protocols/virtualGlobals.js';
import { EmbeddedCluster } from './embeddedCluster.js';
import { drawActions, Operator } from './operatorProgram.js';
import { Requests } from './requestPrograms.js';

/** Every program must have ended by this time, in virtual ms. */
const endMs = 60_000;
const eventsPerMsMax = 100_000;

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playServers(seed: number): Promise<string | undefined> {
  const clock = new VirtualClock(eventsPerMsMax);
  const cluster = new EmbeddedCluster(seed, exactClock(clock));
  const { queueMicrotask } = globalThis as unknown as { queueMicrotask: unknown };
  const restoreGlobals = beginVirtualGlobals({
    ...cluster.clock,
    random: () => cluster.dice.between(0, 999) / 1_000,
    setTimer: (ms, run) => cluster.clock.schedule(ms, run),
  });
  // Promise jobs run between the events, so microtasks keep their real order.
  Object.assign(globalThis, { queueMicrotask });
  const restoreSockets = cluster.sockets.install();
  try {
    await runToEnd(cluster, clock, seed);
  } finally {
    restoreSockets();
    restoreGlobals();
  }
  return cluster.violation;
}

async function runToEnd(
  cluster: EmbeddedCluster,
  clock: VirtualClock,
  seed: number,
): Promise<void> {
  let stoppedMs = Number.POSITIVE_INFINITY;
  runPrograms(cluster, seed).then(
    () => (stoppedMs = clock.nowMs),
    (error: unknown) => cluster.check(false, 'Whole Runs', 'a program threw:', error),
  );
  do await nextEventLoopTick();
  while (cluster.violation === undefined && clock.hasEventBy(endMs) && clock.step());
  const states = cluster.running.map((server) => {
    const { id, role, term, lastApplied } = server.status();
    return `${id} is ${role} of term ${term} at ${lastApplied}`;
  });
  cluster.check(stoppedMs <= endMs, 'Progress', `a program hangs, and ${states.join(', ')}`);
  const lateMs = clock.nowMs - stoppedMs;
  cluster.check(lateMs === 0, 'Clean Stop', `a timer fired ${lateMs} ms after the stop`);
  cluster.check(cluster.openHookCount === 0, 'Clean Stop', 'a hook or a stream has not ended');
  cluster.check(cluster.sockets.openCount === 0, 'Clean Stop', 'a socket is still open');
}

async function runPrograms(cluster: EmbeddedCluster, seed: number): Promise<void> {
  await cluster.startFounders();
  const [operator, requests] = [new Operator(cluster), new Requests(cluster)];
  const calls: Promise<void>[] = [];
  const sendRequests = () =>
    cluster.dice.list(1, 8, () => {
      const server = operator.pickMember();
      return calls.push(cluster.callSoon(server, () => requests.send(server)));
    });
  sendRequests();
  // A client learns of new servers only while it is connected.
  await requests.client.query(0);
  for (const action of drawActions(seed)) await operator.perform(action, sendRequests);
  await Promise.all(calls);
  // The timers of aborted calls end meanwhile.
  await cluster.sleep(400);
  await requests.sendBurst();
  await requests.client.stop();
  await operator.settle();
  const local = { consistency: 'local' } as const;
  const ledgers = await Promise.all(cluster.running.map((server) => server.query(0, local)));
  cluster.check(new Set(ledgers.map(String)).size === 1, 'Equal State', 'they have', ledgers);
  requests.checkAgainst(ledgers[0]!);
  await Promise.all([...cluster.servers.values()].map((server) => server.stop()));
}
