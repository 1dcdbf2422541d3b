/**
 * A server of the `instancesCapacity` benchmark, with default settings. It fills itself, or checks
 * its instances after a restart, prints its figures as JSON, and ends by `kill -9`.
 */
import { setImmediate, setTimeout } from 'node:timers/promises';
import { createMachine } from 'xstate';
import type { Instances } from '../../services/replicated/instances.js';
import { attachSearch } from '../../services/replicated/leader/searchHooks.js';
import { replicate } from '../../services/replicated/replicate.js';
import { serveMachines } from '../../services/replicated/server/nodeServeMachines.js';
import { liveBytes } from './eventLoopPauses.js';

export interface CapacityOptions {
  readonly folder: string;
  readonly port: number;
  readonly count: number;
  readonly isRestart: boolean;
}

export interface CapacityFigures {
  readonly heapBytes: number;
  readonly residentBytes: number;
  readonly peakBytes: number;
  readonly cpuSeconds: number;
}

const { folder, port, count, isRestart } = JSON.parse(process.argv[2]!) as CapacityOptions;
const patient = { timeoutMs: 600_000 };
/** Clients start this many instances, whose log makes a snapshot due. The others are copies. */
const startedMax = 100_000;
const noteOf = (key: string): string => `€ ${key} `.padEnd(2_000, 'x');

const order = createMachine({
  context: ({ input }: { input: { key: string } }) => ({ note: noteOf(input.key) }),
  initial: 'open',
  states: { open: { after: { 86_400_000: 'expired' } }, expired: {} },
});
const machines = replicate({ order });
const servers = { s1: `127.0.0.1:${port}` };
let instances: Instances;
const hosted = new Proxy(machines, {
  apply: (create, self, args) => (instances = Reflect.apply(create, self, args)),
});
const server = await serveMachines(hosted, { id: 's1', servers, folder, bootstrap: !isRestart });

let next = 0;
async function startUpTo(end: number): Promise<void> {
  while (next < end) {
    const key = `o${next++}`;
    await machines.actor(server, 'order', key).start({ input: { key }, ...patient });
  }
}

/** Copies the first instance inside the store, which is ten times faster than starting one. */
async function copyUpTo(end: number): Promise<void> {
  const { store } = instances[attachSearch]();
  const first = store.get('order/o0')!;
  const [head, tail] = first.text.split(noteOf('o0'));
  const history = JSON.stringify(store.histories.get(first.address));
  for (; next < end; next++) {
    const [address, text] = [['order/o', next].join(''), head + noteOf(`o${next}`) + tail];
    const lastNumber = store.lastNumber + 1;
    const timers = JSON.parse(JSON.stringify([{ ...first.timers[0], number: lastNumber }]));
    store.change({ ...first, address, text, timers, lastNumber });
    store.histories.append(address, JSON.parse(history), 1);
    if (next % 1_000 === 0) await setImmediate();
  }
}

if (!isRestart) {
  await startUpTo(1);
  await copyUpTo(count - startedMax);
  const { lastIndex } = server.status();
  await Promise.all(Array.from({ length: 256 }, () => startUpTo(count)));
  if (count > startedMax) while (server.status().snapshotIndex <= lastIndex) await setTimeout(100);
}
const { total } = await machines.count(server, patient);
if (total !== count) throw new Error(`the server has ${total} instances`);
const { user, system } = process.cpuUsage();
for (let n = 0; n < count; n += Math.ceil(count / 1_000)) {
  const { context } = await machines.actor(server, 'order', `o${n}`).read(patient);
  if (context.note !== noteOf(`o${n}`)) throw new Error(`o${n} has the wrong state`);
}
liveBytes();
const { heapUsed, rss } = process.memoryUsage();
const figures: CapacityFigures = {
  heapBytes: heapUsed,
  residentBytes: rss,
  peakBytes: 1_024 * process.resourceUsage().maxRSS,
  cpuSeconds: (user + system) / 1e6,
};
process.stdout.write(JSON.stringify(figures), () => process.kill(process.pid, 'SIGKILL'));
