/**
 * The lint rules about a state that waits for its actor forever.
 *
 * A way out of a state is a transition that exits it, or that sends an event to the machine's
 * parent, which may then stop the machine. As in `flowRules.ts`, any event can arrive, so a state
 * with a way out for some event of the application never counts as stuck.
 */
import {
  builtInActionTypes,
  implementationsOf,
  isBuiltInAction,
  isPromiseLogic,
  parseBuiltInEvent,
} from '../../machines/xstate/xstateInternals.js';
import { type ChartState, type ChartTransition, statesOf } from '../chart.js';
import { sourceOf } from '../functionSource.js';
import { isOnDone } from './chartGraph.js';
import { fieldsOf, keysOf, type LintContext, referencedName, type Use } from './lintContext.js';

/** A message lists no more states of a child than this. */
const namesMax = 3;

export function checkHangs(context: LintContext): void {
  for (const state of context.graph.reachable()) {
    for (const [index, { id }] of state.invokes.entries()) {
      const outcomes = state.transitions.filter(({ type }) => {
        const { kind, about, isOfActor } = parseBuiltInEvent(type) ?? {};
        return isOfActor === true && about === id && kind !== 'snapshot';
      });
      if (!waitsOnlyFor(context, state, outcomes)) continue;
      checkOutcomes(context, state, index, outcomes);
      if (outcomes.some((item) => item.trigger === 'done' && exits(context, state, state, item)))
        checkChild(context, state, index);
    }
  }
}

/** Whether some of the transitions exit a state, which has no other way out. */
function waitsOnlyFor(
  context: LintContext,
  state: ChartState,
  outcomes: readonly ChartTransition[],
): boolean {
  const { graph } = context;
  const ancestors = graph.lineageOf(state).slice(1);
  const blocksAncestors = ancestors[0]?.type === 'compound' && state.type !== 'final';
  const hasWayOut = (source: ChartState) =>
    source.transitions.some(
      (item) =>
        !outcomes.includes(item) &&
        !(isOnDone(item) && blocksAncestors && ancestors.includes(source)) &&
        isWayOut(context, state, source, item),
    );
  return (
    outcomes.some((item) => exits(context, state, state, item)) &&
    !graph.states.some((source) => graph.coincides(source, state) && hasWayOut(source))
  );
}

function isWayOut(
  context: LintContext,
  state: ChartState,
  source: ChartState,
  transition: ChartTransition,
): boolean {
  return (
    exits(context, state, source, transition) ||
    context
      .actionsOf(source)
      .some((use) => use.transition === transition && mayReachParent(context, use))
  );
}

/** Whether a transition of `source` exits `state`, even if only to enter it again. */
function exits(
  { graph }: LintContext,
  state: ChartState,
  source: ChartState,
  transition: ChartTransition,
): boolean {
  if (source === state)
    return state.states.length === 0
      ? !transition.isInternal
      : transition.reenters || graph.leadsOutOf(state, transition);
  if (graph.lineageOf(state).includes(source)) return transition.targets.length > 0;
  return graph.leadsOutOf(graph.regionBeside(source, state) ?? state, transition);
}

/** Whether an action may send an event to the machine's parent, or make the machine fail. */
function mayReachParent(context: LintContext, use: Use): boolean {
  const name = referencedName(use.value) ?? '';
  if ([name, implementationsOf(context.machine).actions[name]].some(context.written.isUnknown))
    return true;
  const action = context.resolve('actions', use.value);
  if (action?.type === builtInActionTypes.sendTo)
    return typeof action.to !== 'string' || action.to === '#_parent';
  const code = action?.collect ?? action;
  return (
    mayFail(context, use) ||
    (typeof code === 'function' && /\.send(?:Parent|To)?\(/u.test(sourceOf(code)))
  );
}

/** The loader keeps no arguments of XState 4's `pure` and `choose`, which may hold `escalate`. */
function mayFail(context: LintContext, { value }: Use): boolean {
  const action = context.resolve('actions', value);
  if (typeof action !== 'function') return 'removedCreator' in fieldsOf(action ?? value);
  return !isBuiltInAction(action) && /\bthrow\b/u.test(sourceOf(action));
}

/** Reports a result or error after which the machine is still in the state. */
function checkOutcomes(
  context: LintContext,
  state: ChartState,
  index: number,
  outcomes: readonly ChartTransition[],
): void {
  // A state that handles other events may be meant to outlive its actor.
  const transitions = statesOf(state).flatMap((item) => item.transitions);
  if (transitions.length > outcomes.length) return;
  const { id, actor } = state.invokes[index]!;
  for (const [trigger, key, outcome] of [
    ['done', 'onDone', `the result of ${actor}`],
    ['error', 'onError', `an error of ${actor}`],
  ] as const) {
    const report = (reason: string, remedy: string, item?: ChartTransition) =>
      context.report(
        'stuck-state',
        { state, keys: item ? keysOf(state, item) : ['invoke', index] },
        `${outcome} ${reason}, and nothing else leaves the state; ${remedy}`,
      );
    const candidates = outcomes.filter((item) => item.trigger === trigger);
    const staying = candidates.find((item) => !isWayOut(context, state, state, item));
    const [first, second] = candidates;
    if (staying?.targets.length === 0)
      report('takes a transition without a target', `give ${key} a target`, staying);
    else if (staying !== undefined)
      report('leads back to the state', `add reenter: true to ${key}`, staying);
    // Several guards usually cover every case. An error that no guard takes fails the machine.
    else if (trigger === 'done' && first?.guard !== undefined && second === undefined)
      report(
        `has no transition if [${first.guard}] is false`,
        `add an ${key} without a guard`,
        first,
      );
    // A missing `onError` is left to `unhandled-error`.
    else if (!first && trigger === 'done' && hasResult(context, state, id))
      report('has no transition', 'add onDone');
  }
}

function hasResult(context: LintContext, state: ChartState, actorId: string): boolean {
  const logic = context.logicOf(state, actorId);
  return context.childOf(state, actorId)?.graph.canEnd() ?? isPromiseLogic(logic);
}

/** Reports the states of an invoked machine from which it can neither end nor fail. */
function checkChild(context: LintContext, state: ChartState, index: number): void {
  const { id, actor } = state.invokes[index]!;
  const child = context.childOf(state, id);
  if (child === undefined) return;
  const { graph } = child;
  const failing = graph.states.filter((item) =>
    child.actionsOf(item).some((use) => mayFail(child, use)),
  );
  const isStuck = (start: ChartState): boolean => {
    const reached = graph.reachable(undefined, start);
    return !graph.canEnd(reached) && !failing.some((item) => reached.has(item));
  };
  const report = (fault: string, remedy: string) =>
    context.report(
      'stuck-child',
      { state, keys: ['invoke', index] },
      `the state waits only for onDone, but ${actor} ${fault}; ${remedy}`,
    );
  if (isStuck(graph.states[0]!))
    return report('never ends', 'give it a top-level final state that it can reach');
  const names = [...graph.reachable()]
    .filter((item) => item.states.length === 0 && item.type !== 'history' && isStuck(item))
    .map((item) => child.nameOf(item));
  if (names.length === 0) return;
  const others = names.length > namesMax ? ` or ${names.length - namesMax} more` : '';
  report(
    `cannot end once it is in ${names.slice(0, namesMax).join(' or ')}${others}`,
    'lead from there to a top-level final state, or send an event that leaves this state',
  );
}
