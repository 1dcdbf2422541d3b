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
import { linesOf } from './lines.js';
import {
  beginning,
  clockAfter,
  clockAtNext,
  type ModelClock,
  type ModelTimer,
} from './modelClock.js';

/** A state of the model, with the transitions (`lines`) that led to it from the previous state. */
export interface Stepped {
  readonly snapshot: AnyMachineSnapshot;
  readonly lines: readonly string[];
  readonly clock: ModelClock;
}

/** The starting point of a model. */
export interface Beginning {
  readonly input?: unknown;
  /** A state to start in, instead of the machine's initial state. */
  readonly from?: AnyMachineSnapshot | undefined;
}

export class Model {
  readonly #machine: AnyStateMachine;
  readonly #beginning: Beginning;
  readonly #scope: AnyActorScope;
  readonly #lines: ReadonlyMap<AnyTransitionDefinition, string>;
  #taken: string[] = [];
  #performed: Performed[] = [];

  constructor(machine: AnyStateMachine, begins: Beginning) {
    this.#machine = machine;
    this.#beginning = begins;
    this.#lines = linesOf(machine);
    this.#scope = inertScope(machine, begins.input, (action) => this.#performed.push(action));
    onLinesTaken(this.#scope, (lines) => this.#take(lines));
  }

  /** The names of all transitions. */
  get lines(): readonly string[] {
    return [...this.#lines.values()];
  }

  /** Returns the starting state. Rethrows errors of the machine. */
  begin(): Stepped {
    const { input, from } = this.#beginning;
    const clock = from === undefined ? beginning : { nowMs: 0, timers: this.#timersOf(from) };
    return this.#stepped(clock, () => from ?? this.#machine.getInitialSnapshot(this.#scope, input));
  }

  /** Returns the state after `event`, without advancing time. Rethrows errors of the machine. */
  step({ snapshot, clock }: Stepped, event: EventObject): Stepped {
    return this.#stepped(clock, () => this.#machine.transition(snapshot, event, this.#scope));
  }

  /** Advances time to the next timer and fires it. Rethrows errors of the machine. */
  fire({ snapshot, clock }: Stepped): Stepped {
    const { event } = clock.timers[0]!;
    const after = clockAtNext(clock);
    return this.#stepped(after, () => this.#machine.transition(snapshot, event, this.#scope));
  }

  #stepped(clock: ModelClock, step: () => unknown): Stepped {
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
      const known = typeof delay === 'string' ? delays[delay] : delay;
      return typeof known === 'function' ? known({ context, event: { type: '' } }) : Number(known);
    };
    const timers = activeNodes(snapshot).flatMap(({ after }) =>
      after.map(({ eventType: type, delay }) => ({
        event: { type },
        id: type,
        dueMs: msOf(delay),
      })),
    );
    const first = timers.filter(
      ({ id }, place) => timers.findIndex((one) => one.id === id) === place,
    );
    return first.toSorted((one, other) => one.dueMs - other.dueMs);
  }

  #take(transitions: readonly AnyTransitionDefinition[]): void {
    for (const line of transitions) {
      const name = this.#lines.get(line);
      // The initial transition has no name and is not counted.
      if (name !== undefined) this.#taken.push(name);
    }
  }
}

/**
 * Whether `event` can be sent in a state. An actor's events need that actor to be invoked, and
 * timer events cannot be sent at all: they are fired by the clock.
 */
export function canCome({ type }: EventObject, snapshot: AnyMachineSnapshot): boolean {
  const own = ownEvent(type);
  if (own?.kind === 'after') return false;
  if (own?.isOfActor !== true) return true;
  return activeNodes(snapshot).some(({ invoke }) => invoke.some(({ id }) => id === own.about));
}
