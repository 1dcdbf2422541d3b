/**
 * Model-based testing: an XState machine is the specification, and the user's implementation is the
 * system under test (SUT). Event sequences are derived from the machine and replayed on a fresh
 * SUT, which is compared with the machine's snapshot after every event.
 *
 * There are three entry points:
 * - `testPaths` (this file) replays all paths and enforces transition coverage.
 * - `paths` (paths.ts) returns the same paths, so that each can be a test of its own.
 * - `propertyTest` (propertyTest.ts) uses random sequences from fast-check and shrinks failures.
 *
 * They share these parts:
 * - model.ts steps the machine without side effects, on a model clock.
 * - actorTreeModel.ts does the same for a machine with its child machines.
 * - timedPaths.ts repeats paths with waits, to find deadlines that are early, late or missing.
 * - explore.ts searches the states breadth first, so that paths are short.
 * - pairPaths.ts continues after each step, to find faults in state that `check` cannot see.
 * - separatingPaths.ts continues until a wrong context would show in the state value.
 * - probePaths.ts tries the boundaries of guards, and late results of cancelled actors.
 * - replay.ts sends a path to the system, and shrink.ts shortens a path that failed.
 * - coverage.ts counts transitions.
 * - systemUnderTest.ts is the interface that the user implements.
 *
 * Invariants:
 * - Every path can be replayed: its snapshots come from stepping the machine along that path.
 * - Timers fire in order of due time, and only a running actor's events change the model.
 * - `testPaths` passes only if each transition is either taken or listed in `unreachable`, not
 *   both.
 *
 * Limits: exploration stops at `limit` states, so a machine with an unbounded context needs
 * `abstract`. Only the first state with a given abstraction is explored further. Invoked actors
 * other than machines do not run: the test supplies their results. Events are sent one at a time,
 * so races inside the SUT are not explored.
 *
 * This folder also holds `createTestCluster`, a deterministic cluster that can serve as the SUT,
 * and the contract suites for the pluggable interfaces (contracts/).
 */
import type { AnyStateMachine, EventFromLogic, SnapshotFrom } from 'xstate';
import { type Coverage, CoverageCounter, coverageText } from './coverage.js';
import { createModel } from './createModel.js';
import type { ModelPath } from './explore.js';
import { eventsText } from './formatState.js';
import { PathFailed } from './pathFailedError.js';
import { type PathOptions, planTests } from './paths.js';
import { shrinkFailure } from './shrink.js';
import { type AnySut, type Sut, type TestEvent, withWarningsOnce } from './systemUnderTest.js';

export interface TestPathsOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends PathOptions<M, E> {
  /** Creates a fresh system under test. */
  sut(): Sut<M> | Promise<Sut<M>>;
  /** A condition that must be true in every reachable state of the machine. */
  invariant?(snapshot: SnapshotFrom<M>): boolean;
  /** The transitions that no path can take, as a map from transition name to the reason. */
  readonly unreachable?: Readonly<Record<string, string>>;
}

/**
 * Replays all paths sequentially. Rejects with `PathFailed` if the system diverges from its
 * machine, with {@link InvariantFailed}, or with {@link NotAllTaken}.
 *
 * @example
 * ```ts
 * import { strictEqual } from 'node:assert';
 * import { coverageText, testPaths } from 'raftchart/testing';
 * import { createMachine } from 'xstate';
 *
 * const session = createMachine({
 *   initial: 'out',
 *   states: { out: { on: { login: 'in' } }, in: { on: { logout: 'out' } } },
 * });
 * const coverage = await testPaths(session, {
 *   events: () => [{ type: 'login' }, { type: 'logout' }],
 *   sut() {
 *     let isIn = false; // The system under test.
 *     return {
 *       send: ({ type }) => void (isIn = type === 'login'),
 *       check: ({ value }) => strictEqual(isIn, value === 'in'),
 *     };
 *   },
 * });
 * console.log(coverageText(coverage)); // 2 of 2 transitions taken
 * ```
 */
export async function testPaths<M extends AnyStateMachine, const E extends readonly TestEvent<M>[]>(
  machine: M,
  options: TestPathsOptions<NoInfer<M>, E>,
): Promise<Coverage> {
  const model = createModel(machine, options);
  const { options: planOptions, warnings } = withWarningsOnce(options);
  const plan = planTests(model, planOptions as never);
  assertInvariant(plan.shortest, (snapshot) => options.invariant?.(snapshot as never) !== false);
  const newSut = async () => {
    options.signal?.throwIfAborted();
    return (await options.sut()) as unknown as AnySut;
  };
  for (const testCase of plan.cases) {
    try {
      await plan.run(testCase, await newSut());
    } catch (error) {
      if (!(error instanceof PathFailed && plan.pairs.paths.includes(testCase.path))) throw error;
      throw await shrinkFailure(plan.search, testCase.path, error, async (path) =>
        plan.run({ ...testCase, path }, await newSut()),
      );
    }
  }
  const coverageOf = (paths: readonly ModelPath[]): Coverage => {
    const counter = new CoverageCounter();
    for (const { initial, steps } of paths) counter.addPath([initial, ...steps]);
    const { taken, total } = plan.pairs;
    const counts = counter.result(model.lines, plan.states, !plan.isTruncated);
    return { ...counts, pairs: { taken, total }, warnings: [...warnings] };
  };
  // Only the search decides what is reachable, so that `unreachable` does not depend on a budget.
  assertCoverage(coverageOf(plan.shortest), options.unreachable ?? {});
  return coverageOf(plan.cases.filter(({ isSlow }) => !isSlow).map(({ path }) => path));
}

/** Thrown if a reachable state violates the `invariant` option. */
export class InvariantFailed extends Error {}

/** Thrown if a transition was never taken, or if one listed in `unreachable` was taken. */
export class NotAllTaken extends Error {
  readonly coverage: Coverage;
  constructor(coverage: Coverage, problems: readonly string[]) {
    super(`${problems.join('\n')}\n${coverageText(coverage)}`);
    this.name = 'NotAllTaken';
    this.coverage = coverage;
  }
}

function assertInvariant(paths: readonly ModelPath[], invariant: (snapshot: unknown) => boolean) {
  for (const { initial, steps } of paths) {
    [initial, ...steps].forEach(({ snapshot }, index) => {
      if (invariant(snapshot)) return;
      const events = eventsText(steps.slice(0, index).map(({ event }) => event));
      const whenText = index === 0 ? 'at the beginning' : `after ${events}`;
      throw new InvariantFailed(`the invariant does not hold ${whenText}`);
    });
  }
}

function assertCoverage(coverage: Coverage, unreachable: Readonly<Record<string, string>>): void {
  const { lines, untaken } = coverage;
  const problems = [
    ...untaken
      .filter((name) => unreachable[name] === undefined)
      .map((name) => `${name} was never taken: add events that take it, or list it as unreachable`),
    ...Object.entries(unreachable).flatMap(([name, reason]) => {
      if (lines[name] === undefined) return `${name} is listed as unreachable but does not exist`;
      return lines[name] === 0 ? [] : `${name} was taken but is listed as unreachable: ${reason}`;
    }),
  ];
  if (problems.length > 0) throw new NotAllTaken(coverage, problems);
}
