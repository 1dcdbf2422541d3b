/**
 * Benchmarks replicated statecharts with 100,000 turnstile instances (or the size argument), each
 * with a timer, on three servers in this process. Measures memory per instance, event time against
 * the instance count, snapshot cost, and the growth of a copy-on-write snapshot view.
 */
import { assign, setup } from 'xstate';
import type { MakeStateMachine } from '../../actors/applying/stateMachine.js';
import { createCluster } from '../../actors/cluster.js';
import { waitFor } from '../../cli/polling.js';
import type { Instances } from '../../services/replicated/instances.js';
import { replicate } from '../../services/replicated/replicate.js';
import { figure, tableLines } from '../table.js';
import { collectedBytes } from './collectedBytes.js';
import { LoopPauses } from './loopPauses.js';

const defaultInstances = 100_000;
const servers = 3;
const outstanding = 256;
const bytesMax = 1_200;
/** Limit for the event time with all instances, relative to that with 1 % of them. */
const slowdownMax = 1.5;
/** Limit for a view's memory after 1 % of the instances changed, as a share of all instances. */
const viewShareMax = 0.35;
const pauseMsMax = 100;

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

/** Prints the table, and returns whether every target was met. */
export async function run(print: (line: string) => void, count = defaultInstances) {
  print(`${figure(count)} turnstiles with a timer each, ${servers} servers in this process`);
  const { bytes, created, fewMs, manyMs, few, view, snapshot } = await measured(count);
  const { pauses, freezeMs } = snapshot;
  const rows = [
    ['memory per instance and server, including its log entries', `${figure(bytes)} bytes`],
    ['created per second', figure(created)],
    [`events per second, ${figure(few)} instances`, figure(1_000 / fewMs)],
    [`events per second, ${figure(count)} instances`, figure(1_000 / manyMs)],
    ['snapshot, size', `${figure(snapshot.bytes / 1e6)} MB`],
    ['snapshot, view taken in', `${figure(freezeMs)} ms`],
    ['snapshot, all slices', `${figure(pauses.totalMs)} ms`],
    ['snapshot, longest slice', `${figure(pauses.longest)} ms`],
    ['open view after 1 % of the instances changed', `${figure(100 * view)} % of all`],
  ];
  for (const line of tableLines(['what', 'figure'], rows)) print(`  ${line}`);
  const flaws = [
    bytes > bytesMax && `an instance costs more than ${bytesMax} bytes`,
    manyMs / fewMs > slowdownMax &&
      `events take ${figure(manyMs / fewMs)} times as long with all instances`,
    pauses.longest > pauseMsMax && `a slice takes more than ${pauseMsMax} ms`,
    view > viewShareMax && `an open view grows beyond ${viewShareMax} of all instances`,
  ].filter((flaw) => flaw !== false);
  for (const flaw of flaws) print(`  MISSED: ${flaw}`);
  return flaws.length === 0;
}

async function measured(count: number) {
  const machines = replicate({ turnstile });
  const made: Instances[] = [];
  const remembering: MakeStateMachine<any, any, any, any> = (id) => {
    const instances = machines(id);
    made.push(instances as unknown as Instances);
    return instances;
  };
  const before = collectedBytes();
  const cluster = await createCluster({ servers, stateMachine: remembering });
  try {
    const send = (number: number, type: string) =>
      cluster.execute({ machine: 'turnstile', key: `gate${number}`, event: { type } });
    const few = Math.max(1, Math.floor(count / 100));
    const first = await timed(few, (number) => send(number, 'coin'));
    const { msEach: fewMs } = await timed(few, (number) => send(number, 'push'));
    const rest = await timed(count - few, (number) => send(few + number, 'coin'));
    const { msEach: manyMs } = await timed(few, (number) => send((number * 97) % count, 'push'));
    await waitFor('all servers to have the same state', 30_000, () =>
      new Set(made.map((each) => each.digest())).size === 1 ? true : undefined,
    );
    const bytes = (collectedBytes() - before) / count / servers;
    const created = (count * 1_000) / (first.ms + rest.ms);
    const view = heldView(made[0]!, count);
    return { few, bytes, created, fewMs, manyMs, view, snapshot: await pulled(made[0]!) };
  } finally {
    await cluster.stop();
  }
}

/** Runs `operation` `count` times, concurrently, and returns the total and the average time. */
async function timed(count: number, act: (number: number) => Promise<unknown>) {
  const begun = performance.now();
  let next = 0;
  const worker = async () => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: outstanding }, worker));
  const ms = performance.now() - begun;
  return { ms, msEach: ms / count };
}

/**
 * Returns the memory that an open view retains after 1 % of the instances change, as a share of all
 * instances.
 */
function heldView(instances: Instances, count: number): number {
  const full = collectedBytes();
  const restored = replicate({ turnstile })('copy') as unknown as Instances;
  restored.restore(instances.snapshot());
  const all = collectedBytes() - full;
  const view = restored.snapshot();
  const before = collectedBytes();
  for (let number = 0; number < count; number += 100) {
    const command = { machine: 'turnstile', key: `gate${number}`, event: { type: 'push' } };
    restored.apply(command, { index: number + 1, term: 1, at: 1, random: () => 0 });
  }
  const grown = collectedBytes() - before;
  let slices = 0;
  for (const _ of view) slices++;
  return slices > 0 ? grown / all : Number.NaN;
}

async function pulled(instances: Instances) {
  const begun = performance.now();
  const view = instances.snapshot();
  const freezeMs = performance.now() - begun;
  const pauses = new LoopPauses();
  let bytes = 0;
  for (const slice of view) {
    bytes += slice.length;
    await pauses.turn();
  }
  return { freezeMs, pauses, bytes };
}
