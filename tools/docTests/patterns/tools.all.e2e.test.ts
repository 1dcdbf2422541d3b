/** Gives the workflow patterns of the guides to the tools that test and draw. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { createJiti } from 'jiti';
import { expect, it, onTestFinished } from 'vitest';
import * as xstate from 'xstate';
import { outputOf } from '../../../cli/testSupport/processes.fixture.js';
import { projectWith } from '../../../cli/testSupport/project.fixture.js';
import {
  type ActorSearch,
  assertActorLaws,
} from '../../../properties/services/actors/assertActorLaws.js';
import type { ActorsState } from '../../../properties/services/actors/instanceLaws.js';
import { replicate } from '../../../services/replicated/replicate.js';
import { activity } from '../../../services/replicated/step/activity.js';
import { instance } from '../../../services/replicated/step/messages/instanceLogic.js';
import { reply } from '../../../services/replicated/step/messages/reply.js';
import { testPaths } from '../../../testing/charts/testPaths.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { guideFiles, patternFiles } from './guide.fixture.js';

interface GuideModule {
  readonly charts: Readonly<Record<string, xstate.AnyStateMachine>>;
}

let loading: Promise<GuideModule> | undefined;

/** The first recall of each parcel fails, and document 0 is never rendered. */
const calls: string[] = [];
const services = {
  recallParcel(parcel: string) {
    if (calls.push(parcel) === calls.indexOf(parcel) + 1) throw new Error('the courier is busy');
  },
  refundCharge: (charge: string) => void calls.push(charge),
  renderPdf: (_: string, document: number) => (document === 0 ? new Promise(() => {}) : 2),
};

function loadGuide(): Promise<GuideModule> {
  const files = { ...guideFiles, 'services.ts': "export * from 'services';" };
  const jiti = createJiti(import.meta.url, {
    virtualModules: { raftchart: { activity, instance, reply, replicate }, xstate, services },
    fsCache: false,
  });
  return (loading ??= jiti.import<GuideModule>(
    path.join(projectWith(files).folder, 'machines.ts'),
  ));
}

it.each(patternFiles)('%s has at most 50 lines, and no timer or client', (file) => {
  const lines = guideFiles[file]!.split('\n');
  expect(lines.length).toBeLessThanOrEqual(50);
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
  expect(guideFiles[file]).not.toMatch(/after|delay|setTimeout|setInterval|connect|execute/u);
});

it('diagram draws each machine', async () => {
  const project = projectWith(guideFiles);
  await outputOf(project.run('diagram', ...patternFiles, '--out=charts'));
  const folder = path.join(project.folder, 'charts');
  const pictures = readdirSync(folder).filter((name) => name.endsWith('.svg'));
  expect(pictures).toHaveLength(9);
  const text = pictures.map((name) => readFileSync(path.join(folder, name), 'utf8')).join();
  for (const label of ['@cancelled', 'shipping', 'hasSeat', 'copied', 'token', 'render', 'waiting'])
    expect(text.includes(label), label).toBe(true);
});

async function startGuide() {
  const { charts } = await loadGuide();
  const machines = replicate(charts);
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const actor = (machine: string, key: string): any => machines.actor(cluster, machine, key);
  const read = async (machine: string, key: string): Promise<any> => {
    await cluster.advance(10_000);
    return cluster.settled(actor(machine, key).read());
  };
  return { machines, cluster, actor, read };
}

it('a shipment is recalled although the first attempt fails', async () => {
  const { cluster, actor, read } = await startGuide();
  await cluster.settled(actor('order', 'parcel').start());
  await cluster.settled(actor('order', 'parcel').execute({ type: 'cancel' }));
  expect((await read('shipment', 'parcel')).value).toBe('ended');
  expect(calls.filter((it) => it === 'parcel')).toHaveLength(2);
});

it('a sale refunds a payment that has crossed its cancellation', async () => {
  const { cluster, actor, read } = await startGuide();
  const sale = actor('sale', '7');
  await cluster.settled(sale.start());
  // Both events arrive from another group in one entry, so the messages that they cause cross.
  const messages = [
    ['payment/7', { type: 'pay', charge: 'charge 7' }],
    ['sale/7', { type: 'cancel' }],
  ].map(([to, event], n) => ({ from: 'sale/8', to, event: JSON.stringify(event), number: n + 1 }));
  await cluster.settled(cluster.execute({ duty: 'deliver', messages } as never));
  expect((await read('sale', '7')).value).toBe('refunded');
  expect(calls).toContain('charge 7');
});

it('a batch counts a job that is forgotten as failed', async () => {
  const { machines, cluster, actor, read } = await startGuide();
  await cluster.settled(actor('batch', 'b').start({ input: { tenant: 't', from: 0, to: 20 } }));
  expect((await read('batch', 'b')).value).toBe('waiting');
  const stuck = await cluster.settled(machines.list(cluster, { machine: 'job', status: 'active' }));
  await cluster.settled(actor('job', stuck.instances[0]!.key).forget());
  expect((await read('batch', 'b')).output).toEqual({ pages: 38, documents: 19, failed: 1 });
});

const done = (id: string, output: unknown) => ({ type: `xstate.done.actor.${id}`, output });

it.each<[string, object]>([
  ['order', { events: [done('0.(machine).shipping', 'Ann')] }],
  ['shipment', { events: [{ type: 'sign', name: 'Ann' }] }],
  ['sale', { events: [done('0.(machine).paying', 'c1'), { type: '@lateOutput', output: 'c1' }] }],
  ['payment', { events: [{ type: 'pay', charge: 'c1' }] }],
  ['show', { input: { seats: 2 } }],
  ['copy', { events: [{ type: 'copied', rows: 5 }], abstract: ({ value }: any) => value }],
  [
    'agent',
    {
      events: ['ask', 'token'].map((type) => ({ type, text: 'a' })),
      abstract: ({ value }: any) => value,
    },
  ],
  ['job', { input: { tenant: 'a', document: 1 }, events: [done('0.(machine).rendering', 2)] }],
  [
    'batch',
    {
      input: { tenant: 'a', from: 0, to: 2 },
      events: [done('part0', { pages: 2, documents: 1 }), { type: 'xstate.error.actor.part1' }],
    },
  ],
])('testPaths takes every transition of %s', async (name, options) => {
  const chart = (await loadGuide()).charts[name]!;
  const pending = xstate.fromPromise(() => new Promise(() => {}));
  const actors = Object.fromEntries(
    Object.keys(chart.implementations.actors).map((src) => [src, pending]),
  );
  const sut = () => {
    const actor = xstate.createActor(chart.provide({ actors }), options).start();
    return {
      send: (event: xstate.AnyEventObject) => actor.send(event),
      check: ({ value, context }: xstate.AnyMachineSnapshot) =>
        expect(actor.getSnapshot()).toMatchObject({ value, context }),
    };
  };
  // An actor fails on the error of a child that it has stopped.
  const { untaken, paths } = await testPaths(chart, { ...options, sut, lateResults: false });
  expect([untaken, paths > 0]).toEqual([[], true]);
});

/** A command without an event only starts its instance. */
function commands(
  machine: string,
  events: readonly (object | undefined)[],
  start?: object,
): fc.Arbitrary<any> {
  return fc
    .record({ key: fc.constantFrom('a', 'b', 'c', 'd'), event: fc.constantFrom(...events) })
    .map((command) => ({ machine, ...command, ...(start && { start }) }));
}

/** Returns a condition on each instance of a machine. */
function each(name: string, holds: (snapshot: any, key: string, state: ActorsState) => boolean) {
  return (state: ActorsState) =>
    state.instances.every(
      ({ machine, key, snapshot }) => machine !== name || holds(snapshot, key, state),
    );
}

/** Models an activity that sends these events, and goes on from its checkpoint. */
function resuming(events: readonly xstate.AnyEventObject[]) {
  const steps = events.map((event, n) => ({ event, checkpoint: n + 1 }));
  return { progress: ({ checkpoint = 0 }) => fc.constant(steps.slice(checkpoint)) };
}

const searches: Readonly<Record<string, Omit<ActorSearch<any>, 'machines'>>> = {
  'order shipment': {
    command: fc.oneof(
      commands('order', [undefined, undefined, { type: 'cancel' }], {}),
      commands('shipment', [{ type: 'sign', name: 'Ann' }]),
    ),
    activities: { recall: {} },
    eventually: {
      'an order learns of its delivery': each('order', ({ value, context }, key, { instances }) => {
        const child = instances.find((it) => it.machine === 'shipment' && it.key === key)!;
        return value === 'cancelled' || context.signedBy === child.snapshot.output;
      }),
    },
  },
  'sale payment': {
    command: fc.oneof(
      commands('sale', [undefined, undefined, { type: 'cancel' }], {}),
      commands('payment', [{ type: 'pay', charge: 'c1' }]),
    ),
    activities: { refund: {} },
    eventually: {
      'a charge is kept or refunded': each('sale', ({ value }, key, { instances }) => {
        const child = instances.find((it) => it.machine === 'payment' && it.key === key)!;
        return ['paid', 'refunded'].includes(value) === (child.snapshot.output === 'c1');
      }),
    },
  },
  show: {
    command: commands('show', [{ type: 'reserve' }], { input: { seats: 2 } }),
    invariants: { 'no seat is sold twice': each('show', ({ context }) => context.free >= 0) },
  },
  copy: {
    command: commands('copy', [undefined], {}),
    activities: { pages: resuming([1, 10, 100].map((rows) => ({ type: 'copied', rows }))) },
    invariants: {
      'each page counts once': each('copy', ({ value, context }) =>
        (value === 'done' ? [111] : [0, 1, 11, 111]).includes(context.rows),
      ),
    },
  },
  agent: {
    command: commands('agent', [{ type: 'ask', text: '' }, { type: 'stop' }]),
    activities: { llm: resuming(['a', 'b', 'c'].map((text) => ({ type: 'token', text }))) },
    invariants: {
      'no token is lost or repeated': each('agent', ({ context }) =>
        [...context.chat, context.draft].every((text) => 'abc'.startsWith(text)),
      ),
    },
  },
  'batch job': {
    command: commands('batch', [undefined], { input: { tenant: 't', from: 0, to: 11 } }),
    activities: { render: { output: fc.constant(1) } },
    eventually: {
      'each job counts once': each('batch', ({ output, context }, batch, { instances }) => {
        const isRendered = ({ machine, key, snapshot }: (typeof instances)[number]) =>
          machine === 'job' && key.startsWith(`${batch}-`) && snapshot.output?.documents === 1;
        const count = instances.filter(isRendered).length;
        return output?.documents === count && output.pages === count && context.pending === 0;
      }),
    },
  },
};

it.each(Object.entries(searches))('assertActorLaws passes: %s', async (names, search) => {
  const { charts } = await loadGuide();
  const machines = replicate(
    Object.fromEntries(Object.entries(charts).filter(([name]) => names.split(' ').includes(name))),
  );
  const { unreached } = assertActorLaws({
    machines,
    groups: 2,
    workers: 2,
    runs: 3,
    waive: ['unreached'],
    ...search,
  });
  // So few runs may not exhaust the retries of an activity, or cross a cancellation.
  const isRare = /xstate\.error\.|stuck|@lateOutput|refunding/u;
  expect(unreached.transitions.filter((name) => !isRare.test(name))).toEqual([]);
});
