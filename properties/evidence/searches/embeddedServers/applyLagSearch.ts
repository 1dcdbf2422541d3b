/**
 * The workload of the search `sessions` whose followers apply more slowly than their leader. Each
 * server has a processor of its own, in virtual time. A seed determines a run.
 */
import { fromReducer } from '../../../../actors/applying/fromReducer.js';
import {
  bootstrapServer,
  createServer,
  internalsOf,
  type Server,
} from '../../../../actors/server.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import type { Clock } from '../../../../actors/time/clock.js';
import type { ForwardAnswer, ForwardRequest } from '../../../../actors/transport/transport.js';
import { proposal } from '../../../../machines/state/entry.js';
import { serverRandom } from '../../../../sim/random.js';
import { nextEventLoopTick } from '../../../../testing/cluster/nodeTick.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { clusterName, inMemory } from '../../../../testSupport/virtualNode/networks.js';

const [leaderMs, tickMs] = [20, 10];
const outageMsMax = 2_000;
const servers = { a: 'a', b: 'b', c: 'c' };
/** A command is sent for each `intervalMs`, in groups of `size`. */
const loads = {
  burst: { intervalMs: 25, size: 200, durationMs: 5_000 },
  light: { intervalMs: 100, size: 2, durationMs: 20_000 },
  heavy: { intervalMs: 10, size: 2, durationMs: 20_000 },
} as const;

interface Options {
  readonly load: keyof typeof loads;
  /** Each follower's time for a command, in ms. The first is the faster one. */
  readonly followersMs: readonly [number, number | 'down'];
}

function drawApplyLag(seed: number): Options {
  const dice = new Dice(seed);
  const load = dice.pick(['burst', 'light', 'heavy', 'heavy'] as const);
  const ms = dice.between(leaderMs, load === 'heavy' ? 2 * leaderMs : 150);
  return { load, followersMs: [ms, dice.pick<number | 'down'>([ms, 150, 'down'])] };
}

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playApplyLag(
  seed: number,
  options = drawApplyLag(seed),
): Promise<string | undefined> {
  const { doneCount, lagMs, outageMs } = await runLoad(seed, options);
  const { intervalMs, durationMs } = loads[options.load];
  if (outageMs >= outageMsMax) return `Replaying Leaders Hand Over: none served for ${outageMs} ms`;
  const isHeavy = options.load === 'heavy';
  if (isHeavy && lagMs >= 1_500) return `A Majority Keeps Up: it lags by ${lagMs} ms`;
  const countMin = isHeavy ? (0.9 * durationMs) / options.followersMs[0] : durationMs / intervalMs;
  if (doneCount >= countMin) return undefined;
  return `Calls Wait Their Turn: ${doneCount} commands succeeded instead of ${countMin}`;
}

async function runLoad(seed: number, { load, followersMs }: Options) {
  const { intervalMs, size, durationMs } = loads[load];
  const time = new ManualClock();
  const network = inMemory(time, undefined);
  const costsMs = new Map<Server<any, any, any, any>, number>();
  const starts = Object.keys(servers).map(async (id, position) => {
    let busyUntilMs = 0;
    const busyMs = () => Math.max(0, busyUntilMs - time.monotonicMs());
    const clock: Clock = {
      monotonicMs: () => time.monotonicMs() + busyMs(),
      wallMs: () => time.wallMs(),
      schedule: (ms, run) => time.schedule(ms, run),
      defer: (run) => {
        if (busyMs() > 0) time.schedule(busyMs(), run);
        else time.defer(run);
      },
    };
    const apply = (state: number) => {
      busyUntilMs = clock.monotonicMs() + costsMs.get(server)!;
      return { state, result: 0 };
    };
    const store = memoryStore({ defer: (run) => time.defer(run) });
    const member = {
      id,
      cluster: clusterName,
      servers,
      store,
      random: serverRandom(seed, position),
    };
    await bootstrapServer(member);
    const [transport, stateMachine] = [network.transport(id), fromReducer({ initial: 0, apply })];
    const server: Server<any, any, any, any> = createServer({
      ...member,
      clock,
      transport,
      stateMachine,
    });
    costsMs.set(server, leaderMs);
    await server.start();
  });
  for (; time.monotonicMs() < 2_000; await nextEventLoopTick()) {
    time.advance(tickMs);
    time.turn();
  }
  await Promise.all(starts);
  const leader = [...costsMs.keys()].find((server) => server.status().role === 'leader')!;
  const followers = [...costsMs.keys()].filter((server) => server !== leader);
  for (const [position, ms] of followersMs.entries())
    if (ms === 'down') void followers[position]!.stop();
    else costsMs.set(followers[position]!, ms);
  await nextEventLoopTick();
  const request = proposal('command', Uint8Array.of(49)) as ForwardRequest;
  let doneCount = 0;
  const count = ({ type }: { readonly type: string }) =>
    void (doneCount += Number(type === 'done'));
  for (let ms = 0; ms < durationMs; ms += tickMs) {
    // Commands come in groups, because a busy server of this model does not delay the first one.
    if (ms % (size * intervalMs) === 0)
      for (let n = 0; n < size; n++) internalsOf(leader).port.request(request, count);
    time.advance(tickMs);
    time.turn();
  }
  const logTimesMs = followers.map((follower) => follower.status().logTimeMs);
  const lagMs = leader.status().logTimeMs - Math.max(...logTimesMs);
  const figures = { doneCount, lagMs, outageMs: 0 };
  // The slowest follower takes over, although it may be far behind, and gets a request.
  const successor = followers[followersMs[1] === 'down' ? 0 : 1]!;
  leader.transferLeadership(successor.status().id).catch(() => {});
  const probe = { isSent: false, isDone: false };
  while (!probe.isDone && figures.outageMs < outageMsMax) {
    if (!probe.isSent && successor.status().role === 'leader') {
      probe.isSent = true;
      const onResponse = ({ type }: ForwardAnswer) => void (probe.isDone = type === 'done');
      internalsOf(successor).port.request({ ...request, kind: 'openSession' }, onResponse);
    }
    figures.outageMs += tickMs;
    time.advance(tickMs);
    time.turn();
  }
  return figures;
}
