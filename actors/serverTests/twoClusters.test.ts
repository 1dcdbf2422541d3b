/** Two separately bootstrapped clusters with the same name must not harm each other. */
import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { fromReducer } from '../applying/fromReducer.js';
import { bootstrapServer, createServer, type Server } from '../server.js';
import type { LogStore } from '../store/logStore.js';
import { memoryStore } from '../store/memoryStore.js';
import { memoryNetwork } from '../transport/memoryTransport.js';

type Counter = Server<number, number, void, number>;

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

const allServers = { a: 'a', b: 'b', c: 'c' };

it('both keep their data if a server of one is started as a member of the other', async () => {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer });
  const rejections: string[] = [];

  async function settled<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    for (let turn = 0; !isSettled && turn < 1_000; turn++) {
      clock.advance(10);
      await Promise.resolve();
    }
    return promise;
  }

  async function bootstrap(id: string, servers: Record<string, string>): Promise<LogStore> {
    const store = memoryStore({ defer });
    await settled(bootstrapServer({ id, cluster: 'main', servers, store }));
    return store;
  }

  async function start(id: string, servers: Record<string, string>, store: LogStore) {
    const transport = network.transport(id);
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') rejections.push(`${id}: ${notice.reason}`);
    });
    const options = { id, cluster: 'main', servers, store, transport, clock };
    const server: Counter = createServer({ ...options, stateMachine: counter });
    await settled(server.start());
    return server;
  }

  const storeOfA = await bootstrap('a', { a: 'a' });
  const alone = await start('a', { a: 'a' }, storeOfA);
  for (let i = 0; i < 20; i++) await settled(alone.execute(1));
  await settled(alone.stop());

  const b = await start('b', allServers, await bootstrap('b', allServers));
  const c = await start('c', allServers, await bootstrap('c', allServers));
  clock.advance(2_000);
  await settled(b.execute(100));
  for (let i = 0; i < 4; i++) {
    const leader = [b, c].find((server) => server.status().role === 'leader')!;
    await settled(leader.transferLeadership());
    clock.advance(1_000);
  }
  expect(b.status().term).toBeGreaterThan(alone.status().term);

  const misconfigured = await start('a', allServers, storeOfA);
  clock.advance(5_000);
  expect(await settled(misconfigured.query())).toBe(20);
  expect(await settled(b.query())).toBe(100);
  for (const side of ['a', '[bc]'])
    expect(rejections).toContainEqual(
      expect.stringMatching(`^${side}: .*: these are two clusters; `),
    );
  for (const server of [misconfigured, b, c]) await settled(server.stop());
});
