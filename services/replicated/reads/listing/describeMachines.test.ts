import { expect, it } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { definitionOf, replicate } from '../../replicate.js';
import { InstanceViews } from '../instanceViews.js';
import { describeMachines, outlineOf } from './describeMachines.js';
import { followUpEventsOf } from './followUpEvents.js';

it('each machine is described with the number of its own instances', () => {
  const views = new InstanceViews(
    definitionOf(replicate({ a: createMachine({}), b: createMachine({}) })),
  );
  const text = '{"status":"active","value":{},"context":{}}';
  views.store.change({
    address: 'a/k',
    text,
    timers: [],
    activities: [],
    release: 1,
    lastNumber: 0,
  });
  expect(describeMachines(views)).toMatchObject([{ total: 1, isPartial: false }, { total: 0 }]);
});

it('an outline has the initial states, and the state within which each transition stays', () => {
  const on = { stay: {}, next: { target: 'y', guard: () => true }, leave: '#b', back: 'past' };
  const a = { initial: 'x', states: { x: { on }, y: {}, past: { type: 'history' } } };
  const { root } = createMachine({ initial: 'a', states: { a, b: { id: 'b' } } } as never);
  expect(outlineOf(root)).toMatchObject({
    initial: ['a', 'a.x'],
    rules: [
      { type: 'stay', domain: 'a.x', isGuarded: false, arrows: [] },
      { type: 'next', domain: 'a', isGuarded: true, arrows: [0] },
      { type: 'leave', domain: '', restoresHistory: false },
      { type: 'back', domain: 'a', restoresHistory: true },
    ],
  });
});

it.each([
  ['a raise', { entry: raise({ type: 'a' }) }, ['a']],
  ['a named raise', { entry: 'raiseB' }, ['b']],
  ['a delayed raise', { entry: raise({ type: 'a' }, { delay: 1 }) }, []],
  ['code that uses self', { entry: assign(({ self }) => ({ self })) }, ['a', 'b']],
  ['a child machine', { invoke: { src: createMachine({}) } }, ['a', 'b', 'xstate.done.actor.c']],
])('with %s, a step may go on with the events that it can cause', (_, config, expected) => {
  const { root } = createMachine(config as never, { actions: { raiseB: raise({ type: 'b' }) } });
  const types = ['', 'a', 'b', 'xstate.after.1.m', 'xstate.done.actor.c'];
  expect(types.filter(followUpEventsOf(root))).toEqual(['', ...expected]);
});
