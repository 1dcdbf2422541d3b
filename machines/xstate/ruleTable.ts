/**
 * Builds and caches a transition table for each state, with guard and action names resolved to
 * functions. The table avoids the lookups that XState repeats for every event.
 */
import type { AnyStateNode } from 'xstate';
import type { ServerContext, ServerEvent } from '../state/context.js';
import type { RuleAction } from './rule.js';
import {
  type BuiltInFunction,
  implementationsOf,
  type TransitionDefinition,
  transitionsByEvent,
} from './xstateInternals.js';

export interface ResolvedTransition {
  readonly transition: TransitionDefinition;
  readonly guard: ((args: { context: ServerContext; event: ServerEvent }) => boolean) | undefined;
  /**
   * The pure function behind the transition's action, for calling directly. Set only if the
   * transition has no target and exactly one action. XState runs all other transitions.
   */
  readonly rule: RuleAction['rule'] | undefined;
}

export type RuleTable = ReadonlyMap<string, readonly ResolvedTransition[]>;

/** An optional hook on a machine, called for each transition that takes the stepper's fast path. */
export interface TransitionListener {
  readonly onTransition?: (transition: TransitionDefinition) => void;
}

const tables = new WeakMap<AnyStateNode, RuleTable | undefined>();

/**
 * Returns the transitions of a state and its ancestors by event type, in priority order. Returns
 * undefined if any of those transitions is eventless or matches events with a wildcard.
 */
export function ruleTable(state: AnyStateNode): RuleTable | undefined {
  if (!tables.has(state)) tables.set(state, buildTable(state));
  return tables.get(state);
}

function buildTable(innermost: AnyStateNode): RuleTable | undefined {
  const table = new Map<string, readonly ResolvedTransition[]>();
  for (let state: AnyStateNode | undefined = innermost; state; state = state.parent) {
    if (state.always !== undefined && state.always.length > 0) return undefined;
    for (const [type, transitions] of transitionsByEvent(state)) {
      if (type.includes('*')) return undefined;
      const resolved = transitions.map((transition) => resolveTransition(innermost, transition));
      table.set(type, [...(table.get(type) ?? []), ...resolved]);
    }
  }
  return table;
}

function resolveTransition(
  { machine }: AnyStateNode,
  transition: TransitionDefinition,
): ResolvedTransition {
  const { guards, actions } = implementationsOf(machine);
  const guard = typeof transition.guard === 'string' ? guards[transition.guard] : undefined;
  if (transition.guard !== undefined && !isPlainGuard(guard))
    return { transition, guard: undefined, rule: undefined };
  const [name, ...otherActions] = transition.actions;
  const isTargetless = transition.target === undefined && !transition.reenter;
  const action =
    isTargetless && typeof name === 'string' && otherActions.length === 0
      ? actions[name]
      : undefined;
  return {
    transition,
    guard: guard as ResolvedTransition['guard'],
    rule: (action as RuleAction | undefined)?.rule,
  };
}

/** Whether a guard is directly callable. `and`, `or`, `not` and `stateIn` need XState. */
function isPlainGuard(guard: unknown): boolean {
  if (typeof guard !== 'function') return false;
  const { guards, stateValue } = guard as BuiltInFunction;
  return guards === undefined && stateValue === undefined;
}
