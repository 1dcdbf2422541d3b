/** Tests a system against its machine with random event sequences, and shrinks a failing one. */

import * as fc from 'fast-check';
import type { AnyStateMachine, EventObject, InputFrom, SnapshotFrom } from 'xstate';
import type { ArbitraryLike } from '../../properties/search/arbitraryLike.js';
import { assertTestOptions, Doubts, type OptionNames } from '../../properties/search/doubts.js';
import { runProperty } from '../../properties/search/fastCheckRuns.js';
import { type SystemFactory, startSystem } from './adaptSystem.js';
import { type Coverage, CoverageCounter } from './coverage.js';
import type { PathStep } from './explore.js';
import { eventsText, stateKeyText } from './formatState.js';
import { actorEndedBy } from './model/childActors.js';
import { type ChildrenOptions, createModel } from './model/createModel.js';
import type { Model, ModelState } from './model/model.js';
import { EventAudit } from './modelSearch.js';
import { PathFailed } from './pathFailedError.js';
import { type LateResultOptions, lateStep, replayPath } from './replay.js';
import { withOriginal } from './shrink.js';
import { runsOf } from './staleResults.js';
import { type RunOptions, type TestEvent } from './systemUnderTest.js';
import { hasTimers, replayTimed, type TimedMove, type TimingOptions } from './timedPaths.js';

export interface PropertyTestOptions<M extends AnyStateMachine>
  extends TimingOptions,
    ChildrenOptions,
    LateResultOptions,
    RunOptions {
  /** Generates an event, regardless of the current state. */
  readonly event: ArbitraryLike<TestEvent<M>>;
  /** Creates a fresh system under test. */
  readonly sut: SystemFactory<M>;
  /** Number of event sequences to try (default 100). */
  readonly runs?: number;
  /** Random seed (default 1). */
  readonly seed?: number;
  /** Maximum length of an event sequence (default 30). */
  readonly eventsMax?: number;
  /** The transitions that no run needs to take, as a map from transition name to the reason. */
  readonly unreachable?: Readonly<Record<string, string>>;
  /** The machine's input. */
  readonly input?: InputFrom<M>;
  /** The state in which the machine and the system start, if not the machine's initial state. */
  readonly from?: SnapshotFrom<M>;
}

const optionNames: OptionNames<PropertyTestOptions<AnyStateMachine>> = {
  event: true,
  sut: true,
  runs: true,
  seed: true,
  eventsMax: true,
  unreachable: true,
  input: true,
  from: true,
  children: true,
  lateResults: true,
  signal: true,
  timing: true,
  toleranceMs: true,
};

/**
 * Runs the random tests and returns their coverage. If the machine arms timers, a second
 * series of runs lets time pass. Rejects with {@link PropertyFailed}, or with `Undecided`.
 *
 * @example
 * ```ts
 * import { strictEqual } from 'node:assert';
 * import * as fc from 'fast-check';
 * import { propertyTest } from 'raftchart/testing/charts';
 * import { createMachine } from 'xstate';
 *
 * const session = createMachine({
 *   initial: 'out',
 *   states: { out: { on: { login: 'in' } }, in: { on: { logout: 'out' } } },
 * });
 * await propertyTest(session, {
 *   event: fc.constantFrom({ type: 'login' }, { type: 'logout' }),
 *   runs: 20,
 *   sut() {
 *     let isIn = false; // The system under test.
 *     return {
 *       send: ({ type }) => void (isIn = type === 'login'),
 *       check: ({ value }) => strictEqual(isIn, value === 'in'),
 *     };
 *   },
 * });
 * ```
 */
export async function propertyTest<M extends AnyStateMachine>(
  machine: M,
  options: PropertyTestOptions<NoInfer<M>>,
): Promise<Coverage> {
  const { event, runs = 100, seed = 1, eventsMax = 30, unreachable = {} } = options;
  assertTestOptions('propertyTest', options, optionNames);
  const doubts = new Doubts(options);
  if (typeof event?.generate !== 'function')
    throw new TypeError('event must be a generator of fast-check, such as fc.constantFrom(…)');
  const model = createModel(machine, options);
  const counter = new CoverageCounter();
  const states = new Set<string>();
  const audit = new EventAudit(machine, doubts);
  let isTimed = false;
  const newSut = () => startSystem(machine, options.sut.bind(options), doubts);
  const recordPath = (path: readonly ModelState[]): void => {
    isTimed ||= hasTimers(path);
    counter.addPath(path);
    for (const { snapshot } of path) states.add(stateKeyText(snapshot));
  };
  const checkProperty = async <T>(
    step: fc.Arbitrary<T>,
    eventsOf: (steps: readonly T[]) => readonly EventObject[],
    run: (steps: readonly T[]) => Promise<readonly ModelState[]>,
  ): Promise<void> => {
    const stepLists = fc.array(step, { maxLength: eventsMax, size: 'max' });
    let original: unknown;
    const property = fc.property(stepLists, async (steps) => {
      // After an abort the remaining runs do nothing, so that fast-check ends at once.
      if (options.signal?.aborted === true) return;
      try {
        recordPath(await run(steps));
      } catch (error) {
        original ??= error;
        if (!(original instanceof PathFailed) || error === original) throw error;
        // A system that cannot start or stop, or that is not fresh, must not hide the failure.
        if (
          error instanceof PathFailed &&
          (error.events.length > 0 || original.events.length === 0)
        )
          throw withOriginal(error, original);
      }
    });
    const report = await runProperty(property, { numRuns: runs, seed });
    options.signal?.throwIfAborted();
    if (!report.failed) return;
    const { counterexample, errorInstance, numShrinks } = report;
    throw new PropertyFailed(eventsOf(counterexample?.[0] ?? []), errorInstance, seed, numShrinks);
  };
  const anyEvent = event as fc.Arbitrary<EventObject>;
  await checkProperty(
    anyEvent,
    (events) => events,
    async (events) => {
      for (const listed of events) audit.onListed(listed);
      const initial = model.initialState();
      const steps = stepsOf(model, initial, events, options);
      await replayPath({ initial, steps }, await newSut(), options);
      return [initial, ...steps];
    },
  );
  if (isTimed && options.timing !== false) {
    await checkProperty(
      timedMoves(anyEvent),
      (moves) => moves.flatMap((move) => move.event ?? []),
      async (moves) => replayTimed(model, moves, await newSut(), options),
    );
  }
  const coverage = counter.result(model.lines, states.size, true);
  doubts.addUnreached('transition', coverage.untaken, unreachable);
  doubts.assertNone();
  return coverage;
}

/** Generates random steps: an immediate event, an event after a wait, or firing the next timer. */
function timedMoves(event: fc.Arbitrary<EventObject>): fc.Arbitrary<TimedMove> {
  return fc.record({
    event: fc.option(event, { nil: undefined, freq: 3 }),
    wait: fc.constantFrom(0, 0.5, 1),
  });
}

/**
 * Steps the model through `events`, and skips those that are impossible. A result goes to the
 * oldest actor that owes one, except that at every other position the latest actor overtakes.
 */
function stepsOf(
  model: Model,
  initial: ModelState,
  events: readonly EventObject[],
  { lateResults = true }: LateResultOptions,
): PathStep[] {
  const steps: PathStep[] = [];
  for (const [position, event] of events.entries()) {
    const last = steps.at(-1) ?? initial;
    const isActive = last.snapshot.status === 'active';
    const id = lateResults ? actorEndedBy(event) : undefined;
    const runs = id === undefined ? undefined : runsOf({ initial, steps }, id);
    if (runs?.owesStaleResult && (!runs.owesResult || position % 2 === 0))
      steps.push(lateStep(last, { ...event, isStale: true } as EventObject));
    // A timer event is possible only if that timer is the next one due.
    else if (isActive && last.clock.timers[0]?.event.type === event.type)
      steps.push({ ...model.fireNextTimer(last), event });
    else if (isActive && model.canReceive(last, event))
      steps.push({ ...model.step(last, event), event });
    else if (runs?.owesResult) steps.push(lateStep(last, event));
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
