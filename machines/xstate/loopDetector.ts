/**
 * Ends a step in which `always` transitions or raised events follow each other without end, and
 * names the states of the loop. XState itself would run until the memory is full.
 */
import type {
  AnyActorScope,
  AnyStateMachine,
  AnyTransitionDefinition,
  InspectionEvent,
} from 'xstate';
import { transitionsTakenIn } from './xstateInternals.js';

/** The most microsteps in one step, unless the machine sets a higher `options.maxIterations`. */
const microstepsMax = 50_000;

/** The transitions of each microstep that took any. */
export type Microsteps = (readonly AnyTransitionDefinition[])[];

export class LoopDetector {
  /** Undefined between steps. */
  #taken: Microsteps | undefined;
  #error: Error | undefined;

  /** Runs a step. Throws if it loops, even if XState has caught that error. */
  run<T>(step: () => T): T {
    this.#taken = [];
    this.#error = undefined;
    try {
      const result = step();
      this.#throwIfLooping();
      return result;
    } catch (error) {
      nameLoop(error, this.#taken);
      throw error;
    } finally {
      this.#taken = this.#error = undefined;
    }
  }

  readonly inspect = (event: InspectionEvent): void => this.onMicrostep(transitionsTakenIn(event));

  onMicrostep(transitions: readonly AnyTransitionDefinition[]): void {
    if (transitions.length === 0 || this.#taken === undefined) return;
    const count = this.#taken.push(transitions);
    if (count <= microstepsMax) return;
    const own = transitions[0]!.source.machine.config.options?.maxIterations ?? 0;
    if (count <= own && Number.isFinite(own)) return;
    this.#error ??= new Error(
      `${loopText(this.#taken)}, or needs \`options.maxIterations\` above ${count - 1}`,
    );
    this.#throwIfLooping();
  }

  #throwIfLooping(): void {
    if (this.#error !== undefined) throw this.#error;
  }
}

/** Adds the states of the loop to the error of XState's own limit, `options.maxIterations`. */
export function nameLoop(error: unknown, microsteps: Microsteps): void {
  if (error instanceof Error && error.message.startsWith('Infinite loop') && microsteps.length > 0)
    error.message = error.message.replace(/\. This usually.*/u, () => `; ${loopText(microsteps)}`);
}

/** Names the sources of the transitions in their order, from the one that the chart lists first. */
function loopText(microsteps: Microsteps): string {
  // The first half may still lead into the loop.
  const transitions = microsteps.slice(microsteps.length >> 1).flat();
  const states = [...new Set(transitions.map(({ source }) => source))];
  const first = states.indexOf(states.reduce((a, b) => (b.order < a.order ? b : a)));
  const cycle = [...states.slice(first), ...states.slice(0, first + 1)];
  return `the loop ${cycle.map(({ path, id }) => path.join('.') || id).join(' → ')} never ends`;
}

type Steps = Pick<AnyStateMachine, 'transition' | 'getInitialSnapshot'>;

/** Returns a machine's step functions with a detector, for code that creates its own scopes. */
export function stepsWithoutLoops(machine: AnyStateMachine): Steps {
  const transition = machine.transition.bind(machine);
  const getInitialSnapshot = machine.getInitialSnapshot.bind(machine);
  const run = <T>({ system }: AnyActorScope, step: () => T): T => {
    const detector = new LoopDetector();
    // A hosted system has no inspectors, and its host limits the steps.
    const subscription = system.inspect?.(detector.inspect);
    try {
      return detector.run(step);
    } finally {
      subscription?.unsubscribe();
    }
  };
  return {
    transition: (snapshot, event, scope) => run(scope, () => transition(snapshot, event, scope)),
    getInitialSnapshot: (scope, input) => run(scope, () => getInitialSnapshot(scope, input)),
  };
}

/** Returns a view of a machine whose steps throw if they loop. */
export function withoutLoops<M extends AnyStateMachine>(machine: M): M {
  return Object.assign(Object.create(machine), stepsWithoutLoops(machine));
}
