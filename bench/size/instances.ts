/**
 * Replicated statecharts at size: 100,000 instances (or as many as an argument says) of a turnstile
 * with a timer each, on three servers in this process. What an instance costs, whether events
 * become slower with their number, what a snapshot takes, and how far a view that is kept grows
 * with what has changed since.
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
/** Events at the full number against events at a hundredth of it. */
const slowdownMax = 1.5;
/** Of the memory of all instances, where one in a hundred has changed. */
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

/** Prints the table; answers whether every target was met. */
export async function run(print: (line: string) => void, count = defaultInstances) {
  print(`${figure(count)} turnstiles with a timer each, ${servers} servers in this process`);
  const { bytes, created, fewMs, manyMs, few, view, snapshot } = await measured(count);
  const { pauses, freezeMs } = snapshot;
  const rows = [
    ['memory an instance and server, its entries in the log included', `${figure(bytes)} bytes`],
    ['created a second', figure(created)],
    [`events a second, ${figure(few)} instances`, figure(1_000 / fewMs)],
    [`events a second, ${figure(count)} instances`, figure(1_000 / manyMs)],
    ['snapshot, size', `${figure(snapshot.bytes / 1e6)} MB`],
    ['snapshot, view taken in', `${figure(freezeMs)} ms`],
    ['snapshot, all slices', `${figure(pauses.totalMs)} ms`],
    ['snapshot, longest slice', `${figure(pauses.longest)} ms`],
    ['a kept view, one in a hundred changed since', `${figure(100 * view)} % of all`],
  ];
  for (const line of tableLines(['what', 'figure'], rows)) print(`  ${line}`);
  const flaws = [
    bytes > bytesMax && `an instance costs more than ${bytesMax} bytes`,
    manyMs / fewMs > slowdownMax && `events take ${figure(manyMs / fewMs)} times as long with all`,
    pauses.longest > pauseMsMax && `a slice takes more than ${pauseMsMax} ms`,
    view > viewShareMax && `a kept view grows beyond ${viewShareMax} of all`,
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
    await waitFor('all servers have the same state', 30_000, () =>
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

/** Does it so many times, some at once. */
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

/** What a view costs that is held while one in a hundred changes, as a part of all instances. */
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
