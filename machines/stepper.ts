/**
 * Steps a server's statechart: one event in; the next snapshot, and what is to be done, out.
 *
 * XState's exported `transition()` builds a whole actor for every call. A stepper keeps one scope
 * and calls the machine's own `transition` with it, which is what an actor does, at an actor's
 * speed (`stepper.test.ts` holds the two against each other).
 */
import type { ServerEvent, ServerInput } from './context.js';
import type { Effect } from './effects.js';
import { changedContext } from './rules/changedContext.js';
import { type LineListener, type RuleTable, ruleTable } from './ruleTable.js';
import { type ServerSnapshot, server } from './server.js';
import { inertScope, innermostNode, withContext } from './xstateInternals.js';

export interface Stepper {
  readonly snapshot: ServerSnapshot;
  /**
   * Takes one event, and answers what is to be done, in order. The list is the stepper's own and is
   * used again by the next step. What an invariant throws reaches the caller, and the snapshot
   * stays as it was.
   */
  step(event: ServerEvent): readonly Effect[];
  /**
   * Goes on from another snapshot: an earlier one, or that of another server, if it is of the same
   * machine. A search that forks steps all its servers so.
   */
  resume(from: ServerSnapshot): void;
}

/**
 * A stepper at its start, and the effects of starting. `machine` may be a mutant made by `provide`.
 */
export function createStepper(
  input: ServerInput,
  machine: typeof server = server,
): { stepper: Stepper; effects: readonly Effect[] } {
  let effects: Effect[] = [];
  const scope = inertScope(machine, input, (action) => {
    if (action.type !== 'perform') return;
    effects.push(...(action.params as { effects: readonly Effect[] }).effects);
  });
  let snapshot = machine.getInitialSnapshot(scope, input) as ServerSnapshot;
  if (snapshot.status === 'error') throw snapshot.error;
  const first = effects;
  const { lineTaken } = machine as LineListener;
  let table = tableOf(snapshot);
  const stepper: Stepper = {
    get snapshot() {
      return snapshot;
    },
    step(event) {
      effects = [];
      const within = table && stepWithin(table, snapshot, event, effects, lineTaken);
      if (within !== undefined) snapshot = within;
      else stepper.resume(machine.transition(snapshot, event, scope) as ServerSnapshot);
      return effects;
    },
    resume(from) {
      snapshot = from;
      table = tableOf(from);
    },
  };
  return { stepper, effects: first };
}

function tableOf(snapshot: ServerSnapshot): RuleTable | undefined {
  const state = innermostNode(snapshot);
  return state && ruleTable(state);
}

/**
 * A step that stays in its state, and whose action is one rule: most of them. What XState does
 * besides the guards and the rule is to find out at length that no state is left or entered.
 * Undefined where there is more to do than that; nothing has happened then.
 */
function stepWithin(
  table: RuleTable,
  snapshot: ServerSnapshot,
  event: ServerEvent,
  effects: Effect[],
  lineTaken: LineListener['lineTaken'],
): ServerSnapshot | undefined {
  const { context } = snapshot;
  const about = { context, event };
  for (const { line, guard, rule } of table.get(event.type) ?? []) {
    if (guard !== undefined && !guard(about)) continue;
    if (rule === undefined) return undefined;
    lineTaken?.(line);
    const outcome = rule(context, event);
    for (const effect of outcome.effects) effects.push(effect);
    return withContext(snapshot, changedContext(context, outcome.patch));
  }
  return snapshot;
}
