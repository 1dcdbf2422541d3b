import { expect, it } from 'vitest';
import { assign, createMachine, raise, spawnChild } from 'xstate';
import { recordedAt, StoredCharts } from '../model/state/storedCharts.js';
import { replicate } from '../replicate.js';
import { activity } from '../step/activity.js';
import { at } from '../step/deadline.js';
import { sendToInstance } from '../step/messages/sendToInstance.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';
import { actorAdmin } from './createActorAdmin.js';
import { findUnfitInstances } from './findUnfitInstances.js';

const actors = { bill: activity(() => new Promise(() => {})) };
const chart = (open: object, root: object = {}) =>
  createMachine({ initial: 'open', states: { open, late: {} }, ...root } as never, { actors });
type Chart = ReturnType<typeof chart>;

/** Checks `next` against four instances that are 5 s old, and a new one. */
async function plan(old: Chart, next: Chart, options: object = {}, level = 10) {
  const [group, machines] = [
    new InstantGroup(replicate({ m: old })),
    replicate({ m: next }, options),
  ];
  for (const key of 'abcd') group.send(key, 'look');
  await group.clock.pass(5_000);
  group.send('e', 'look');
  const { active } = group.store.charts!.packed;
  group.store.charts = StoredCharts.first(recordedAt(level, active), true);
  const { unfit, consequences = [] } = await findUnfitInstances(
    machines,
    actorAdmin(group.connection),
  );
  expect(unfit).toEqual([]);
  const lines = consequences.map(({ count, kind, subject }) => `${count} ${kind} ${subject}`);
  return { lines, consequences, group, machines };
}

const [invoke, after] = [{ src: 'bill' }, { 9000: 'late' }];

it.each([
  [{ invoke, after }, { invoke, after, on: { go: 'late' } }, []],
  [{}, { invoke, after }, ['5 start the actor bill', '5 start the timer after 9000 in open']],
  [{ invoke, after }, {}, ['5 cancel the actor bill', '5 cancel the timer after 9000 in open']],
  [{ invoke }, { type: 'final' }, ['5 move from open to open (done)', '5 cancel the actor bill']],
])('the edit from %j to %j has the consequences %j', async (old, next, expected) => {
  expect((await plan(chart(old), chart(next))).lines).toEqual(expected);
});

it('a deadline that moves is not cancelled', async () => {
  const endingAt = (endMs: number) =>
    chart({ after: { end: 'late' } }).provide({ delays: { end: at(() => endMs) } });
  expect((await plan(endingAt(1e13), endingAt(0))).lines).toEqual([
    '5 fire the timer after end in open',
  ]);
});

it('the timers that it says fire at once do so in the deploy', async () => {
  const { consequences, group, machines } = await plan(
    chart({ after }),
    chart({ after: { 3000: 'late' } }),
  );
  expect(consequences).toMatchObject([
    { machine: 'm', kind: 'fire', count: 4, keys: ['a', 'b', 'c'] },
    { machine: 'm', kind: 'reschedule', count: 1, keys: ['e'] },
  ]);
  group.restart(machines);
  await group.clock.pass(1_000);
  expect(['d', 'e'].map((key) => group.stateOf(key).value)).toEqual(['late', 'open']);
});

it('includes the transitions that adapting takes', async () => {
  const always = { target: 'late', actions: sendToInstance('m', 'a', { type: 'note' }) };
  expect((await plan(chart({ invoke }), chart({ always }))).lines).toEqual([
    '5 move from open to late',
    '5 cancel the actor bill',
    '5 send note to m',
  ]);
});

/** The charts of feature level 9 have no fields, so a deploy cannot refuse a new one. */
const planAtLevel9 = (old: Chart, next: Chart, options = {}) => plan(old, next, options, 9);
const priced = chart({}, { context: { price: { net: 1 }, note: undefined } });

it.each([
  ['an object', { price: { net: 1, tax: 0 }, note: { text: '' }, items: [] }],
  [
    'a function of its input',
    ({ input }: any) => ({ price: { tax: input.price.net / 5 }, items: [...input.items.keys()] }),
  ],
])('names the new fields of a context that is %s, which stay absent', async (_, context) => {
  const { lines, group, machines } = await planAtLevel9(priced, chart({ after }, { context }));
  expect(lines.slice(1)).toEqual(['5 lack context.items', '5 lack context.price.tax']);
  group.restart(machines);
  await group.clock.pass(1_000);
  expect(group.stateOf('a').context.price).toEqual({ net: 1 });
});

it('counts what is left after `migrate`', async () => {
  const migrate = (old: any) =>
    old.key === 'e' ? old : { ...old, value: 'late', context: { fee: 0 } };
  const { lines } = await planAtLevel9(priced, chart({}, { context: { fee: 0 } }), {
    version: 2,
    migrate,
  });
  expect(lines).toEqual(['4 move from open to late', '1 lack context.fee']);
});

it('names the new fields of a child', async () => {
  const parent = (context: object) =>
    chart({ invoke: { id: 'cart', src: chart({}, { context }) } });
  const { lines } = await planAtLevel9(parent({}), parent({ sum: 0 }));
  expect(lines).toEqual(['5 lack context.sum of the actor cart']);
});

it('accepts a context function that rejects every input', async () => {
  expect((await plan(priced, chart({}, { context: () => JSON.parse('{') }))).lines).toEqual([]);
});

const entry = assign({ fee: 1 });
const nested = { initial: 'a', states: { a: { entry } } };

it.each([
  [
    {},
    nested,
    [
      '5 move from open to open.a',
      '5 enter open.a with assign(fee)',
      '5 block a plain rollback with a new state',
    ],
  ],
  [
    { entry },
    { entry: [entry, spawnChild('bill')] },
    ['5 skip spawnChild(bill) on entry into open'],
  ],
  [
    {},
    { entry: sendToInstance('m', 'a', { type: 'note' }) },
    ['5 skip sendToInstance(m, note) on entry into open'],
  ],
  [
    { after: { 10: {} } },
    { after: { 20: {} } },
    [
      '1 reschedule the timer after 20 in open',
      '4 skip the timer after 20, which counts as finished, in open',
    ],
  ],
  [{ ...nested, states: { ...nested.states, b: nested } }, nested, ['5 lose the state open.b']],
])('lists what is entered, skipped and removed (%#)', async (old, next, expected) => {
  expect((await plan(chart(old), chart(next))).lines).toEqual(expected);
});

it('lists the entry actions that a migrated instance skips', async () => {
  const migrate = (old: any) => ({ ...old, context: { fee: 2 } });
  const { lines } = await plan(chart({}), chart(nested), { version: 2, migrate });
  expect(lines).toContain('5 skip assign(fee) on entry into open.a');
});

it('judges the timers of an idle group by the present time', async () => {
  const { group, machines } = await plan(chart({ after }), chart({ after: { 6000: 'late' } }));
  await group.clock.pass(2_000);
  const { consequences } = await findUnfitInstances(machines, actorAdmin(group.connection));
  expect(consequences![0]).toMatchObject({ kind: 'fire', count: 4 });
});

const timed = (delays: object, open: object = { after: { due: 'late' } }) =>
  chart(open).provide({ delays } as never);
const fixed = (ms: number) => () => ms;
const keeps = ['5 keep the deadline of the timer after due in open'];

it.each<[string, unknown, unknown, string[]]>([
  ['stays', fixed(9_000), fixed(9_000), []],
  ['is random', () => 9_000 + 9e6 * Math.random(), () => 9_000 + 9e6 * Math.random(), []],
  ['has only another text', () => 9_000, fixed(9_000), []],
  ['captures another value', fixed(9_000), fixed(8_000), keeps],
  ['reads the event', () => 9_000, ({ event }: any) => event.ms, keeps],
])('judges a delay function that %s', async (_, old, next, expected) => {
  expect((await plan(timed({ due: old }), timed({ due: next }))).lines).toEqual(expected);
});

it('lists a delayed event whose function has changed', async () => {
  const open = { entry: raise({ type: 'ring' }, { delay: 'due' as never }) };
  const { lines } = await plan(timed({ due: () => 9_000 }, open), timed({ due: () => 8 }, open));
  expect(lines).toEqual(['5 keep the deadline of the timer ring']);
});

it('a delay function with a new name moves its timers', async () => {
  const renamed = timed({ soon: () => 8_000 }, { after: { soon: 'late' } });
  const { lines } = await plan(timed({ due: () => 9_000 }), renamed);
  expect(lines).toEqual(['5 reschedule the timer after soon in open']);
});

it('names a machine that begins to read its input', async () => {
  const reading = chart({}, { context: ({ input }: any) => ({ price: input.price }) });
  const { group, machines } = await plan(priced, reading);
  const report = await findUnfitInstances(machines, actorAdmin(group.connection));
  expect(report.newWorkflows).toEqual(['m']);
});

it('names no field that a context spreads from its input', async () => {
  const context = ({ input }: any) => ({ ...input, fee: 0 });
  expect((await planAtLevel9(priced, chart({}, { context }))).lines).toEqual([
    '5 lack context.fee',
  ]);
});
