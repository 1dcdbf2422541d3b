/** The lint rules about timers, invocations and final states, whose events XState sends itself. */
import { parseBuiltInEvent } from '../../machines/xstate/xstateInternals.js';
import { type ChartState, type ChartTransition, statesOf } from '../chart.js';
import { type ChartGraph, isOnDone, matchesEvent } from './chartGraph.js';
import { fieldsOf, keysOf, type LintContext } from './lintContext.js';

const retryPattern = /retry|restart|reload|refresh|refetch|reconnect|resend|again/iu;

/** Returns the reason why a transition's event cannot arrive, if there is one. */
export function deadReasonOf(
  graph: ChartGraph,
  state: ChartState,
  transition: ChartTransition,
): string | undefined {
  if (graph.endsMachine(state)) return 'the machine ends in this final state';
  if (isOnDone(transition) && !hasFinalState(state)) {
    if (state.type === 'parallel') return 'a region has no final state';
    const remedy = state.invokes.length > 0 ? '; move onDone into invoke' : '';
    return `the state has no final child${remedy}`;
  }
  const { trigger, delay } = transition;
  if (trigger !== 'after' || typeof delay !== 'number') return undefined;
  // The timers of an ancestor start no later than those of the state.
  for (const owner of graph.lineageOf(state)) {
    const earlier = owner.transitions.find(
      (other) =>
        other.trigger === 'after' &&
        typeof other.delay === 'number' &&
        other.delay < delay &&
        alwaysExits(graph, owner, other.type),
    );
    if (earlier !== undefined) return `the state is always left ${earlier.event}`;
  }
  return undefined;
}

function hasFinalState({ type, states }: ChartState): boolean {
  if (type !== 'parallel') return states.some((child) => child.type === 'final');
  return states.every(
    (region) => ['final', 'history'].includes(region.type) || hasFinalState(region),
  );
}

function alwaysExits(graph: ChartGraph, state: ChartState, type: string): boolean {
  const candidates = state.transitions.filter((item) => item.type === type);
  const rivals = [
    ...statesOf(state).slice(1),
    ...graph.states.filter((other) => graph.regionBeside(other, state)),
  ];
  return (
    candidates.some(({ guard }) => guard === undefined) &&
    candidates.every(
      (item) =>
        graph.leadsOutOf(state, item) ||
        item.reenters ||
        (state.type === 'atomic' && !item.isInternal),
    ) &&
    !rivals.some(({ transitions }) => transitions.some((item) => matchesEvent(item.type, type)))
  );
}

/** Reports the transitions to their own state that seem meant to restart its actor or timer. */
export function checkReenter(context: LintContext, state: ChartState): void {
  if (context.written.version !== 5) return;
  for (const transition of state.transitions.filter(({ targets }) => targets.includes(state.id))) {
    const keys = keysOf(state, transition);
    const written = keys.reduce(
      (value: unknown, key) => (key === 0 && !Array.isArray(value) ? value : fieldsOf(value)[key]),
      context.configOf(state),
    );
    // An explicit `reenter: false` is deliberate.
    if (context.definitionOf(state, transition).reenter || 'reenter' in fieldsOf(written)) continue;
    const subject = subjectToRestart(state, transition);
    if (subject === undefined) continue;
    const message = `${transition.event} targets its own state, but does not restart ${subject}`;
    // Another event may well be meant to leave the timer or actor running.
    const isRestart = transition.trigger !== 'event' || retryPattern.test(transition.type);
    const rule = isRestart ? 'missing-reenter' : 'unclear-reenter';
    context.report(rule, { state, keys }, `${message}; add reenter: true`);
  }
}

function subjectToRestart(
  state: ChartState,
  { trigger, type, rules }: ChartTransition,
): string | undefined {
  if (trigger === 'after') return 'the timer';
  if (trigger === 'done' || trigger === 'error')
    return state.invokes.some(({ id }) => id === parseBuiltInEvent(type)?.about)
      ? 'the actor'
      : undefined;
  if (trigger !== 'event') return undefined;
  const isRetry = retryPattern.test(type);
  // A compound state restarts its children, and a transition with actions has another purpose.
  if (state.type !== 'atomic') return undefined;
  if (state.transitions.some((other) => other.trigger === 'after')) return 'the timer';
  if (state.invokes.length > 0 && (isRetry || rules.length === 0)) return 'the actor';
  return state.entry.length > 0 && isRetry ? 'the entry actions' : undefined;
}
