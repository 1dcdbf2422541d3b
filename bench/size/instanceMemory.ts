/**
 * Benchmarks replicated statecharts with 100,000 turnstile instances (or the size argument) on
 * three servers in this process. Each instance has a timer. Measures memory per instance, how the
 * time per event depends on the instance count, and the cost of a snapshot. Also measures how much
 * memory an open copy-on-write snapshot holds as instances change.
 */
import { assign, setup } from 'xstate';
import type { MakeStateMachine } from '../../actors/applying/stateMachine.js';
import { createCluster } from '../../actors/cluster.js';
import { waitFor } from '../../cli/polling.js';
import type { Instances } from '../../services/replicated/instances.js';
import { replicate } from '../../services/replicated/replicate.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { liveBytes, pauseMsMax, readSnapshot } from './eventLoopPauses.js';

const defaultInstances = 100_000;
const serverCount = 3;
const eventsInFlight = 256;
const instanceBytesMax = 1_200;
/** How much slower an event may be with all instances than with only 1 % of them, as a ratio. */
const slowdownMax = 1.5;
/**
 * Limit for the memory that an open copy-on-write snapshot holds after 1 % of the instances have
 * changed. It is a fraction of the memory of all instances.
 */
const snapshotMemoryShareMax = 0.35;

const turnstile = setup({
  types: { input: {} as { key: string }, context: {} as { key: string; coins: number } },
  actions: { count: assign({ coins: ({ context }) => context.coins + 1 }) },
}).createMachine({
  context: ({ input }) => ({ key: input.key, coins: 0 }),
  initial: 'locked',
  states: {
    locked: { on: { coin: { target: 'unlocked', actions: 'count' } } },
    unlocked: { on: { push: 'locked' }, after: { 86_400_000: 'locked' } },
  },
});

export async function run(print: Print, count = defaultInstances) {
  print(
    `${formatNumber(count)} turnstiles with a timer each, ${serverCount} servers in this process`,
  );
  const { bytes, createdPerSecond, smallEventMs, fullEventMs, smallCount, view, snapshot } =
    await measureInstances(count);
  const { pauses, freezeMs } = snapshot;
  const rows = [
    ['memory per instance and server, including its log entries', `${formatNumber(bytes)} bytes`],
    ['created per second', formatNumber(createdPerSecond)],
    [
      `events per second, ${formatNumber(smallCount)} instances`,
      formatNumber(1_000 / smallEventMs),
    ],
    [`events per second, ${formatNumber(count)} instances`, formatNumber(1_000 / fullEventMs)],
    ['snapshot, size', `${formatNumber(snapshot.bytes / 1e6)} MB`],
    ['snapshot, view taken in', `${formatNumber(freezeMs)} ms`],
    ['snapshot, all slices', `${formatNumber(pauses.totalMs)} ms`],
    ['snapshot, longest slice', `${formatNumber(pauses.longestMs)} ms`],
    ['open view after 1 % of the instances changed', `${formatNumber(100 * view)} % of all`],
  ];
  for (const line of tableLines(['what', 'figure'], rows)) print(`  ${line}`);
  const missedTargets = [
    bytes > instanceBytesMax && `an instance costs more than ${instanceBytesMax} bytes`,
    fullEventMs / smallEventMs > slowdownMax &&
      `events take ${formatNumber(fullEventMs / smallEventMs)} times as long with all instances`,
    pauses.longestMs > pauseMsMax && `a slice takes more than ${pauseMsMax} ms`,
    view > snapshotMemoryShareMax &&
      `an open view grows beyond ${snapshotMemoryShareMax} of all instances`,
  ].filter((missed) => missed !== false);
  for (const missed of missedTargets) print(`  MISSED: ${missed}`);
  return missedTargets.length === 0;
}

async function measureInstances(count: number) {
  const machines = replicate({ turnstile });
  const stateMachines: Instances[] = [];
  const recordingFactory: MakeStateMachine<any, any, any, any> = (id) => {
    const instances = machines(id);
    stateMachines.push(instances as unknown as Instances);
    return instances;
  };
  const bytesBefore = liveBytes();
  const cluster = await createCluster({ servers: serverCount, stateMachine: recordingFactory });
  try {
    const send = (index: number, type: string) =>
      cluster.execute({ machine: 'turnstile', key: `gate${index}`, event: { type } });
    const smallCount = Math.max(1, Math.floor(count / 100));
    const firstCreations = await timeOperations(smallCount, (index) => send(index, 'coin'));
    const smallEvents = await timeOperations(smallCount, (i) => send(i, 'push'));
    const remainingCreations = await timeOperations(count - smallCount, (i) =>
      send(smallCount + i, 'coin'),
    );
    const fullEvents = await timeOperations(smallCount, (i) => send((i * 97) % count, 'push'));
    await waitFor('all servers to have the same state', 30_000, () =>
      new Set(stateMachines.map((machine) => machine.digest())).size === 1 ? true : undefined,
    );
    const bytes = (liveBytes() - bytesBefore) / count / serverCount;
    const createdPerSecond = (count * 1_000) / (firstCreations.ms + remainingCreations.ms);
    const view = measureSnapshotMemoryShare(stateMachines[0]!, count);
    const snapshot = await readSnapshot(stateMachines[0]!);
    const [smallEventMs, fullEventMs] = [smallEvents.averageMs, fullEvents.averageMs];
    return { smallCount, bytes, createdPerSecond, smallEventMs, fullEventMs, view, snapshot };
  } finally {
    await cluster.stop();
  }
}

/**
 * Runs `operation` `count` times, up to `outstanding` at once, and returns the total and the
 * average time in ms.
 */
async function timeOperations(count: number, operation: (index: number) => Promise<unknown>) {
  const startMs = performance.now();
  let nextIndex = 0;
  const worker = async () => {
    while (nextIndex < count) await operation(nextIndex++);
  };
  await Promise.all(Array.from({ length: eventsInFlight }, worker));
  const ms = performance.now() - startMs;
  return { ms, averageMs: ms / count };
}

/**
 * Returns the memory that an open copy-on-write snapshot holds after 1 % of the instances have
 * changed. The result is a fraction of the memory of all instances.
 */
function measureSnapshotMemoryShare(instances: Instances, count: number): number {
  const bytesBeforeRestore = liveBytes();
  const restored = replicate({ turnstile })('copy') as unknown as Instances;
  restored.restore(instances.snapshot());
  const allInstancesBytes = liveBytes() - bytesBeforeRestore;
  const view = restored.snapshot();
  const bytesBefore = liveBytes();
  for (let index = 0; index < count; index += 100) {
    const command = { machine: 'turnstile', key: `gate${index}`, event: { type: 'push' } };
    restored.apply(command, { index: index + 1, term: 1, at: 1, random: () => 0 });
  }
  const growthBytes = liveBytes() - bytesBefore;
  let sliceCount = 0;
  for (const _ of view) sliceCount++;
  return sliceCount > 0 ? growthBytes / allInstancesBytes : Number.NaN;
}
