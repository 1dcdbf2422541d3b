/**
 * Runs a machine as a pure model: it steps without an actor, executes no side effects, and reports
 * the transitions that each step takes, including eventless ones. The model keeps its own clock, on
 * which events take no time and only timers or explicit waits advance it.
 */
import type {
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyTransitionDefinition,
  EventObject,
} from 'xstate';
import {
  activeNodes,
  implementationsOf,
  inertScope,
  onLinesTaken,
  ownEvent,
  type Performed,
} from '../machines/xstateInternals.js';
import { transitionNames } from './lines.js';
import {
  clockAfter,
  clockAtNextTimer,
  initialClock,
  type ModelClock,
  type ModelTimer,
} from './modelClock.js';

/** A state of the model, with the transitions (`lines`) that led to it from the previous state. */
export interface ModelState {
  readonly snapshot: AnyMachineSnapshot;
  readonly lines: readonly string[];
  readonly clock: ModelClock;
}

/** The starting point of a model. */
export interface ModelStart {
  readonly input?: unknown;
  /** A state to start in, instead of the machine's initial state. */
  readonly from?: AnyMachineSnapshot | undefined;
}

export class MachineModel {
  readonly #machine: AnyStateMachine;
  readonly #start: ModelStart;
  readonly #scope: AnyActorScope;
  readonly #transitionNames: ReadonlyMap<AnyTransitionDefinition, string>;
  #taken: string[] = [];
  #performed: Performed[] = [];

  constructor(machine: AnyStateMachine, start: ModelStart) {
    this.#machine = machine;
    this.#start = start;
    this.#transitionNames = transitionNames(machine);
    this.#scope = inertScope(machine, start.input, (action) => this.#performed.push(action));
    onLinesTaken(this.#scope, (lines) => this.#recordTransitions(lines));
  }

  /** The names of all transitions. */
  get lines(): readonly string[] {
    return [...this.#transitionNames.values()];
  }

  /** Returns the starting state. Rethrows errors of the machine. */
  initialState(): ModelState {
    const { input, from } = this.#start;
    const clock = from === undefined ? initialClock : { nowMs: 0, timers: this.#timersOf(from) };
    return this.#runStep(clock, () => from ?? this.#machine.getInitialSnapshot(this.#scope, input));
  }

  /** Returns the state after `event`, without advancing time. Rethrows errors of the machine. */
  step({ snapshot, clock }: ModelState, event: EventObject): ModelState {
    return this.#runStep(clock, () => this.#machine.transition(snapshot, event, this.#scope));
  }

  /** Advances time to the next timer and fires it. Rethrows errors of the machine. */
  fire({ snapshot, clock }: ModelState): ModelState {
    const { event } = clock.timers[0]!;
    const after = clockAtNextTimer(clock);
    return this.#runStep(after, () => this.#machine.transition(snapshot, event, this.#scope));
  }

  #runStep(clock: ModelClock, step: () => unknown): ModelState {
    this.#taken = [];
    this.#performed = [];
    const snapshot = step() as AnyMachineSnapshot;
    if (snapshot.status === 'error') throw snapshot.error;
    return { snapshot, lines: this.#taken, clock: clockAfter(clock, this.#performed) };
  }

  /** Returns the timers of a custom starting state, all armed at time 0. */
  #timersOf(snapshot: AnyMachineSnapshot): readonly ModelTimer[] {
    const { delays } = implementationsOf(this.#machine);
    const { context } = snapshot;
    const msOf = (delay: unknown): number => {
      const resolved = typeof delay === 'string' ? delays[delay] : delay;
      return typeof resolved === 'function'
        ? resolved({ context, event: { type: '' } })
        : Number(resolved);
    };
    const timers = activeNodes(snapshot).flatMap(({ after }) =>
      after.map(({ eventType: type, delay }) => ({
        event: { type },
        id: type,
        dueMs: msOf(delay),
      })),
    );
    const distinct = timers.filter(
      ({ id }, index) => timers.findIndex((timer) => timer.id === id) === index,
    );
    return distinct.toSorted((a, b) => a.dueMs - b.dueMs);
  }

  #recordTransitions(transitions: readonly AnyTransitionDefinition[]): void {
    for (const transition of transitions) {
      const name = this.#transitionNames.get(transition);
      // The initial transition has no name and is not counted.
      if (name !== undefined) this.#taken.push(name);
    }
  }
}

/**
 * Whether `event` can be sent in a state. An actor's events need that actor to be invoked, and
 * timer events cannot be sent at all: they are fired by the clock.
 */
export function canReceive({ type }: EventObject, snapshot: AnyMachineSnapshot): boolean {
  const builtIn = ownEvent(type);
  if (builtIn?.kind === 'after') return false;
  if (builtIn?.isOfActor !== true) return true;
  return activeNodes(snapshot).some(({ invoke }) => invoke.some(({ id }) => id === builtIn.about));
}
