/**
 * The lint rules about the flow of a chart: what is reached, left and taken.
 *
 * The rules assume that any event can arrive and that any guard can be true or false. They report
 * only what then still holds, so they miss faults that depend on the context. `chartGraph.ts`
 * computes the reachable states.
 */
import {
  type BuiltInFunction,
  builtInActionTypes,
  implementationsOf,
  invokedSources,
  isPromiseLogic,
} from '../../machines/xstate/xstateInternals.js';
import { type ChartState, type ChartTransition, statesOf } from '../chart.js';
import { sourceOf } from '../functionSource.js';
import { computedPlaceholder } from '../names.js';
import { type ChartGraph, isOnDone, matchesEvent } from './chartGraph.js';
import { type Keys, keysOf, type LintContext } from './lintContext.js';
import type { LintRule } from './lintRules.js';
import { checkReenter, deadReasonOf } from './triggerRules.js';

export function checkFlow(context: LintContext): void {
  new FlowChecker(context).run();
}

class FlowChecker {
  readonly #context: LintContext;
  readonly #graph: ChartGraph;
  /** The transitions that are never taken, each with the reason. */
  readonly #shadowed = new Map<ChartTransition, string>();
  readonly #reached: ReadonlySet<ChartState>;
  /** The transitions whose events cannot arrive, each with the reason. */
  readonly #dead = new Map<ChartTransition, string>();

  constructor(context: LintContext) {
    this.#context = context;
    this.#graph = context.graph;
    for (const state of this.#graph.states) this.#findUntaken(state);
    this.#reached = this.#graph.reachable(
      (item) => !this.#shadowed.has(item) && !this.#dead.has(item),
    );
  }

  run(): void {
    for (const state of this.#graph.states) {
      if (!this.#reached.has(state)) {
        this.#reportUnreachable(state);
        continue;
      }
      if (this.#isDeadEnd(state))
        this.#report('dead-end', state, 'the state is not final, and no transition leaves it');
      for (const transition of state.transitions) {
        const reason = this.#shadowed.get(transition) ?? this.#dead.get(transition);
        if (reason === undefined) continue;
        const rule = this.#shadowed.has(transition) ? 'shadowed-transition' : 'dead-transition';
        const { event, guard } = transition;
        const label = guard === undefined ? event : `${event} [${guard}]`;
        const message = `${label} is never taken, because ${reason}`;
        this.#report(rule, state, message, keysOf(state, transition));
      }
      this.#checkLoop(state);
      this.#checkErrors(state);
      checkReenter(this.#context, state);
    }
  }

  #report(rule: LintRule, state: ChartState, message: string, keys: Keys = []): void {
    this.#context.report(rule, { state, keys }, message);
  }

  /** Returns a value that two transitions share only if they have the same guard. */
  #guardOf(state: ChartState, transition: ChartTransition): unknown {
    const { guard } = this.#context.definitionOf(state, transition);
    const { params = {} } = Object(guard) as BuiltInFunction;
    // Functions, and parameters that are not plain values, can differ behind equal labels.
    const isOpaque =
      typeof guard === 'function' ||
      transition.guard?.includes(computedPlaceholder) ||
      Object.values(params ?? {}).some((value) => value === Object(value));
    return isOpaque ? guard : transition.guard;
  }

  #findUntaken(state: ChartState): void {
    const isTransient = this.#graph.isTransient(state);
    for (const [i, transition] of state.transitions.entries()) {
      const earlier = state.transitions.slice(0, i).filter(({ type }) => type === transition.type);
      const guard = this.#guardOf(state, transition);
      if (earlier.some((other) => other.guard === undefined))
        this.#shadowed.set(transition, 'an earlier transition has no guard');
      else if (earlier.some((other) => this.#guardOf(state, other) === guard))
        this.#shadowed.set(transition, 'an earlier transition has the same guard');
      else if (isTransient && transition.trigger !== 'always')
        this.#shadowed.set(transition, 'an always transition leaves the state first');
      const reason = deadReasonOf(this.#graph, state, transition);
      if (reason !== undefined) this.#dead.set(transition, reason);
    }
  }

  /** Reports only the outermost of nested unreachable states. */
  #reportUnreachable(state: ChartState): void {
    if (!this.#reached.has(this.#graph.lineageOf(state)[1]!)) return;
    const inside = new Set(statesOf(state).map(({ id }) => id));
    const sources = this.#graph.states.filter(
      ({ id, initial, transitions }) =>
        !inside.has(id) &&
        [initial, ...transitions].some((item) => item?.targets.some((to) => inside.has(to))),
    );
    const names = sources.map((source) => this.#context.nameOf(source)).join(', ');
    const message =
      sources.length === 0
        ? 'no transition leads to the state'
        : `the transitions to the state, from ${names}, are never taken`;
    this.#report('unreachable-state', state, message);
  }

  #isDeadEnd(state: ChartState): boolean {
    const lineage = this.#graph.lineageOf(state);
    const hasAlternative = lineage.some(
      ({ type, states }) => type === 'compound' && states.length > 1,
    );
    if (state.type !== 'atomic' || !hasAlternative) return false;
    const liveTransitions = ({ transitions }: ChartState) =>
      transitions.filter((item) => !item.isForbidden && !this.#shadowed.has(item));
    // A state in which the machine goes on working is no dead end, even if nothing leaves it.
    const works = (other: ChartState) =>
      other.invokes.length > 0 ||
      liveTransitions(other).some((item) => !(isOnDone(item) && lineage.includes(other)));
    return ![...this.#reached].some(
      (other) =>
        (lineage.includes(other) || this.#graph.regionBeside(other, state)) && works(other),
    );
  }

  /** Follows the eventless transitions that are tried first, and reports a return to `start`. */
  #checkLoop(start: ChartState): void {
    const steps = new Map<ChartState, readonly [ChartState, ChartTransition]>();
    let state = start;
    while (!steps.has(state)) {
      const source = this.#graph.lineageOf(state).find(hasAlways);
      const transition = source?.transitions[0];
      if (state.type !== 'atomic' || !source || !transition) return;
      steps.set(state, [source, transition]);
      state = this.#graph.lineageOf(transition.targets[0] ?? state.id)[0]!;
      while (state.type === 'compound' && state.initial)
        state = this.#graph.lineageOf(state.initial.targets[0]!)[0]!;
    }
    // A loop is reported at its first state only.
    if (state !== start || this.#graph.states.find((item) => steps.has(item)) !== start) return;
    const canInterrupt = (other: ChartState) =>
      hasAlways(other) && [...steps.keys()].some((item) => this.#graph.regionBeside(other, item));
    if (this.#graph.states.some(canInterrupt)) return;
    const guarded = [...steps.values()].filter(([, { guard }]) => guard !== undefined);
    const guards = new Set(guarded.map(([source, item]) => this.#guardOf(source, item)));
    const actions = [...steps].flatMap(([{ id }, [, { rules }]]) => [
      ...rules,
      ...this.#graph.lineageOf(id).flatMap(({ entry, exit }) => [...entry, ...exit]),
    ]);
    // One guard stays true if no action can change the context.
    if (guards.size > (actions.length === 0 ? 1 : 0)) return;
    const guard = guarded[0]?.[1].guard;
    if (/\bin /u.test(guard ?? '')) return;
    const [source, first] = steps.get(start)!;
    // XState ends a loop at a step that changes neither the state nor the context.
    if (steps.size === 1 && !this.#assigns(source)) return;
    const path = [...steps.keys(), start].map((item) => this.#context.nameOf(item)).join(' → ');
    const message = `${path} never ends${guard === undefined ? '' : ` if [${guard}] is true`}`;
    this.#report('always-loop', source, message, keysOf(source, first));
  }

  /** Whether the first eventless transition of a state has an `assign` action. */
  #assigns(state: ChartState): boolean {
    const { actions } = implementationsOf(this.#context.machine);
    return this.#context.nodeOf(state).always![0]!.actions.some((action) => {
      const name = typeof action === 'string' ? action : String((action as BuiltInFunction).type);
      return ((actions[name] ?? action) as BuiltInFunction).type === builtInActionTypes.assign;
    });
  }

  #checkErrors(state: ChartState): void {
    for (const [i, source] of invokedSources(this.#context.nodeOf(state)).entries()) {
      const { id, actor } = state.invokes[i]!;
      const { actors } = implementationsOf(this.#context.machine);
      const logic = typeof source === 'string' ? actors[source] : source;
      const isAwaited = state.transitions.some(({ type }) => type === `xstate.done.actor.${id}`);
      const listeners = [
        ...this.#graph.lineageOf(state),
        ...statesOf(state),
        ...this.#graph.states.filter((other) => this.#graph.regionBeside(other, state)),
      ];
      const isHandled = listeners.some(({ transitions }) =>
        transitions.some(({ type }) => matchesErrorOf(id, type)),
      );
      if (isHandled || !isPromise(logic, isAwaited)) continue;
      const message = `nothing handles an error of ${actor}; add onError`;
      this.#report('unhandled-error', state, message, ['invoke', i]);
    }
  }
}

function hasAlways({ transitions }: ChartState): boolean {
  return transitions[0]?.trigger === 'always';
}

/** Logic that is provided later, or a function of XState 4, counts if its result is awaited. */
function isPromise(logic: unknown, isAwaited: boolean): boolean {
  if (logic === undefined) return isAwaited;
  if (typeof logic !== 'function') return isPromiseLogic(logic);
  const returnsCallback = /^[^=]*=> ?(?:\([^)]*\)|[\w$]+) ?=>/u.test(sourceOf(logic));
  return logic.constructor.name === 'AsyncFunction' || (isAwaited && !returnsCallback);
}

/** Whether an event descriptor matches the error of an actor, in XState 5 or 4. */
function matchesErrorOf(id: string, descriptor: string): boolean {
  return [`xstate.error.actor.${id}`, `error.platform.${id}`].some((type) =>
    matchesEvent(descriptor, type),
  );
}
