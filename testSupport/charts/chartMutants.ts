/**
 * Generates mutants of a statechart that each lack one part: a transition, a guard, an action, a
 * target, or an entry or exit action. A good test suite fails for each of them.
 */
import { dropStale, updateTerm } from '../../machines/raft.js';

export interface TransitionConfig {
  readonly guard?: string;
  readonly target?: string;
  readonly reenter?: boolean;
  readonly actions?: string | readonly string[];
}

/** The subset of XState's state configuration that the role charts use. */
export interface StateConfig {
  readonly entry?: string;
  readonly exit?: string;
  readonly always?: string | TransitionConfig | readonly TransitionConfig[];
  readonly on?: Readonly<Record<string, string | TransitionConfig | readonly TransitionConfig[]>>;
  readonly initial?: string;
  readonly states?: Readonly<Record<string, StateConfig>>;
}

/** A chart, or a part of one, with one element removed. */
export interface ChartMutant<T> {
  /** A description of the removed element. */
  readonly lacks: string;
  readonly rest: T;
}

/** Yields every variant of a chart that lacks one part. */
export function* withoutOnePart(
  state: StateConfig,
  path = '',
): Generator<ChartMutant<StateConfig>> {
  const { entry, exit, always = [], on = {}, states = {} } = state;
  if (entry !== undefined) {
    yield { lacks: `${path}entry ${entry}`, rest: { ...state, entry: undefined } };
  }
  if (exit !== undefined) {
    yield { lacks: `${path}exit ${exit}`, rest: { ...state, exit: undefined } };
  }
  for (const { lacks, rest } of withoutOneTransition(transitionListOf(always))) {
    yield { lacks: `${path}always ${lacks}`, rest: { ...state, always: rest } };
  }
  for (const [event, transitions] of Object.entries(on)) {
    for (const { lacks, rest } of withoutOneTransition(transitionListOf(transitions))) {
      yield { lacks: `${path}${event} ${lacks}`, rest: { ...state, on: { ...on, [event]: rest } } };
    }
  }
  for (const [name, child] of Object.entries(states)) {
    for (const { lacks, rest } of withoutOnePart(child, `${path}${name}: `)) {
      yield { lacks, rest: { ...state, states: { ...states, [name]: rest } } };
    }
  }
}

function* withoutOneTransition(
  transitions: readonly TransitionConfig[],
): Generator<ChartMutant<readonly TransitionConfig[]>> {
  for (const [i, transition] of transitions.entries()) {
    const number = `line ${i + 1}`;
    yield { lacks: `${number} (${summary(transition)})`, rest: transitions.toSpliced(i, 1) };
    for (const { lacks, rest } of withoutOneField(transition)) {
      // The target and actions of a shared transition are tested once, for all roles together.
      if (isShared(transition) && rest.guard === transition.guard) continue;
      yield { lacks: `${number}, ${lacks}`, rest: transitions.toSpliced(i, 1, rest) };
    }
  }
}

/**
 * Yields every variant of a transition that lacks its guard, its target, `reenter` or an action.
 */
export function* withoutOneField(
  transition: TransitionConfig,
): Generator<ChartMutant<TransitionConfig>> {
  const actions = [transition.actions ?? []].flat() as string[];
  if (transition.guard !== undefined) {
    yield { lacks: `guard ${transition.guard}`, rest: { ...transition, guard: undefined } };
  }
  if (transition.target !== undefined) {
    yield { lacks: `target ${transition.target}`, rest: { ...transition, target: undefined } };
  }
  if (transition.reenter !== undefined) {
    yield { lacks: 'reenter', rest: { ...transition, reenter: undefined } };
  }
  for (const [i, action] of actions.entries()) {
    if (action === 'ignore') continue; // Removing `ignore` changes nothing.
    yield { lacks: `action ${action}`, rest: { ...transition, actions: actions.toSpliced(i, 1) } };
  }
}

function isShared(transition: unknown): boolean {
  return transition === updateTerm || transition === dropStale;
}

export function transitionListOf(
  transitions: string | TransitionConfig | readonly TransitionConfig[],
): readonly TransitionConfig[] {
  if (typeof transitions === 'string') return [{ target: transitions }];
  return [transitions].flat() as TransitionConfig[];
}

function summary({ guard, target, actions }: TransitionConfig): string {
  return [guard ?? 'else', target && `to ${target}`, actions].flat().filter(Boolean).join(' ');
}
