/** Evaluates the guards of a chart outside its steps, to see what they make of a state. */
import type { AnyStateMachine, EventObject } from 'xstate';
import { statesIn } from '../../../machines/xstate/stateNodes.js';
import { evaluateGuard } from '../../../machines/xstate/xstateInternals.js';
import { type ModelState, transitionsOf } from '../model/model.js';

const guardedByMachine = new WeakMap<AnyStateMachine, ReturnType<typeof transitionsOf>>();

/** Returns the result of every guard of a state's machines, for those of `events` that it sees. */
export function guardResults(
  { snapshot, children = [] }: ModelState,
  events: readonly EventObject[],
): string {
  let results = '';
  for (const own of [snapshot, ...children]) {
    const { machine } = own;
    if (!guardedByMachine.has(machine))
      guardedByMachine.set(
        machine,
        statesIn(machine.root)
          .flatMap(transitionsOf)
          .filter(({ guard }) => guard !== undefined),
      );
    for (const { guard, eventType } of guardedByMachine.get(machine)!) {
      const seen = events.filter(({ type }) => type === eventType);
      for (const event of seen.length > 0 ? seen : [{ type: eventType }])
        try {
          results += evaluateGuard(guard, own, event) ? '+' : '-';
        } catch {
          results += '?'; // The guard belongs to another state, and needs data that this one lacks.
        }
    }
  }
  return results;
}
