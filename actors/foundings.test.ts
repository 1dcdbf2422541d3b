/** Two separately bootstrapped clusters with the same name must not harm each other. */
import { expect, it } from 'vitest';
import { ManualClock } from '../properties/support/manualClock.js';
import { fromReducer } from './applying/fromReducer.js';
import { createServer, foundServer, type Server } from './server.js';
import type { LogStore } from './store/logStore.js';
import { memoryStore } from './store/memoryStore.js';
import { memoryNetwork } from './transport/memoryTransport.js';

type Counter = Server<number, number, void, number>;

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

const everybody = { a: 'a', b: 'b', c: 'c' };

it('both clusters keep their data if a server of one is started as a member of the other', async () => {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer });
  const refusals: string[] = [];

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

  async function founded(id: string, servers: Record<string, string>): Promise<LogStore> {
    const store = memoryStore({ defer });
    await settled(foundServer({ id, cluster: 'main', servers, store }));
    return store;
  }

  async function started(id: string, servers: Record<string, string>, store: LogStore) {
    const transport = network.transport(id);
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') refusals.push(`${id}: ${notice.reason}`);
    });
    const options = { id, cluster: 'main', servers, store, transport, clock };
    const server: Counter = createServer({ ...options, stateMachine: counter });
    await settled(server.start());
    return server;
  }

  const storeOfA = await founded('a', { a: 'a' });
  const alone = await started('a', { a: 'a' }, storeOfA);
  for (let i = 0; i < 20; i++) await settled(alone.execute(1));
  await settled(alone.stop());

  const b = await started('b', everybody, await founded('b', everybody));
  const c = await started('c', everybody, await founded('c', everybody));
  clock.advance(2_000);
  await settled(b.execute(100));
  for (let i = 0; i < 4; i++) {
    const leader = [b, c].find((server) => server.status().role === 'leader')!;
    await settled(leader.transferLeadership());
    clock.advance(1_000);
  }
  expect(b.status().term).toBeGreaterThan(alone.status().term);

  const grown = await started('a', everybody, storeOfA);
  clock.advance(5_000);
  expect(await settled(grown.query())).toBe(20);
  expect(await settled(b.query())).toBe(100);
  for (const side of ['a', '[bc]'])
    expect(refusals).toContainEqual(
      expect.stringMatching(`^${side}: .*: these are two clusters; `),
    );
  for (const server of [grown, b, c]) await settled(server.stop());
});
