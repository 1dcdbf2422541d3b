/** A cluster on a manual clock for membership tests, with initial members and joining servers. */
import {
  bootstrapServer,
  createServer,
  internalsOf,
  joinServer,
  type Server,
} from '../../actors/server.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import type { ForwardAnswer, ForwardRequest } from '../../actors/transport/transport.js';
import { runningSum } from '../../properties/search/play.js';
import { ManualClock } from '../manualClock.js';

/** A counter whose watches never fire. */
const counter: typeof runningSum = (id) => ({ ...runningSum(id), watch: () => () => {} });

export type CounterServer = Server<number, number, void, number>;

/**
 * Starts all servers and waits for a leader. Each server's address is its id, but it was
 * bootstrapped with another one, such as `old a`.
 */
export async function changingCluster(
  initialMembers: readonly string[],
  joiningServers: readonly string[],
) {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer });
  const addresses = (ids: readonly string[], prefix = '') =>
    Object.fromEntries(ids.map((id) => [id, `${prefix}${id}`]));
  const servers = new Map<string, CounterServer>();

  /** Advances the clock until the promise settles, for at most 20 s. */
  async function wait<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    for (let turn = 0; !isSettled && turn < 2_000; turn++) {
      clock.advance(10);
      await Promise.resolve();
    }
    return isSettled ? promise : Promise.reject(new Error('not settled within 20 s'));
  }

  for (const id of [...initialMembers, ...joiningServers]) {
    const store = memoryStore({ defer });
    const identity = { id, cluster: 'proof', store };
    if (joiningServers.includes(id)) await wait(joinServer(identity));
    else await wait(bootstrapServer({ ...identity, servers: addresses(initialMembers, 'old ') }));
    const knownServers = addresses(joiningServers.includes(id) ? [id] : initialMembers);
    const transport = network.transport(id);
    const server = createServer({
      ...identity,
      servers: knownServers,
      stateMachine: counter,
      transport,
      clock,
    });
    servers.set(id, server);
    await wait(server.start());
  }

  function leader(): CounterServer {
    for (let tries = 0; tries < 100; tries++) {
      const current = [...servers.values()].find((server) => server.status().role === 'leader');
      if (current !== undefined) return current;
      clock.advance(50);
    }
    throw new Error('no leader after 5 s');
  }

  /** Sends a raw client request to a server, and returns the response. */
  function asks(
    id: string,
    kind: ForwardRequest['kind'],
    payload?: unknown,
  ): Promise<ForwardAnswer> {
    const bytes = new TextEncoder().encode(
      typeof payload === 'string' ? payload : JSON.stringify(payload),
    );
    const request = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
    const { port } = internalsOf(servers.get(id)!);
    return wait(new Promise((resolve) => port.request(request, resolve)));
  }

  await wait(leader().execute(1));
  return { clock, network, servers, wait, leader, asks };
}
