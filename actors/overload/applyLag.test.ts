import { expect, it } from 'vitest';
import { proposal } from '../../machines/entry.js';
import { ManualClock } from '../../properties/testSupport/manualClock.js';
import { clusterName, inMemory } from '../../properties/testSupport/serverSearch/networks.js';
import { serverRandom } from '../../sim/random.js';
import { nextEventLoopTick } from '../../testing/nodeTick.js';
import { fromReducer } from '../applying/fromReducer.js';
import { bootstrapServer, createServer, internalsOf, type Server } from '../server.js';
import { memoryStore } from '../store/memoryStore.js';
import type { Clock } from '../time/clock.js';
import type { ForwardRequest } from '../transport/transport.js';

const [leaderMs, loadMs, tickMs] = [20, 10_000, 10];
const servers = { a: 'a', b: 'b', c: 'c' };

/** Loads servers that have a processor each. A follower takes its time per command, or is down. */
async function load(followersMs: readonly (number | 'down')[], intervalMs: number) {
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
      defer: (run) => void (busyMs() > 0 ? time.schedule(busyMs(), run) : time.defer(run)),
    };
    const apply = (state: number) => {
      busyUntilMs = clock.monotonicMs() + costsMs.get(server)!;
      return { state, result: 0 };
    };
    const store = memoryStore({ defer: (run) => time.defer(run) });
    const member = { id, cluster: clusterName, servers, store, random: serverRandom(1, position) };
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
  for (; time.monotonicMs() < 1_000; await nextEventLoopTick()) {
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
  for (let ms = 0; ms < loadMs; ms += tickMs) {
    // Commands come in pairs, because a busy server of this model delays only the second one.
    if (ms % (2 * intervalMs) === 0)
      for (let n = 0; n < 2; n++) internalsOf(leader).port.request(request, count);
    time.advance(tickMs);
    time.turn();
  }
  return { doneCount, lagMs: leader.status().logTimeMs - followers[0]!.status().logTimeMs };
}

it.each([40, 'down'] as const)('a leader keeps the pace of a slow quorum (%s)', async (other) => {
  const { doneCount, lagMs } = await load([40, other], tickMs);
  expect(lagMs).toBeLessThan(1_500);
  expect(doneCount).toBeGreaterThan((0.9 * loadMs) / 40);
});

it('one slow follower does not slow down the others', async () => {
  const { doneCount } = await load([100, leaderMs], tickMs);
  expect(doneCount).toBeGreaterThan((0.9 * loadMs) / leaderMs);
});

it('a light load passes, however far the followers are behind', async () => {
  const { doneCount, lagMs } = await load([150, 150], 100);
  expect(lagMs).toBeGreaterThan(2_000);
  expect(doneCount).toBeGreaterThanOrEqual(loadMs / 100 - 2);
});
