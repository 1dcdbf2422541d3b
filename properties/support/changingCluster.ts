/** A cluster on a manual clock for membership tests, with initial members and joining servers. */
import { fromReducer } from '../../actors/applying/fromReducer.js';
import {
  createServer,
  foundServer,
  insideOf,
  joinServer,
  type Server,
} from '../../actors/server.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import type { ForwardAnswer, ForwardRequest } from '../../actors/transport/transport.js';
import { ManualClock } from './manualClock.js';

const total = fromReducer({
  initial: 0,
  apply: (sum, add: number) => ({ state: sum + add, result: sum + add }),
});
/** A counter whose watches never fire. */
const counter: typeof total = (id) => ({ ...total(id), watch: () => () => {} });

export type Counter = Server<number, number, void, number>;

/**
 * Starts all servers and waits for a leader. Each server's address is its id, but it was
 * bootstrapped with another one, such as `old a`.
 */
export async function changingCluster(founders: readonly string[], newcomers: readonly string[]) {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer });
  const addresses = (ids: readonly string[], place = '') =>
    Object.fromEntries(ids.map((id) => [id, `${place}${id}`]));
  const servers = new Map<string, Counter>();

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

  for (const id of [...founders, ...newcomers]) {
    const store = memoryStore({ defer });
    const self = { id, cluster: 'proof', store };
    if (newcomers.includes(id)) await wait(joinServer(self));
    else await wait(foundServer({ ...self, servers: addresses(founders, 'old ') }));
    const known = addresses(newcomers.includes(id) ? [id] : founders);
    const transport = network.transport(id);
    const server = createServer({
      ...self,
      servers: known,
      stateMachine: counter,
      transport,
      clock,
    });
    servers.set(id, server);
    await wait(server.start());
  }

  function leader(): Counter {
    for (let tries = 0; tries < 100; tries++) {
      const leads = [...servers.values()].find((server) => server.status().role === 'leader');
      if (leads !== undefined) return leads;
      clock.advance(50);
    }
    throw new Error('no leader after 5 s');
  }

  /** Sends a raw client request to a server, and returns the response. */
  function asks(id: string, kind: ForwardRequest['kind'], what?: unknown): Promise<ForwardAnswer> {
    const bytes = new TextEncoder().encode(typeof what === 'string' ? what : JSON.stringify(what));
    const request = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
    const { port } = insideOf(servers.get(id)!);
    return wait(new Promise((resolve) => port.request(request, resolve)));
  }

  await wait(leader().execute(1));
  return { clock, network, servers, wait, leader, asks };
}
