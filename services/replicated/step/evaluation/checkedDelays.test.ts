import { expect, it } from 'vitest';
import { createMachine, enqueueActions, raise, sendTo } from 'xstate';
import { parseState } from '../../model/packing/packedState.js';
import { replicate } from '../../replicate.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';

const end = { type: 'end' };
const toSelf = ({ self }: any) => self;

function machineOf(waiting: object, grace: unknown) {
  const states = { idle: { on: { go: 'waiting' } }, waiting, over: {} };
  const implementations = {
    delays: { grace },
    actions: { later: raise(end, { delay: 'grace' as never }) },
  };
  return createMachine({ initial: 'idle', on: { end: '.over' }, states }, implementations as never);
}

function stateAfter(waiting: object, grace: unknown, checksDelays = true): unknown {
  const hosted = versionCodeOf(machineOf(waiting, grace)).machines.get('m')!;
  const context = { at: 0, seed: 0, checksDelays };
  return hosted.step(hosted.begin('k', context).state, { type: 'go' }, context)!.state.value;
}

const forms: [string, string, (delay: any) => object][] = [
  ['after', "'grace'", () => ({ after: { grace: 'over' } })],
  ['a named action', "'grace'", () => ({ entry: 'later' })],
  ['raise', 'of end', (delay) => ({ entry: raise(end, { delay }) })],
  ['sendTo', 'of end', (delay) => ({ entry: sendTo(toSelf, end, { delay }) })],
  [
    'a transition',
    'of end',
    (delay) => ({
      initial: 'a',
      states: { a: { always: { target: 'b', actions: raise(end, { delay }) } }, b: {} },
    }),
  ],
  [
    'enqueueActions',
    'of end',
    (delay) => ({ entry: enqueueActions(({ enqueue }) => enqueue.raise(end, { delay })) }),
  ],
];

it.each(forms)('%s refuses a delay that is not a number', (_, name, stateOf) => {
  const kinds = { undefined, null: null, text: '5', NaN: Number.NaN, 'a Date': new Date(0) };
  for (const [kind, value] of Object.entries(kinds)) {
    const delay = () => value;
    expect(() => stateAfter(stateOf(delay), delay)).toThrow(`the delay ${name} is ${kind};`);
  }
  const valid = () => 5;
  expect(stateAfter(stateOf(valid), valid)).not.toBe('over');
});

it.each(forms)('%s fires at once below feature level 10', (_, __, stateOf) => {
  const delay = () => undefined;
  expect(stateAfter(stateOf(delay), delay, false)).toBe('over');
});

it('refuses a constant that is not a number, and accepts an action without a delay', () => {
  const raising = (delay: any) => stateAfter({ entry: raise(end, { delay }) }, 5);
  expect(() => raising(new Date(0))).toThrow('is a Date');
  expect(() => raising('5000')).toThrow("the delay '5000' is undefined");
  expect(raising(undefined)).toBe('over');
});

it('a group leaves the instance as it was', () => {
  const m = machineOf({ after: { grace: 'over' } }, () => undefined);
  const group = new InstantGroup(replicate({ m }));
  for (const type of ['look', 'go']) group.send('k', type);
  expect(parseState(group.store.get('m/k')!.text).value).toBe('idle');
});
