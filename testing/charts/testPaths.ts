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
 * - requests.ts settles the promises of the system.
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
 *   both. Otherwise it is undecided (properties/search/doubts.ts).
 *
 * Limits: exploration stops at `limit` states, so a machine with an unbounded context needs
 * `abstract`. Only the first state with a given abstraction is explored further. Invoked actors
 * other than machines do not run: the test supplies their results. Events are sent one at a time,
 * so races inside the SUT are not explored.
 *
 * This folder also holds `createTestCluster`, a deterministic cluster that can serve as the SUT,
 * and the contract suites for the pluggable interfaces (contracts/).
 */
import type { AnyStateMachine, EventFromLogic } from 'xstate';
import { assertConditions } from '../../properties/search/conditions.js';
import { assertTestOptions, Doubts, type OptionNames } from '../../properties/search/doubts.js';
import type { SystemFactory } from './adaptSystem.js';
import type { Coverage } from './coverage.js';
import type { ExploredPaths } from './explore.js';
import { type Conditions, holdsAfter, whenText } from './pathConditions.js';
import { type PathOptions, pathOptionNames, planTests } from './paths.js';
import type { TestEvent } from './systemUnderTest.js';

export interface TestPathsOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends PathOptions<M, E> {
  /** Creates a fresh system under test. */
  readonly sut: SystemFactory<M>;
  /** Conditions by name. Each must be true in every reachable state of the machine. */
  readonly invariants?: Conditions<M>;
}

const optionNames: OptionNames<TestPathsOptions<AnyStateMachine>> = {
  ...pathOptionNames,
  sut: true,
  invariants: true,
};

/**
 * Replays all paths sequentially. Rejects with `PathFailed` if the system diverges from its
 * machine, with {@link InvariantFailed}, or with `Undecided`.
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
  const { invariants = {} } = options;
  assertConditions({ invariants });
  const doubts = new Doubts(options);
  const plan = planTests(machine, options as never, doubts);
  assertInvariants(plan.explored, invariants as never);
  for (const testCase of plan.cases) await plan.test(testCase, options.sut.bind(options), doubts);
  doubts.assertNone();
  return plan.coverage;
}

/** Thrown if a reachable state violates one of the `invariants`. */
export class InvariantFailed extends Error {}

/** Checks every explored state, nearest first, whichever paths are selected for the system. */
function assertInvariants(
  { shortestPaths, graph }: ExploredPaths,
  invariants: Conditions<AnyStateMachine>,
): void {
  const edgePaths = [...graph.values()].flat().map(({ path }) => path);
  const all = new Set([...shortestPaths.values(), ...edgePaths]);
  // A path that repeats an event passes through further states.
  for (const { previous } of all) if (previous !== undefined) all.add(previous);
  for (const path of [...all].sort((a, b) => a.length - b.length))
    for (const [name, invariant] of Object.entries(invariants))
      if (!holdsAfter(path, name, invariant))
        throw new InvariantFailed(`${name} does not hold ${whenText(path)}`);
}
