import { expect, it, vi } from 'vitest';
import { createMachine, fromPromise, fromTransition } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import type { Instance } from '../../model/state/instance.js';
import { StoredCharts } from '../../model/state/storedCharts.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { instance as linkTo } from '../messages/instanceLogic.js';
import { oncePerShape } from './fittingShapes.js';
import { chartSetOf } from './skeleton.js';

const open = { after: { 5: 'paid' }, on: { remind: {} } };

function chartsOf({ child = { a: {}, b: {} }, version = 1, ...edits }: Record<string, any>) {
  const states = JSON.parse(JSON.stringify({ open, paid: {}, empty: {}, ...edits }));
  const actors = {
    job: fromPromise(async () => {}),
    child: createMachine({ initial: 'a', states: child }),
  };
  const machine = createMachine({ initial: 'open', states }, { actors, delays: { due: () => 1 } });
  return chartSetOf(versionCodeOf(machine, version));
}

/** 100 instances of three shapes: 50 are paid, and half of the open ones await a reminder. */
const instances = Array.from({ length: 100 }, (_, n) => ({
  address: `m/${n}`,
  release: 1,
  text: JSON.stringify({ status: 'active', value: n < 50 ? 'open' : 'paid', context: { n } }),
  timers: [{ event: { type: n < 25 ? 'remind' : 'xstate.after.5' } }],
  activities: [],
})) as unknown as Instance[];

const history = { past: { type: 'history' } };

it.each([
  ['an added transition', 0, { paid: { on: { refund: 'open' } } }],
  ['an added transition of a child', 0, { child: { a: { on: { go: 'b' } }, b: {} } }],
  ['a removed transition', 3, { open: { after: open.after } }],
  ['an added state', 3, { refunded: { invoke: { src: 'job' } } }],
  ['a removed state without instances', 3, { empty: undefined }],
  ['another delay', 3, { open: { ...open, after: { 6: 'paid' } } }],
  ['a new invocation', 52, { paid: { invoke: { src: 'job' } } }],
  ['a new computed delay', 52, { paid: { after: { due: 'open' } } }],
  ['a new `always`', 52, { paid: { always: 'open' } }],
  ['a new substate', 52, { paid: { initial: 'a', states: { a: {} } } }],
  ['a removed state of a child', 100, { child: { a: {} } }],
  ['a removed state that a history may name', 100, { ...history, empty: undefined }],
  ['a new version', 100, { version: 2 }],
])('the check of %s tries %i of 100 instances', (_, expected, edit) => {
  const charts = StoredCharts.first(chartsOf('past' in edit ? history : {}), true);
  expect(instances.filter(oncePerShape({ charts }, chartsOf(edit), () => true))).toHaveLength(
    expected,
  );
});

it('an edit of transitions needs no check of an instance without timers', () => {
  const charts = StoredCharts.first(chartsOf({}), true);
  const check = oncePerShape({ charts }, chartsOf({ open: { after: open.after } }), () => true);
  expect(check({ ...instances[0]!, timers: [] })).toBe(false);
});

it('tries each instance of a shape that does not fit', () => {
  const charts = StoredCharts.first(chartsOf({}), true);
  const check = oncePerShape({ charts }, chartsOf({ open: {} }), () => {
    throw new Error('unfit');
  });
  for (const instance of instances.slice(0, 2)) expect(() => check(instance)).toThrow('unfit');
});

const [first, second] = [fromPromise(async () => 1), fromPromise(async () => 2)];

it.each<[string, object, object, number]>([
  ['nothing else', {}, {}, 2],
  [
    'a new region',
    { type: 'parallel', states: { a: {} } },
    { type: 'parallel', states: { a: {}, b: {} } },
    3,
  ],
  [
    'swapped inline logic',
    { invoke: [{ src: first }, { src: second }] },
    { invoke: [{ src: second }, { src: first }] },
    3,
  ],
  [
    'a reducer that becomes a link',
    { invoke: { src: fromTransition(() => 0, 0) } },
    { invoke: { src: linkTo('m') } },
    3,
  ],
])('with %s, instances of two shapes are tried as needed', (_, before, after, count) => {
  const charts = StoredCharts.first(
    chartSetOf(versionCodeOf(createMachine({ ...before, on: { gone: {} } }))),
    true,
  );
  const onSkipped = vi.fn();
  const check = oncePerShape(
    { charts },
    chartSetOf(versionCodeOf(createMachine(after))),
    () => 'growth',
    onSkipped,
  );
  const running = ['a', 'a', 'b'].map((source, id) => ({
    ...instances[0]!,
    activities: [{ source, id }] as never,
  }));
  expect([running.filter(check).length, onSkipped.mock.calls]).toEqual([
    count,
    count === 2 ? [['growth']] : [],
  ]);
});

it('remembers at most 10,000 shapes', slow, () => {
  const charts = StoredCharts.first(
    chartSetOf(versionCodeOf(createMachine({ on: { a: {} } }))),
    true,
  );
  const check = oncePerShape({ charts }, chartSetOf(versionCodeOf(createMachine({}))), () => true);
  const isTried = (n: number) =>
    check({ ...instances[0]!, timers: [{ event: { type: `e${n}` } }] as never });
  for (let n = 1; n <= 10_001; n++) isTried(n);
  expect([10_000, 10_001].map(isTried)).toEqual([false, true]);
});
