import { expect, it } from 'vitest';
import { createMachine, not } from 'xstate';
import { rule } from './rule.js';
import { ruleTable } from './ruleTable.js';

const inner = () => ({ patch: {}, effects: [] });
const outer = () => ({ patch: {}, effects: [] });
const holds = () => true;

function tableOf(stateConfig: object) {
  const machine = createMachine(
    { initial: 'a', states: { a: stateConfig, b: {} }, on: { go: { actions: 'outer' } } },
    {
      actions: { inner: rule(inner), outer: rule(outer), plain: () => {} },
      guards: { holds, fails: not('holds') },
    },
  );
  return ruleTable(machine.states.a!);
}

it('lists a state’s transitions before those of its parent', () => {
  expect(tableOf({ on: { go: { guard: 'holds', actions: 'inner' } } })!.get('go')).toMatchObject([
    { guard: holds, rule: inner },
    { guard: undefined, rule: outer },
  ]);
});

it.each([
  ['a target', { target: 'b', actions: 'inner' }],
  ['two rules', { actions: ['inner', 'outer'] }],
  ['an action that is not a rule', { actions: 'plain' }],
  ['a composite guard', { guard: 'fails', actions: 'inner' }],
  ['a guard with parameters', { guard: { type: 'holds', params: 1 }, actions: 'inner' }],
])('leaves a transition with %s to XState', (_, go) => {
  const [first] = tableOf({ on: { go } })!.get('go')!;
  expect([first!.guard, first!.rule]).toEqual([undefined, undefined]);
});

it('leaves a state with eventless or wildcard transitions to XState', () => {
  expect(tableOf({ always: { guard: 'holds', target: 'b' } })).toBeUndefined();
  expect(tableOf({ on: { '*': { actions: 'inner' } } })).toBeUndefined();
});

it('has a table for a state whose list of eventless transitions is empty', () => {
  expect(tableOf({ always: [] })?.get('go')).toMatchObject([{ rule: outer }]);
});
