/**
 * Model-based testing: an XState machine is the specification, and the user's implementation is the
 * system under test (SUT). Event sequences are derived from the machine and replayed on a fresh
 * SUT, which is compared with the machine's snapshot after every event.
 *
 * The entry points are:
 * - `testPaths` (this file) replays all paths and enforces transition coverage.
 * - `paths` (paths.ts) returns the same paths, so that each can be a test of its own.
 * - `propertyTest` (propertyTest.ts) uses random sequences from fast-check and shrinks failures.
 * - `checkChart` (checkChart.ts) checks the machine alone, without a SUT.
 * - `createTestModel` (createTestModel.ts) runs a suite that was written for `xstate/graph`.
 *
 * They share these parts:
 * - model/ steps the machine, alone or with its children, without side effects, on its own clock.
 * - timedPaths.ts repeats paths with waits, to find deadlines that are early, late or missing.
 * - modelSearch.ts configures the search.
 * - explore.ts searches the states breadth first, so that paths are short.
 * - pairPaths.ts continues after each step, to find faults in state that `check` cannot see.
 * - separatingPaths.ts continues until a wrong context would show in the state value.
 * - probePaths.ts tries the boundaries of guards, and late results of cancelled actors.
 * - budget.ts selects the most valuable paths.
 * - replay.ts sends a path to the system, and shrink.ts shortens a path that failed.
 * - graphReplay.ts sends a path of `xstate/graph`.
 * - coverage.ts counts transitions.
 * - systemUnderTest.ts and stateHandlers.ts are the two forms of a SUT; adaptSystem.ts joins them.
 *
 * Invariants:
 * - Every path can be replayed: its snapshots come from stepping the machine along that path.
 * - Timers fire in order of due time, and only a running actor's events change the model.
 * - `testPaths` passes only if each transition is either taken or listed in `unreachable`, not
 *   both. If `stepsMax` leaves a transition out, that is a warning.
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
import { assertTestOptions, type OptionNames, Warnings } from '../../properties/search/warnings.js';
import type { System } from './adaptSystem.js';
import { type Coverage, coverageText } from './coverage.js';
import type { ExploredPaths } from './explore.js';
import { eventsText } from './formatState.js';
import { type PathOptions, pathOptionNames, planTests } from './paths.js';
import type { TestEvent } from './systemUnderTest.js';

export interface TestPathsOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends PathOptions<M, E> {
  /** Creates a fresh system under test. */
  sut(): System<M> | Promise<System<M>>;
  /** A condition that must be true in every reachable state of the machine. */
  invariant?(snapshot: SnapshotFrom<M>): boolean;
}

const optionNames: OptionNames<TestPathsOptions<AnyStateMachine>> = {
  ...pathOptionNames,
  sut: true,
  invariant: true,
};

/**
 * Replays all paths sequentially. Rejects with `PathFailed` if the system diverges from its
 * machine, with {@link InvariantFailed}, or with {@link NotAllTaken}.
 *
 * @example
 * ```ts
 * import { strictEqual } from 'node:assert';
 * import { coverageText, testPaths } from 'raftchart/testing/charts';
 * import { createMachine } from 'xstate';
 *
 * const session = createMachine({
 *   initial: 'out',
 *   states: { out: { on: { login: 'in' } }, in: { on: { logout: 'out' } } },
 * });
 * const coverage = await testPaths(session, {
 *   strict: true,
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
  assertTestOptions('testPaths', options, optionNames);
  const warnings = new Warnings(options);
  const plan = planTests(machine, options as never, warnings);
  if (options.invariant !== undefined)
    await assertInvariant(plan.explored, (snapshot) => options.invariant!(snapshot), warnings);
  for (const testCase of plan.cases) await plan.test(testCase, () => options.sut(), warnings);
  if (plan.problems.length > 0)
    throw new NotAllTaken({ ...plan.searchCoverage, warnings: warnings.messages }, plan.problems);
  warnings.assertNone();
  return { ...plan.coverage, warnings: warnings.messages };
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

/** Checks every explored state, nearest first, whichever paths are selected for the system. */
async function assertInvariant(
  { shortestPaths, graph }: ExploredPaths,
  invariant: (snapshot: any) => unknown,
  warnings: Warnings,
): Promise<void> {
  const edgePaths = [...graph.values()].flat().map(({ path }) => path);
  const all = new Set([...shortestPaths.values(), ...edgePaths]);
  // A path that repeats an event passes through further states.
  for (const { previous } of all) if (previous !== undefined) all.add(previous);
  const results = new Set<unknown>();
  for (const path of [...all].sort((a, b) => a.length - b.length)) {
    const result = await invariant(path.state.snapshot);
    results.add(result ? true : result);
    if (result !== false) continue;
    const events = eventsText(path.steps.map(({ event }) => event));
    throw new InvariantFailed(
      `the invariant does not hold ${events === '' ? 'at the beginning' : `after ${events}`}`,
    );
  }
  // An invariant that only asserts returns undefined in every state.
  if (results.size === 1) results.delete(undefined);
  results.delete(true);
  for (const result of results)
    warnings.add(`\`invariant\` returned ${String(result) || "''"}, but only false fails the test`);
}
