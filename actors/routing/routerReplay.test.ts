/** Tests the requests of a server that is elected before it has replayed its log. */
import { expect, it } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import { serverRandom } from '../../sim/random.js';
import { nextEventLoopTick } from '../../testing/cluster/nodeTick.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { clusterName, inMemory } from '../../testSupport/virtualNode/networks.js';
import { fromReducer } from '../applying/fromReducer.js';
import { bootstrapServer, createServer, internalsOf } from '../server.js';
import { memoryStore } from '../store/memoryStore.js';
import type { Clock } from '../time/clock.js';
import type { ForwardRequest } from '../transport/transport.js';

const command = proposal('command', Uint8Array.of(49)) as ForwardRequest;
const logLength = 1_500;

it('a restarted leader holds its requests until it hands over', async () => {
  const time = new ManualClock();
  const network = inMemory(time, undefined);
  const runUntil = async (holds: () => boolean) => {
    for (; !holds(); await nextEventLoopTick()) {
      time.advance(10);
      time.turn();
    }
  };
  const settle = async (work: Promise<unknown>) => {
    let isSettled = false;
    await Promise.all([work.finally(() => (isSettled = true)), runUntil(() => isSettled)]);
  };
  const memberOf = (id: string, position: number) => {
    const store = memoryStore({ defer: (run) => time.defer(run) });
    const random = serverRandom(1, position);
    return { id, cluster: clusterName, servers: { a: 'a', b: 'b' }, store, random };
  };
  const create = (member: ReturnType<typeof memberOf>, costMs = 0) => {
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
      busyUntilMs = clock.monotonicMs() + costMs;
      return { state, result: 0 };
    };
    const stateMachine = fromReducer({ initial: 0, apply });
    return createServer({
      ...member,
      clock,
      stateMachine,
      transport: network.transport(member.id),
    });
  };
  const members = [memberOf('a', 0), memberOf('b', 1)] as const;
  await settle(Promise.all(members.map((member) => bootstrapServer(member))));
  const [a, b] = [create(members[0]), create(members[1])];
  await settle(Promise.all([a.start(), b.start()]));
  for (let n = 0; n < logLength; n++) internalsOf(a).port.request(command, () => {});
  await runUntil(() => b.status().lastApplied > logLength);

  const resumeTimers = internalsOf(b).actor.suspendTimers();
  await settle(a.stop());
  const restarted = create(members[0], 20);
  await settle(restarted.start());
  const outcomes: string[] = [];
  internalsOf(restarted).port.request(command, ({ type }) => outcomes.push(type));
  await runUntil(() => restarted.status().role === 'leader');
  resumeTimers();
  await runUntil(() => outcomes.length > 0);
  expect([outcomes, b.status().role]).toEqual([['done'], 'leader']);
  await settle(Promise.all([restarted.stop(), b.stop()]));
});
