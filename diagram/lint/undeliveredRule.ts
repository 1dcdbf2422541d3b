/**
 * The lint rule about `@undelivered`. A replicated machine gets that event both for a returned
 * message and for the output of a child instance that has missed its cancellation. A handler can
 * confuse the two if its state can be active after a message was sent, and after a child started.
 */
import { fieldsOf } from '../../machines/xstate/computedEvent.js';
import { linkDefinitionOf, messageType } from '../../machines/xstate/replicatedParts.js';
import { builtInActionTypes } from '../../machines/xstate/xstateInternals.js';
import type { ChartState } from '../chart.js';
import { keysOf, type LintContext, type Use } from './lintContext.js';

const message =
  '@undelivered takes both a returned message and the late output of a child instance; ' +
  "add a guard that compares event.event.type with '@cancelled'";

export function checkUndelivered(context: LintContext): void {
  const { states } = context.graph;
  const children = states.flatMap((state) => childrenOf(context, state));
  if (children.length === 0) return;
  const sends = ({ value }: Use): boolean => {
    const action = context.resolve('actions', value);
    if (action?.type === builtInActionTypes.sendTo)
      return children.some(({ id }) => id === action.to);
    return fieldsOf(action?.event)?.type === messageType;
  };
  const afterChild = statesFrom(context, children);
  const afterMessage = statesFrom(
    context,
    states.flatMap((state) => context.actionsOf(state)).filter(sends),
  );
  for (const state of states.filter((item) => afterChild.has(item) && afterMessage.has(item))) {
    const transition = state.transitions.find(({ type }) => type === '@undelivered');
    if (transition === undefined) continue;
    const { guard, actions } = context.definitionOf(state, transition);
    if (guard === undefined && transition.targets.length + actions.length > 0)
      context.report('mixed-undelivered', { state, keys: keysOf(state, transition) }, message);
  }
}

interface Child {
  readonly state: ChartState;
  readonly id: unknown;
}

/** Returns the child instances that a state invokes or spawns. */
function childrenOf(context: LintContext, state: ChartState): readonly Child[] {
  const invoked = state.invokes.map(({ id }) => ({ state, id, logic: context.logicOf(state, id) }));
  const spawned = context.actionsOf(state).map(({ value }) => {
    const { id, src } = context.resolve('actions', value) ?? {};
    return { state, id, logic: context.resolve('actors', src) };
  });
  return [...invoked, ...spawned].filter(({ logic }) => linkDefinitionOf(logic) !== undefined);
}

/** Returns the states that may be active together with one of the places, or afterwards. */
function statesFrom(
  { graph }: LintContext,
  places: readonly { readonly state: ChartState }[],
): ReadonlySet<ChartState> {
  const entered = new Set(places.map(({ state }) => state));
  const active = new Set<ChartState>();
  for (const state of entered) {
    for (const other of graph.states) {
      if (active.has(other) || !graph.coincides(state, other)) continue;
      active.add(other);
      for (const id of other.transitions.flatMap(({ targets }) => targets)) {
        const [target, parent] = graph.lineageOf(id);
        entered.add(target!.type === 'history' ? parent! : target!);
      }
    }
  }
  return active;
}
