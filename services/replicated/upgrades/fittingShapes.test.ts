import { expect, it } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import type { Instance } from '../state/instance.js';
import { StoredCharts } from '../state/storedCharts.js';
import { releaseOf } from '../testSupport/drafts.fixture.js';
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
  return chartSetOf(releaseOf(machine, version));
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

it('tries each instance of a shape that does not fit', () => {
  const charts = StoredCharts.first(chartsOf({}), true);
  const check = oncePerShape({ charts }, chartsOf({ open: {} }), () => {
    throw new Error('unfit');
  });
  for (const instance of instances.slice(0, 2)) expect(() => check(instance)).toThrow('unfit');
});
