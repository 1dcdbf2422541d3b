/** Development servers on a log in memory. Their timers run only during `settle`. */
import { setImmediate as nextTick } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { bootstrapServer } from '../../../../actors/bootstrap.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import type { ChartSet } from '../../model/state/storedCharts.js';
import type { Replicated } from '../../replicate.js';
import { DevStore, devIdentity } from '../dev/devStore.js';

export async function memoryDevStores(syncMs = 0) {
  const clock = Object.assign(new ManualClock(), { defer: setImmediate });
  const store = memoryStore(syncMs === 0 ? clock : { defer: (run) => clock.schedule(syncMs, run) });
  const settle = async <T>(call: Promise<T>): Promise<T> => {
    const ended = Promise.allSettled([call]);
    for (let ms = 0; ms < 10_000; ms += 10) {
      if (await Promise.race([ended, nextTick()])) return call;
      clock.advance(10);
    }
    throw new Error('the call does not end');
  };
  await settle(bootstrapServer({ ...devIdentity, store }));
  const create = (machines: Replicated<any>, assumedCharts?: ChartSet) => {
    const dev = new DevStore(machines, { clock, createStore: () => store }, assumedCharts);
    const { server } = dev;
    const stop = () => settle(server.stop());
    onTestFinished(stop);
    return { server, stop, start: (mayForget = false) => settle(dev.start(mayForget)) };
  };
  return { clock, store, settle, create };
}
