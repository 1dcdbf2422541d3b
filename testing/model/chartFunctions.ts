/** Finds the user's functions that a model runs: guards, delays, assigners, inputs and outputs. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { fieldsOf } from '../../machines/computedEvent.js';
import { implementationsOf } from '../../machines/xstateInternals.js';
import { argumentUsesOf } from './argumentUses.js';
import { statesIn } from './model.js';

/** XState's own actions and guards are functions that hold their arguments beside these keys. */
export const builtInKeys = ['resolve', 'retryResolve', 'execute', 'check'];

export function isBuiltIn(code: object): boolean {
  return (
    (Object.hasOwn(code, 'resolve') && String(Object(code).type).startsWith('xstate.')) ||
    (Object.hasOwn(code, 'check') && ('guards' in code || 'stateValue' in code))
  );
}

/** Returns the functions in a part of a configuration. Strings are looked up in `named`. */
export function functionsIn(
  part: unknown,
  named: Readonly<Record<string, unknown>> = {},
): object[] {
  const found: object[] = [];
  const parts = new Set<any>([part]);
  for (const item of parts) {
    if (typeof item === 'string' && Object.hasOwn(named, item)) parts.add(named[item]);
    if (Object(item) !== item || 'getInitialSnapshot' in item || 'sessionId' in item) continue;
    const isFunction = typeof item === 'function';
    if (isFunction && fieldsOf(item) !== undefined) parts.add(fieldsOf(item));
    else if (isFunction && !isBuiltIn(item)) found.push(item);
    else
      for (const [key, { value }] of Object.entries(Object.getOwnPropertyDescriptors(item)))
        if (!isFunction || ![...builtInKeys, 'prototype', 'name'].includes(key)) parts.add(value);
  }
  return found;
}

export function transitionsOf({
  transitions,
  always = [],
}: AnyStateNode): AnyTransitionDefinition[] {
  return [...transitions.values(), always].flat();
}

export function runningFunctionsOf(machine: AnyStateMachine): object[] {
  const { actions, guards, delays } = implementationsOf(machine);
  const states = statesIn(machine.root);
  const transitions = states.flatMap(transitionsOf);
  const allActions: unknown[] = [
    ...Object.values(actions),
    ...states.flatMap(({ entry, exit, initial }) => [...entry, ...exit, ...initial.actions]),
    ...transitions.flatMap((it) => it.actions),
  ];
  return functionsIn([
    guards,
    delays,
    allActions.filter((action) => typeof action !== 'function' || isBuiltIn(action)),
    transitions.map(({ guard }) => guard),
    states.map(({ output, invoke }) => [output, invoke.map(({ input }) => input)]),
  ]);
}

/** Whether a machine looks at its input, in `context` or through the initial event. */
export function readsInput(machine: AnyStateMachine): boolean {
  const { context } = machine.config;
  const uses = typeof context === 'function' ? argumentUsesOf(context) : [];
  if (uses.some(({ path: [, key], name }) => (key ?? name ?? 'input') === 'input')) return true;
  const initialStates = (node: AnyStateNode): AnyStateNode[] => [
    node,
    ...Object.values(node.states)
      .filter((child) => node.type === 'parallel' || node.initial.target.includes(child))
      .flatMap(initialStates),
  ];
  const { actions, guards } = implementationsOf(machine);
  const parts = initialStates(machine.root).map(({ entry, always = [], invoke }) => [
    entry,
    always.map((it) => [it.guard, it.actions]),
    invoke.map(({ input }) => input),
  ]);
  return functionsIn(parts, { ...actions, ...guards })
    .flatMap(argumentUsesOf)
    .some(({ path }) => path[1] === 'event' && path[2] === 'input');
}

/** Whether events of these types lead to the same states, whatever the context holds. */
export function ignoresData(machine: AnyStateMachine, types: readonly string[]): boolean {
  const states = statesIn(machine.root);
  const transitions = states
    .flatMap(transitionsOf)
    .filter(
      ({ eventType }) => types.includes(eventType) || /^$|\*|^xstate\.done\.state/u.test(eventType),
    );
  const named: Readonly<Record<string, unknown>> = implementationsOf(machine).actions;
  const actions = [
    ...states.flatMap(({ entry, exit, initial }) => [...entry, ...exit, ...initial.actions]),
    ...transitions.flatMap((it) => it.actions),
  ].map((it: any) => Object(typeof it === 'function' ? it : named[it.type ?? it]));
  return (
    transitions.every(({ guard }) => guard === undefined) &&
    actions.every((it) => !isBuiltIn(it) || /^xstate\.(?:assign|log|emit)$/u.test(it.type))
  );
}

/** Whether an `always` guard of a state looks at the event. XState shows it unhandled ones too. */
export function guardsAnyEvent({ always, machine }: AnyStateNode): boolean {
  if (always === undefined) return false;
  return functionsIn(
    always.map(({ guard }) => guard),
    implementationsOf(machine).guards,
  )
    .flatMap(argumentUsesOf)
    .some(({ path: [position = '0', key = 'event'] }) => position === '0' && key === 'event');
}
