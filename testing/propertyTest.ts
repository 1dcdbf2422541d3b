/** Tests a system against its machine with random event sequences, and shrinks a failing one. */
import * as fc from 'fast-check';
import type { AnyStateMachine, EventFromLogic, EventObject, InputFrom, SnapshotFrom } from 'xstate';
import { type Coverage, CoverageCounter } from './coverage.js';
import type { PathStep } from './explore.js';
import { eventsText, stateText } from './formatState.js';
import { canReceive, MachineModel, type ModelState } from './model.js';
import { PathFailed, replayPath } from './paths.js';
import type { Sut } from './systemUnderTest.js';

export interface PropertyTestOptions<M extends AnyStateMachine> {
  /** Generates an event, regardless of the current state. */
  readonly event: fc.Arbitrary<EventFromLogic<M>>;
  /** Creates a fresh system under test. */
  sut(): Sut<M> | Promise<Sut<M>>;
  /** Number of event sequences to try (default 100). */
  readonly runs?: number;
  /** Random seed (default 1). */
  readonly seed?: number;
  /** Maximum length of an event sequence (default 30). */
  readonly eventsMax?: number;
  /** The machine's input. */
  readonly input?: InputFrom<M>;
  /** The state in which the machine and the system start, if not the machine's initial state. */
  readonly from?: SnapshotFrom<M>;
}

/**
 * Runs the random tests and returns their coverage. Transitions that were never taken are not an
 * error. Rejects with {@link PropertyFailed}.
 */
export async function propertyTest<M extends AnyStateMachine>(
  machine: M,
  options: PropertyTestOptions<NoInfer<M>>,
): Promise<Coverage> {
  const { event, runs = 100, seed = 1, eventsMax = 30 } = options;
  const model = new MachineModel(machine, options);
  const counter = new CoverageCounter(model.lines);
  const states = new Set<string>();
  const events = fc.array(event, { maxLength: eventsMax, size: 'max' });
  const property = fc.asyncProperty(events, async (generated) => {
    const initial = model.initialState();
    const steps = stepsOf(model, initial, generated as readonly EventObject[]);
    await replayPath({ initial, steps }, (await options.sut()) as unknown as Sut<AnyStateMachine>);
    counter.addPath([initial, ...steps]);
    for (const { snapshot } of [initial, ...steps]) states.add(stateText(snapshot));
  });
  const report = await fc.check(property, { numRuns: runs, seed });
  if (report.failed) {
    const { counterexample, errorInstance, numShrinks } = report;
    const shrunkEvents = (counterexample?.[0] ?? []) as readonly EventObject[];
    throw new PropertyFailed(shrunkEvents, errorInstance, seed, numShrinks);
  }
  return counter.result(states.size, true);
}

/** Steps the model through `events`. Skips impossible events, and stops at a final state. */
function stepsOf(model: MachineModel, initial: ModelState, events: readonly EventObject[]) {
  const steps: PathStep[] = [];
  for (const event of events) {
    const last = steps.at(-1) ?? initial;
    if (last.snapshot.status !== 'active') break;
    // A timer event is possible only if that timer is the next one due.
    const isNextTimer = last.clock.timers[0]?.event.type === event.type;
    if (isNextTimer) steps.push({ event, ...model.fireNextTimer(last) });
    else if (canReceive(event, last.snapshot)) steps.push({ event, ...model.step(last, event) });
  }
  return steps;
}

/** Thrown if the system diverges from its machine. `events` is a minimal failing sequence. */
export class PropertyFailed extends Error {
  readonly events: readonly EventObject[];
  constructor(events: readonly EventObject[], cause: unknown, seed: number, shrinks: number) {
    const message =
      cause instanceof PathFailed ? cause.message : `${eventsText(events)}: ${String(cause)}`;
    super(`${message}\nShrunk ${shrinks} times; reproduce with { seed: ${seed} }`, { cause });
    this.name = 'PropertyFailed';
    this.events = events;
  }
}
