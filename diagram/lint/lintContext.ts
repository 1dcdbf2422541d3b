/** What all lint rules share: one machine in its several forms, and the findings so far. */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { listOf } from '../../machines/basics/arrays.js';
import { nearestName } from '../../machines/basics/nearestName.js';
import {
  type BuiltInFunction,
  implementationsOf,
  invokedSources,
  parseBuiltInEvent,
  type TransitionDefinition,
  transitionsByEvent,
} from '../../machines/xstate/xstateInternals.js';
import { type ChartState, type ChartTransition, chartOf } from '../chart.js';
import { ChartGraph, isOnDone } from './chartGraph.js';
import type { LintRule } from './lintRules.js';

export type Keys = readonly (string | number)[];
export type Fields = Readonly<Record<string, unknown>>;
export type ImplementationKind = keyof ReturnType<typeof implementationsOf>;

export interface Finding {
  readonly rule: LintRule;
  /** The path of the state, such as `paying.card`, or the machine's id for its root. */
  readonly state: string;
  readonly message: string;
  /** The keys that lead to the faulty part of the machine's configuration. */
  readonly keys: Keys;
  /** The finding is void if each of these patterns occurs in some source of the project. */
  readonly unless?: readonly RegExp[] | undefined;
}

/** A machine as its author wrote it, before any translation. */
export interface WrittenMachine {
  readonly config: unknown;
  readonly implementations: Fields;
  /** The major version of the XState that runs the machine, if it is known. */
  readonly version: number | undefined;
  /** The functions of XState 4 that built the machine, although XState 5 is installed. */
  readonly removedCalls: readonly string[];
  /** The text of the modules that ran to build the machine. */
  readonly source: string;
  readonly isExported: boolean;
  /** Whether a value or name stands for something that could not be computed. */
  readonly isUnknown: (value: unknown) => boolean;
  /** Returns the keys that the literal of an object has more than once. */
  readonly repeatedKeysOf: (value: object) => readonly string[];
  /** Returns the machine that an unknown actor stands for, if the loader can find it. */
  readonly machineBehind: (actor: unknown) => AnyStateMachine | undefined;
}

export interface Place {
  readonly state: ChartState;
  /** The keys within the state's configuration. */
  readonly keys?: Keys;
}

/** One occurrence of an action or guard. */
export interface Use extends Place {
  readonly value: unknown;
  readonly transition?: ChartTransition;
}

export class LintContext {
  readonly machine: AnyStateMachine;
  readonly written: WrittenMachine;
  readonly graph: ChartGraph;
  readonly findings: Finding[] = [];

  constructor(machine: AnyStateMachine, written: WrittenMachine) {
    this.machine = machine;
    this.written = written;
    this.graph = new ChartGraph(chartOf(machine));
  }

  report(
    rule: LintRule,
    { state, keys: inner = [] }: Place,
    message: string,
    unless?: readonly RegExp[],
  ): void {
    const keys = [...this.#pathOf(state).flatMap((name) => ['states', name]), ...inner];
    this.findings.push({ rule, state: this.nameOf(state), message, keys, unless });
  }

  nameOf(state: ChartState): string {
    return this.#pathOf(state).join('.') || state.id;
  }

  nodeOf(state: ChartState): AnyStateNode {
    return this.#pathOf(state).reduce((node, name) => node.states[name]!, this.machine.root);
  }

  /** Returns the configuration of a state as it was written. */
  configOf(state: ChartState): unknown {
    return this.#pathOf(state).reduce(
      (config, name) => fieldsOf(fieldsOf(config)['states'])[name],
      this.written.config,
    );
  }

  definitionOf(state: ChartState, transition: ChartTransition): TransitionDefinition {
    const node = this.nodeOf(state);
    const definitions = [node.always ?? [], ...transitionsByEvent(node).values()].flat();
    return definitions[state.transitions.indexOf(transition)] as TransitionDefinition;
  }

  actionsOf(state: ChartState): readonly Use[] {
    const { entry, exit, initial } = this.nodeOf(state).config;
    const usesOf = (actions: unknown, keys: Keys) =>
      listOf(actions).map((value) => ({ state, keys, value }));
    return [
      ...usesOf(entry, ['entry']),
      ...usesOf(exit, ['exit']),
      ...usesOf(fieldsOf(initial)['actions'], ['initial']),
      ...state.transitions.flatMap((transition) => {
        const { actions } = this.definitionOf(state, transition);
        const keys = [...keysOf(state, transition), 'actions'];
        return usesOf(actions, keys).map((use) => ({ ...use, transition }));
      }),
    ];
  }

  /** Returns an inline implementation, or the one that a name refers to, if it is known. */
  resolve(kind: ImplementationKind, value: unknown): BuiltInFunction | undefined {
    const name = referencedName(value);
    const resolved = name === undefined ? value : implementationsOf(this.machine)[kind][name];
    return this.written.isUnknown(resolved) ? undefined : (resolved ?? undefined);
  }

  /** Returns the logic of the actor that a state invokes under an id, if it is known. */
  logicOf(state: ChartState, actorId: string | undefined): unknown {
    const index = state.invokes.findIndex(({ id }) => id === actorId);
    return this.resolve('actors', invokedSources(this.nodeOf(state))[index]);
  }

  /** Returns the machine that a state invokes under an id, if its chart is known. */
  childOf(state: ChartState, actorId: string): LintContext | undefined {
    const logic = this.logicOf(state, actorId);
    const found =
      'transition' in fieldsOf(logic)
        ? logic
        : this.written.machineBehind(this.#writtenActor(state, actorId));
    if (!('root' in fieldsOf(found))) return undefined;
    const machine = found as AnyStateMachine;
    try {
      const { config } = machine;
      return new LintContext(machine, { ...this.written, config, implementations: {} });
    } catch {
      // An invalid child is reported when it is checked itself, and must not fail its parent.
      return undefined;
    }
  }

  #writtenActor(state: ChartState, actorId: string): unknown {
    const index = state.invokes.findIndex(({ id }) => id === actorId);
    const { src } = fieldsOf(listOf(fieldsOf(this.configOf(state))['invoke'])[index]);
    const { actors, services } = this.written.implementations;
    const name = referencedName(src);
    return name === undefined ? src : fieldsOf(actors ?? services)[name];
  }

  #pathOf(state: ChartState): readonly string[] {
    return this.graph
      .lineageOf(state)
      .map(({ name }) => name)
      .toReversed()
      .slice(1);
  }
}

/** Returns the name in `'name'` or `{ type: 'name' }`. */
export function referencedName(value: unknown): string | undefined {
  const name = typeof value === 'string' ? value : fieldsOf(value)['type'];
  return typeof name === 'string' ? name : undefined;
}

export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** Returns the end of a message that suggests a similar name, or an empty text. */
export function suggestion(name: string, names: readonly string[]): string {
  const nearest = nearestName(name, names);
  return nearest === undefined || nearest === name ? '' : `; did you mean ${nearest}?`;
}

/** Returns the keys of a transition in the configuration of its state. */
export function keysOf(state: ChartState, transition: ChartTransition): Keys {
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
