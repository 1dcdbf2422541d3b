/** Monitored servers in virtual time. */
import { fromReducer } from '../../../../actors/applying/fromReducer.js';
import { bootstrapServer, createServer } from '../../../../actors/server.js';
import type { StoreListener } from '../../../../actors/store/logStore.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../../../actors/transport/memoryTransport.js';
import type { Settings } from '../../../../machines/state/settings.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { Monitor } from '../monitoring/monitor.js';

const stateMachine = fromReducer({
  initial: 0,
  apply: (sum, add: number) => ({ state: sum + add, result: sum + add }),
});

/** Creates monitored servers in virtual time. Server 0 times out first, and so leads. */
export async function setUp(count: number, settings: Partial<Settings> = {}) {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer, clock });
  const ids = Array.from({ length: count }, (_, i) => `s${i}`);
  const common = { cluster: 'c', servers: Object.fromEntries(ids.map((id) => [id, id])) };
  const stores = ids.map(() => memoryStore({ defer }));
  const bootstraps = ids.map((id, i) => bootstrapServer({ ...common, id, store: stores[i]! }));
  clock.settle();
  await Promise.all(bootstraps);
  const transports = ids.map((id) => network.transport(id));
  const storeListeners: StoreListener[] = [];
  for (const [i, store] of stores.entries()) {
    const listen = store.listen.bind(store);
    store.listen = (listener) => listen((storeListeners[i] = listener));
  }
  const create = (i: number) => {
    const random = { integer: (below: number) => Math.floor((below * i) / count) };
    const parts = { store: stores[i]!, transport: transports[i]!, random };
    return createServer({ ...common, ...parts, id: ids[i]!, stateMachine, clock, settings });
  };
  const servers = ids.map((_, i) => create(i));
  const monitor = new Monitor(servers, clock);
  const setLinks = (change: 'cut' | 'heal', side: readonly string[]) => {
    for (const a of side)
      for (const b of ids.filter((id) => !side.includes(id))) {
        network[change](a, b);
        network[change](b, a);
      }
  };
  const start = (runMs = 1_000) => {
    for (const server of servers) void server.start();
    clock.advance(runMs);
  };
  const restart = (i: number) => {
    void servers[i]!.stop();
    clock.settle();
    transports[i] = network.transport(ids[i]!);
    servers[i] = create(i);
    monitor.observe();
    void servers[i].start();
  };
  const send = transports[0]!.send.bind(transports[0]);
  /** Makes server 0 send only heartbeats to `follower`, and everything to the others. */
  const dropEntriesTo = (follower?: string) => {
    transports[0]!.send = (to, group, message) => {
      const losesEntries = to === follower && message.type === 'AppendEntriesRequest';
      send(to, group, losesEntries ? { ...message, entries: [] } : message);
    };
  };
  const setDiskFull = (isFull: boolean, ...numbers: readonly number[]) => {
    for (const i of numbers) {
      stores[i]!.findRoom = () => storeListeners[i]!.room(!isFull);
      stores[i]!.findRoom();
    }
  };
  const write = (times: number) => {
    for (let i = 0; i < times; i++) servers[0]!.propose(1);
    clock.advance(100);
  };
  const observed = () => monitor.observe().servers;
  const reasons = () => observed().map(({ notReady }) => notReady ?? 'ready');
  /** Advances time tick by tick, and returns the reasons that server 2 had, without repeats. */
  const reasonsOver = (ms: number) => {
    const seen = new Set<string>();
    for (let elapsed = 0; elapsed < ms; elapsed += 10) {
      clock.stall(10);
      clock.wake();
      for (; clock.deferred > 0; clock.turn()) seen.add(reasons()[2]!.replace(/, .*/u, ''));
    }
    return [...seen];
  };
  return {
    clock,
    stores,
    transports,
    servers,
    monitor,
    setLinks,
    start,
    restart,
    dropEntriesTo,
    setDiskFull,
    write,
    observed,
    reasons,
    reasonsOver,
  };
}
