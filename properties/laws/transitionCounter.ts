/**
 * Counts which statechart transitions are taken, across any number of runs. A transition is named
 * by state, event and position, as in `follower: AppendEntriesRequest line 3`. Counting uses an
 * instrumented copy of the machine, so the original is unaffected.
 */
import type { AnyActorScope, AnyStateMachine, AnyTransitionDefinition } from 'xstate';
import type { TransitionListener } from '../../machines/xstate/ruleTable.js';
import { onTransitionsTaken } from '../../machines/xstate/xstateInternals.js';

type StateNode = AnyStateMachine['root'];
type TransitionNames = ReadonlyMap<AnyTransitionDefinition, string>;

/** Transition coverage: how much of the statecharts the runs have exercised. */
export interface Transitions {
  readonly taken: number;
  readonly total: number;
  /** Names of the transitions that were never taken. */
  readonly untaken: readonly string[];
}

export class TransitionCounter {
  readonly #isTakenByName = new Map<string, boolean>();

  get result(): Transitions {
    const untaken = [...this.#isTakenByName]
      .filter(([, isTaken]) => !isTaken)
      .map(([name]) => name);
    const total = this.#isTakenByName.size;
    return { taken: total - untaken.length, total, untaken };
  }

  /** Returns a copy of `machine` that reports each transition to this counter. */
  instrument<M extends AnyStateMachine>(machine: M): M {
    this.register(machine);
    const names = transitionNames(machine.root);
    const markTaken = (taken: readonly AnyTransitionDefinition[]) => {
      for (const transition of taken) this.take(names.get(transition)!);
    };
    const inspectedSystems = new WeakSet<object>();
    const overrides: Partial<AnyStateMachine> & TransitionListener = {
      onTransition: (transition) => markTaken([transition as AnyTransitionDefinition]),
      // XState reports eventless transitions only through inspection events, so subscribe to those.
      getInitialSnapshot(this: AnyStateMachine, scope: AnyActorScope, input) {
        if (!inspectedSystems.has(scope.system)) {
          inspectedSystems.add(scope.system);
          onTransitionsTaken(scope, markTaken);
        }
        return machine.getInitialSnapshot.call(this, scope, input);
      },
      provide: (implementations) => this.instrument(machine.provide(implementations as never)),
    };
    return Object.assign(Object.create(machine), overrides);
  }

  /** Registers a machine's transitions without instrumenting it. Call `take` when one is taken. */
  register(machine: AnyStateMachine): void {
    for (const name of transitionNames(machine.root).values()) {
      if (!this.#isTakenByName.has(name)) this.#isTakenByName.set(name, false);
    }
  }

  /** Marks a transition as taken. Ignores unknown names. */
  take(name: string): void {
    if (this.#isTakenByName.has(name)) this.#isTakenByName.set(name, true);
  }
}

/** Merges the coverage of several campaigns: a transition is taken if any of them took it. */
export function mergeCoverage(parts: readonly Transitions[]): Transitions {
  const [first, ...others] = parts;
  const isUntaken = (name: string) => others.every(({ untaken }) => untaken.includes(name));
  const untaken = first?.untaken.filter(isUntaken) ?? [];
  const total = first?.total ?? 0;
  return { taken: total - untaken.length, total, untaken };
}

/** Names the transitions of a state and its descendants. */
export function transitionNames(state: StateNode): TransitionNames {
  const names = new Map<AnyTransitionDefinition, string>();
  const always = ['always', state.always ?? []] as const;
  for (const [event, candidates] of [...state.transitions, always]) {
    candidates.forEach((transition, i) =>
      names.set(transition, `${state.key}: ${event} line ${i + 1}`),
    );
  }
  for (const child of Object.values(state.states) as StateNode[]) {
    for (const [transition, name] of transitionNames(child)) names.set(transition, name);
  }
  return names;
}
