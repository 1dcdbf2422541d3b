/**
 * Creates many instances in a cluster, each by its first event. `instancesAtSize.all.test.ts` takes
 * and restores a snapshot of 100,000.
 */
import { expect, it } from 'vitest';
import { setup } from 'xstate';
import { bootstrapServer, createServer, type RaftEvent } from '../../actors/server.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { systemClock } from '../../actors/time/clock.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import { eventually } from '../../testSupport/eventually.js';
import type { Instances } from './instances.js';
import { replicate } from './replicate.js';

const turnstile = setup({}).createMachine({
  initial: 'locked',
  states: { locked: { on: { coin: 'unlocked' } }, unlocked: { on: { push: 'locked' } } },
});
const machines = replicate({ turnstile }, { traps: false });
const [count, batchSize] = [25_000, 1_000];

const clock = systemClock();
const defer = (run: () => void) => clock.defer(run);
const network = memoryNetwork({ defer });
const instancesById = new Map<string, Instances>();

/** Bootstraps a server without starting it. Its instances are recorded in `instancesById`. */
async function bootstrap(id: string) {
  const options = { id, cluster: 'memory', servers: { s1: 's1', s2: 's2', s3: 's3' } };
  const store = memoryStore({ defer });
  await bootstrapServer({ ...options, store });
  return createServer({
    ...options,
    store,
    // Commits are slow under CPU contention.
    timeoutMs: 120_000,
    transport: network.transport(id),
    stateMachine(...args) {
      const stateMachine = machines(...args);
      instancesById.set(id, stateMachine as unknown as Instances);
      return stateMachine;
    },
    // Compact the log, so that the late server needs a snapshot.
    settings: { trailingEntriesMax: 1 },
  });
}

it(`${count} instances are identical on all servers, including one that starts late`, async () => {
  const [first, second, late] = await Promise.all([
    bootstrap('s1'),
    bootstrap('s2'),
    bootstrap('s3'),
  ]);
  const seen: RaftEvent['type'][] = [];
  late.events$.subscribe(({ type }) => seen.push(type));
  await Promise.all([first.start(), second.start()]);
  for (let n = 0; n < count; n += batchSize) {
    const gates = Array.from({ length: batchSize }, (_, i) =>
      machines.actor(first, 'turnstile', `gate ${n + i}`),
    );
    await Promise.all(gates.map((gate) => gate.execute({ type: 'coin' })));
  }
  await Promise.all([first.takeSnapshot(), second.takeSnapshot()]);
  await late.start();
  const sizes = () => [...instancesById.values()].map(({ size }) => size.instances);
  await eventually(() => expect(sizes()).toEqual([count, count, count]));
  expect(seen).toContain('snapshotInstalled');
  expect(new Set([...instancesById.values()].map((instances) => instances.digest())).size).toBe(1);
  await Promise.all([first, second, late].map((server) => server.stop()));
});
