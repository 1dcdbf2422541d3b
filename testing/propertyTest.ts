/**
 * Tests a system against its machine with random event sequences from fast-check. A failing
 * sequence is shrunk to a minimal one.
 */
import * as fc from 'fast-check';
import type { AnyStateMachine, EventFromLogic, EventObject, InputFrom, SnapshotFrom } from 'xstate';
import { type Coverage, CoverageCount } from './coverage.js';
import type { Step } from './explore.js';
import { canCome, Model, type Stepped } from './model.js';
import { PathFailed, replay } from './paths.js';
import { eventsText, stateText } from './stateText.js';
import type { Sut } from './sut.js';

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

/** Returns the coverage; untaken transitions are no error. Rejects with {@link PropertyFailed}. */
export async function propertyTest<M extends AnyStateMachine>(
  machine: M,
  options: PropertyTestOptions<NoInfer<M>>,
): Promise<Coverage> {
  const { event, runs = 100, seed = 1, eventsMax = 30 } = options;
  const model = new Model(machine, options);
  const count = new CoverageCount(model.lines);
  const states = new Set<string>();
  const events = fc.array(event, { maxLength: eventsMax, size: 'max' });
  const property = fc.asyncProperty(events, async (drawn) => {
    const begin = model.begin();
    const steps = stepsOf(model, begin, drawn as readonly EventObject[]);
    await replay({ begin, steps }, (await options.sut()) as unknown as Sut<AnyStateMachine>);
    count.add([begin, ...steps]);
    for (const { snapshot } of [begin, ...steps]) states.add(stateText(snapshot));
  });
  const found = await fc.check(property, { numRuns: runs, seed });
  if (found.failed) {
    const { counterexample, errorInstance, numShrinks } = found;
    const shortest = (counterexample?.[0] ?? []) as readonly EventObject[];
    throw new PropertyFailed(shortest, errorInstance, seed, numShrinks);
  }
  return count.result(states.size, true);
}

/** Steps the model through `events`. Skips impossible events, and stops at a final state. */
function stepsOf(model: Model, begin: Stepped, events: readonly EventObject[]): readonly Step[] {
  const steps: Step[] = [];
  for (const event of events) {
    const last = steps.at(-1) ?? begin;
    if (last.snapshot.status !== 'active') break;
    // A timer event is possible only if that timer is the next one due.
    const isNext = last.clock.timers[0]?.event.type === event.type;
    if (isNext) steps.push({ event, ...model.fire(last) });
    else if (canCome(event, last.snapshot)) steps.push({ event, ...model.step(last, event) });
  }
  return steps;
}

/** The system under test diverged from its machine after `events`, a minimal sequence. */
export class PropertyFailed extends Error {
  readonly events: readonly EventObject[];
  constructor(events: readonly EventObject[], cause: unknown, seed: number, shrinks: number) {
    const shown =
      cause instanceof PathFailed ? cause.message : `${eventsText(events)}: ${String(cause)}`;
    super(`${shown}\nShrunk ${shrinks} times; reproduce with { seed: ${seed} }`, { cause });
    this.name = 'PropertyFailed';
    this.events = events;
  }
}
