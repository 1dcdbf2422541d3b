/**
 * Static analysis of a statechart, for `raftchart lint`.
 *
 * The rules assume that any event can arrive and that any guard can be true or false. They report
 * only what then still holds, so they miss faults that depend on the context. `chartGraph.ts`
 * computes the reachable states.
 */
import type { AnyStateMachine } from 'xstate';
import {
  type BuiltInFunction,
  builtInActionTypes,
  implementationsOf,
  invokedSources,
  isPromiseLogic,
  parseBuiltInEvent,
  transitionsByEvent,
} from '../../machines/xstateInternals.js';
import { type ChartState, type ChartTransition, chartOf, statesOf } from '../chart.js';
import { sourceOf } from '../functionSource.js';
import { computedPlaceholder } from '../names.js';
import { ChartGraph, isOnDone } from './chartGraph.js';
import type { LintRule } from './lintRules.js';

type Keys = readonly (string | number)[];

export interface Finding {
  readonly rule: LintRule;
  /** The path of the state, such as `paying.card`, or the machine's id for its root. */
  readonly state: string;
  readonly message: string;
  /** The keys that lead to the faulty part of the machine's configuration. */
  readonly keys: Keys;
}

export function lintMachine(machine: AnyStateMachine): readonly Finding[] {
  return new Linter(machine).run();
}

class Linter {
  readonly #machine: AnyStateMachine;
  readonly #graph: ChartGraph;
  /** The transitions that are never taken, each with the reason. */
  readonly #shadowed = new Map<ChartTransition, string>();
  readonly #reached: ReadonlySet<ChartState>;
  readonly #findings: Finding[] = [];

  constructor(machine: AnyStateMachine) {
    this.#machine = machine;
    this.#graph = new ChartGraph(chartOf(machine));
    for (const state of this.#graph.states) this.#findShadowed(state);
    this.#reached = this.#graph.reachable((transition) => !this.#shadowed.has(transition));
  }

  run(): readonly Finding[] {
    for (const state of this.#graph.states) {
      if (!this.#reached.has(state)) {
        this.#reportUnreachable(state);
        continue;
      }
      if (this.#isDeadEnd(state))
        this.#report('dead-end', state, 'the state is not final, and no transition leaves it');
      for (const transition of state.transitions.filter((item) => this.#shadowed.has(item))) {
        const { event, guard } = transition;
        const label = guard === undefined ? event : `${event} [${guard}]`;
        const message = `${label} is never taken, because ${this.#shadowed.get(transition)}`;
        this.#report('shadowed-transition', state, message, keysOf(state, transition));
      }
      this.#checkLoop(state);
      this.#checkErrors(state);
    }
    return this.#findings;
  }

  #report(rule: LintRule, state: ChartState, message: string, inner: Keys = []): void {
    const keys = [...this.#pathOf(state).flatMap((name) => ['states', name]), ...inner];
    this.#findings.push({ rule, state: this.#nameOf(state), message, keys });
  }

  #pathOf({ id }: ChartState): readonly string[] {
    return this.#graph
      .lineageOf(id)
      .map(({ name }) => name)
      .toReversed()
      .slice(1);
  }

  #nameOf(state: ChartState): string {
    return this.#pathOf(state).join('.') || state.id;
  }

  #nodeOf(state: ChartState) {
    return this.#pathOf(state).reduce((node, name) => node.states[name]!, this.#machine.root);
  }

  /** Returns a value that two transitions share only if they have the same guard. */
  #guardOf(state: ChartState, transition: ChartTransition): unknown {
    const node = this.#nodeOf(state);
    const definitions = [node.always ?? [], ...transitionsByEvent(node).values()].flat();
    const { guard } = definitions[state.transitions.indexOf(transition)]!;
    const { params = {} } = Object(guard) as BuiltInFunction;
    // Functions, and parameters that are not plain values, can differ behind equal labels.
    const isOpaque =
      typeof guard === 'function' ||
      transition.guard?.includes(computedPlaceholder) ||
      Object.values(params ?? {}).some((value) => value === Object(value));
    return isOpaque ? guard : transition.guard;
  }

  #findShadowed(state: ChartState): void {
    const eventless = state.transitions.filter(({ trigger }) => trigger === 'always');
    const isTransient =
      state.type === 'atomic' &&
      eventless.some(({ guard }) => guard === undefined) &&
      eventless.every((transition) => this.#graph.leadsOutOf(state, transition));
    for (const [i, transition] of state.transitions.entries()) {
      const earlier = state.transitions.slice(0, i).filter(({ type }) => type === transition.type);
      const guard = this.#guardOf(state, transition);
      if (earlier.some((other) => other.guard === undefined))
        this.#shadowed.set(transition, 'an earlier transition has no guard');
      else if (earlier.some((other) => this.#guardOf(state, other) === guard))
        this.#shadowed.set(transition, 'an earlier transition has the same guard');
      else if (isTransient && transition.trigger !== 'always')
        this.#shadowed.set(transition, 'an always transition leaves the state first');
    }
  }

  /** Reports only the outermost of nested unreachable states. */
  #reportUnreachable(state: ChartState): void {
    if (!this.#reached.has(this.#graph.lineageOf(state.id)[1]!)) return;
    const inside = new Set(statesOf(state).map(({ id }) => id));
    const sources = this.#graph.states.filter(
      ({ id, initial, transitions }) =>
        !inside.has(id) &&
        [initial, ...transitions].some((item) => item?.targets.some((to) => inside.has(to))),
    );
    const names = sources.map((source) => this.#nameOf(source)).join(', ');
    const message =
      sources.length === 0
        ? 'no transition leads to the state'
        : `the transitions to the state, from ${names}, are never taken`;
    this.#report('unreachable-state', state, message);
  }

  #isDeadEnd(state: ChartState): boolean {
    const lineage = this.#graph.lineageOf(state.id);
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
      const source = this.#graph.lineageOf(state.id).find(hasAlways);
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
    const path = [...steps.keys(), start].map((item) => this.#nameOf(item)).join(' → ');
    const message = `${path} never ends${guard === undefined ? '' : ` if [${guard}] is true`}`;
    this.#report('always-loop', source, message, keysOf(source, first));
  }

  /** Whether the first eventless transition of a state has an `assign` action. */
  #assigns(state: ChartState): boolean {
    const { actions } = implementationsOf(this.#machine);
    return this.#nodeOf(state).always![0]!.actions.some((action) => {
      const name = typeof action === 'string' ? action : String((action as BuiltInFunction).type);
      return ((actions[name] ?? action) as BuiltInFunction).type === builtInActionTypes.assign;
    });
  }

  #checkErrors(state: ChartState): void {
    for (const [i, source] of invokedSources(this.#nodeOf(state)).entries()) {
      const { id, actor } = state.invokes[i]!;
      const { actors } = implementationsOf(this.#machine);
      const logic = typeof source === 'string' ? actors[source] : source;
      const isAwaited = state.transitions.some(({ type }) => type === `xstate.done.actor.${id}`);
      const listeners = [
        ...this.#graph.lineageOf(state.id),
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
    descriptor.endsWith('*') ? type.startsWith(descriptor.slice(0, -1)) : type === descriptor,
  );
}

/** Returns the keys of a transition in the configuration of its state. */
function keysOf(state: ChartState, transition: ChartTransition): Keys {
  const { type, trigger, delay } = transition;
  const index = state.transitions.filter((other) => other.type === type).indexOf(transition);
  if (trigger === 'always') return ['always', index];
  if (trigger === 'after') return ['after', String(delay), index];
  if (isOnDone(transition)) return ['onDone', index];
  const invocation = state.invokes.findIndex(({ id }) => id === parseBuiltInEvent(type)?.about);
  if (trigger === 'event' || invocation < 0) return ['on', type, index];
  const key = { done: 'onDone', error: 'onError', snapshot: 'onSnapshot' }[trigger];
  return ['invoke', invocation, key, index];
}
