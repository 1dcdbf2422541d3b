/**
 * Runs the server statechart synchronously: each event yields the next snapshot and its effects.
 *
 * XState's exported `transition()` creates an actor on every call. A stepper reuses one scope and
 * calls the machine's `transition` directly, as an actor does. `stepper.test.ts` checks that both
 * behave the same.
 */

import { pushAll } from './arrays.js';
import { patchContext, type ServerEvent, type ServerInput } from './context.js';
import type { Effect } from './effects.js';
import { type RuleTable, ruleTable, type TransitionListener } from './ruleTable.js';
import { type ServerSnapshot, server } from './server.js';
import { hasKnownFields, inertScope, innermostNode, withContext } from './xstateInternals.js';

export interface Stepper {
  readonly snapshot: ServerSnapshot;
  /**
   * Processes one event and returns the effects to perform, in order. The array is valid only until
   * the next step. If an invariant fails, the error propagates and the snapshot is unchanged.
   */
  step(event: ServerEvent): readonly Effect[];
  /**
   * Continues from another snapshot of the same machine, such as an earlier snapshot or the
   * snapshot of another server. A state-space search uses this to try several events from one
   * state.
   */
  resume(from: ServerSnapshot): void;
}

/** Creates a stepper and its initial effects. Tests may pass a `machine` altered by `provide`. */
export function createStepper(
  input: ServerInput,
  machine: typeof server = server,
): { stepper: Stepper; effects: readonly Effect[] } {
  let effects: Effect[] = [];
  const scope = inertScope(machine, input, (action) => {
    if (action.type !== 'perform') return;
    pushAll(effects, (action.params as { effects: readonly Effect[] }).effects);
  });
  let snapshot = machine.getInitialSnapshot(scope, input) as ServerSnapshot;
  if (snapshot.status === 'error') throw snapshot.error;
  const initialEffects = effects;
  const { onTransition } = machine as TransitionListener;
  // The fast path copies snapshots, so it needs to know all their fields.
  const tableOf = hasKnownFields(snapshot) ? activeRuleTable : () => undefined;
  let table = tableOf(snapshot);
  const stepper: Stepper = {
    get snapshot() {
      return snapshot;
    },
    step(event) {
      effects = [];
      const fastSnapshot = table && tryFastStep(table, snapshot, event, effects, onTransition);
      if (fastSnapshot !== undefined) snapshot = fastSnapshot;
      else stepper.resume(machine.transition(snapshot, event, scope) as ServerSnapshot);
      return effects;
    },
    resume(from) {
      snapshot = from;
      table = tableOf(from);
    },
  };
  return { stepper, effects: initialEffects };
}

function activeRuleTable(snapshot: ServerSnapshot): RuleTable | undefined {
  const state = innermostNode(snapshot);
  return state && ruleTable(state);
}

/**
 * Handles an event without XState in the common case: a transition with no target and a single
 * action. This skips the computation of exited and entered states. If the transition needs XState,
 * returns undefined and has no side effects.
 */
function tryFastStep(
  table: RuleTable,
  snapshot: ServerSnapshot,
  event: ServerEvent,
  effects: Effect[],
  onTransition: TransitionListener['onTransition'],
): ServerSnapshot | undefined {
  const { context } = snapshot;
  const guardArgs = { context, event };
  for (const { transition, guard, rule } of table.get(event.type) ?? []) {
    if (guard !== undefined && !guard(guardArgs)) continue;
    if (rule === undefined) return undefined;
    onTransition?.(transition);
    const outcome = rule(context, event);
    for (const effect of outcome.effects) effects.push(effect);
    return withContext(snapshot, patchContext(context, outcome.patch));
  }
  return snapshot;
}
