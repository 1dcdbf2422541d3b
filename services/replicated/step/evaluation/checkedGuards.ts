/**
 * Makes a guard that returns a promise throw, where XState would take its transition.
 * `validateMachine` finds `async` functions, but only a call shows that a plain function does so.
 *
 * Limit: an inline guard in the `check` of `enqueueActions` is not part of the chart.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import {
  implementationsOf,
  transitionsByEvent,
} from '../../../../machines/xstate/xstateInternals.js';
import { isPromise } from '../../model/synchronous.js';
import { running } from '../../sandbox/stepContext.js';

const writtenByChecked = new WeakMap<object, unknown>();

/** Replaces the guards of a machine in place, so it must be a copy of the user's machine. */
export function checkGuardsOf(copy: AnyStateMachine): void {
  const named = Object.entries(implementationsOf(copy).guards).map(([name, guard]) => [
    name,
    checked(guard),
  ]);
  Object.assign(implementationsOf(copy), { guards: Object.fromEntries(named) });
  const nodes: AnyStateNode[] = [copy.root];
  for (const node of nodes) {
    for (const child of Object.values<AnyStateNode>(node.states)) nodes.push(child);
    for (const transition of [...transitionsByEvent(node).values(), node.always ?? []].flat())
      Object.assign(transition, { guard: checked(transition.guard) });
  }
}

/** Returns a guard as the user has written it, for code that names or compares guards. */
export function writtenGuard(guard: unknown): unknown {
  return writtenByChecked.get(guard as object) ?? guard;
}

function checked(guard: unknown): unknown {
  if (typeof guard !== 'function') return guard;
  const replacement = (args: unknown, params: unknown): unknown => {
    const result: unknown = guard(args, params);
    if (isPromise(result) && running.step?.context.refusesAsyncGuards === true)
      throw new TypeError('the guard returned a promise, but must be synchronous');
    return result;
  };
  writtenByChecked.set(replacement, guard);
  if (!('check' in guard)) return replacement;
  // XState evaluates `and`, `or`, `not` and `stateIn` from their fields.
  const { guards } = guard as { readonly guards?: readonly unknown[] };
  return Object.assign(replacement, guard, guards && { guards: guards.map(checked) });
}
