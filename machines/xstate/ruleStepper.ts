/**
 * Runs a statechart of rules synchronously: each event yields the next snapshot and its effects.
 *
 * XState's exported `transition()` creates an actor on every call. A stepper reuses one scope and
 * calls the machine's `transition` directly, as an actor does. `stepper.test.ts` checks that both
 * behave the same.
 */
import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import { pushAll } from '../basics/arrays.js';
import { type RuleTable, ruleTable, type TransitionListener } from './ruleTable.js';
import { hasKnownFields, inertScope, innermostNode, withContext } from './xstateInternals.js';

export interface RuleStepper<S, F> {
  snapshot: S;
  step(event: EventObject): readonly F[];
  resume(from: S): void;
}

/** Creates a stepper and its initial effects. `merge` applies a rule's patch to a context. */
export function createRuleStepper<S extends AnyMachineSnapshot, F>(
  machine: AnyStateMachine,
  input: unknown,
  merge: (context: S['context'], patch: Partial<S['context']>) => S['context'],
): { stepper: RuleStepper<S, F>; effects: readonly F[] } {
  let effects: F[] = [];
  const scope = inertScope(machine, input, (action) => {
    if (action.type !== 'perform') return;
    pushAll(effects, (action.params as { effects: readonly F[] }).effects);
  });
  let snapshot = machine.getInitialSnapshot(scope, input) as S;
  if (snapshot.status === 'error') throw snapshot.error;
  const { onTransition } = machine as TransitionListener;
  // The fast path copies snapshots, so it needs to know all their fields.
  const tableOf = hasKnownFields(snapshot) ? activeRuleTable : () => undefined;
  let table = tableOf(snapshot);

  /**
   * Handles an event without XState in the common case: a transition with no target and a single
   * action. If the transition needs XState, returns false and has no side effects.
   */
  const tryFastStep = (event: EventObject): boolean => {
    if (table === undefined) return false;
    const { context } = snapshot;
    const guardArgs = { context, event: event as never };
    for (const { transition, guard, rule } of table.get(event.type) ?? []) {
      if (guard !== undefined && !guard(guardArgs)) continue;
      if (rule === undefined) return false;
      onTransition?.(transition);
      const outcome = rule(context, guardArgs.event);
      for (const effect of outcome.effects) effects.push(effect as F);
      stepper.snapshot = snapshot = withContext(snapshot, merge(context, outcome.patch as never));
      break;
    }
    return true;
  };
  // A getter would make V8 keep this object as a dictionary.
  const stepper: RuleStepper<S, F> = {
    snapshot,
    step(event) {
      effects = [];
      if (!tryFastStep(event)) stepper.resume(machine.transition(snapshot, event, scope) as S);
      return effects;
    },
    resume(from) {
      stepper.snapshot = snapshot = from;
      table = tableOf(from);
    },
  };
  return { stepper, effects };
}

function activeRuleTable(snapshot: AnyMachineSnapshot): RuleTable | undefined {
  const state = innermostNode(snapshot);
  return state && ruleTable(state);
}
