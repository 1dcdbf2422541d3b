/**
 * Tests a user's own Raft, through an adapter in the shape of the MIT 6.824 labs.
 *
 * A directed schedule for each rule of the paper runs first, because those find most mistakes in
 * seconds. A random search follows, and then the scenarios of the labs. All check the invariants of
 * Figure 3 after every step. The clock, the network, the faults, the shrinker and the scenarios are
 * those that test raftchart itself.
 *
 * Parts:
 * - raftPeer.ts: what the user writes.
 * - peerNode.ts runs one server, and peerInvariants.ts checks what it shows.
 * - nodeEventLoop.ts runs a server's async code, and peerCalls.ts tracks its RPCs.
 * - directedCases.ts and peerSchedules.ts generate the search's cases, and peerCluster.ts runs one.
 * - peerLab.ts runs a scenario of `../labScenarios`.
 * - peerRecorder.ts records the replay of a failure, in which wrongStep.ts looks for the cause.
 *
 * Limits: a crash falls between two steps, or directly after a step's last message.
 * Membership changes and reads are not tested.
 */
import { bootstrapMs } from '../../../sim/faults/faultScheduler.js';
import type { Case } from '../../../sim/format/scheduleFormat.js';
import type { Violation } from '../../../sim/law.js';
import type { Run } from '../../../sim/run.js';
import { benign, type Schedule } from '../../../sim/schedule.js';
import type { LawBroken } from '../../search/assertLaws.js';
import { campaign } from '../../search/campaign.js';
import {
  assertTestOptions,
  type DoubtOptions,
  Doubts,
  type OptionNames,
  suggestion,
} from '../../search/doubts.js';
import { minimize, removeElements } from '../../search/minimize.js';
import type { Lab } from '../labScenarios/lab/lab.js';
import type { Scenario } from '../labScenarios/lab/scenario.js';
import { raftScenarios } from '../labScenarios/raft/raftScenarios.js';
import { reportRun } from '../reportRun.js';
import { shrinkAcrossSeeds } from '../shrinkAcrossSeeds.js';
import { directedCases } from './directedCases.js';
import { runAsynchronously, type SlicedTest, writeToStderr } from './nodeEventLoop.js';
import { createPeerCluster, playPeers, withoutDuplicates } from './peerCluster.js';
import { PeerLab } from './peerLab.js';
import { PeerRecorder } from './peerRecorder.js';
import { peerFaultKinds, peerSchedules } from './peerSchedules.js';
import { type LabPart, labParts, type MakePeer } from './raftPeer.js';
import { type Replay, realClockNote, repeatRemedy } from './realClockNote.js';

/** The options of {@link assertRaftAsync}. */
export interface RaftTestOptions extends DoubtOptions {
  /** Creates a server, at its first start and after each crash. */
  readonly make: MakePeer;
  /** The last part to test: 2A elections, 2B the log, 2C persistence, 2D snapshots (default). */
  readonly lab?: '2A' | '2B' | '2C' | '2D';
  /** The names of the scenarios to run, such as `Figure8` (default: all up to `lab`). */
  readonly scenarios?: readonly string[];
  /** Runs only these rounds of a scenario's loops, as a shrunk failure prints them. */
  readonly rounds?: readonly number[];
  /** Number of random schedules (default 2,000). 0 skips the directed schedules too. */
  readonly runs?: number;
  /** Random seed (default 1). */
  readonly seed?: number;
  /** Runs only this case, such as the schedule of a report. */
  readonly replay?: Case<unknown>;
  /** A failure's page and schedule are written below this folder. Node only. */
  readonly reportDirectory?: string;
  /** Receives the lines of progress (default: Node's stderr, unless `runs` is 0). */
  onProgress?(message: string): void;
}

export interface RaftTestResult {
  readonly runs: number;
  /** The names of the scenarios that passed. */
  readonly scenarios: readonly string[];
  /** For each situation, the number of random runs in which it occurred. */
  readonly sometimes: Readonly<Record<string, number>>;
}

type Test = RaftTestOptions & { readonly lab: LabPart; readonly seed: number };

const optionNames: OptionNames<RaftTestOptions> = {
  make: true,
  lab: true,
  scenarios: true,
  rounds: true,
  runs: true,
  seed: true,
  replay: true,
  reportDirectory: true,
  onProgress: true,
};

/** For each part, how many of `raftScenarios` it includes, and what its search must reach. */
const parts = {
  '2A': { scenarioCount: 3, situations: ['a second election'] },
  '2B': { scenarioCount: 13, situations: ['an applied command', 'an entry in getLog'] },
  '2C': { scenarioCount: 21, situations: [] },
  '2D': { scenarioCount: 28, situations: ['an applied snapshot'] },
} as const;

/** The test lets the event loop turn after this many runs. */
const runsPerSlice = 50;
const runsPerProgressLine = 500;
/** The number of seeds among which a failed scenario's shortest failure is chosen. */
const scenarioSeeds = 8;
/** Shrinking a scenario replays about this many steps at most. */
const shrinkStepsMax = 600_000;
/** The classic bugs need up to this many faults, so other seeds would rarely remove one. */
const smallFaultCount = 4;

/**
 * Tests a Raft implementation with a random search and with the scenarios of the MIT labs 2A to 2D,
 * in virtual time. Throws `LawBroken` with a shrunk schedule, or a `TypeError` if the
 * implementation does not fit the adapter.
 *
 * The servers may use promises, Node's timers and the host's `call`.
 * An unhandled rejection is a failure, and real input or output is a `TypeError`. Node only.
 *
 * @example
 * ```ts
 * import { type AsyncRaftHost, type AsyncRaftPeer, assertRaftAsync } from 'raftchart/properties';
 *
 * export async function testElections(make: (host: AsyncRaftHost) => AsyncRaftPeer) {
 *   await assertRaftAsync({ make, lab: '2A', reportDirectory: 'reports' });
 * }
 * ```
 */
export async function assertRaftAsync(options: RaftTestOptions): Promise<RaftTestResult> {
  assertTestOptions('assertRaftAsync', options, optionNames);
  return await runAsynchronously(testRaft(options, new Doubts(options)));
}

function* testRaft(options: RaftTestOptions, doubts: Doubts): SlicedTest<RaftTestResult> {
  const { make, lab = '2D', runs = 2_000, seed = 1, replay } = options;
  if (typeof make !== 'function')
    throw new TypeError('make must be a function that creates a server');
  if (!labParts.includes(lab))
    throw new RangeError(`lab: ${lab} is not one of ${labParts.join(', ')}`);
  for (const [name, value] of Object.entries({ runs, seed }))
    if (!(Number.isInteger(value) && value >= 0))
      throw new RangeError(`${name}: ${value} is not an integer >= 0`);
  const test = { ...options, lab, seed };
  if (replay !== undefined)
    return {
      runs: 1,
      scenarios: [],
      sometimes: replayCase(test, replay).sometimes,
    };
  const scenarios = selectScenarios(test);
  if (runs + scenarios.length === 0)
    throw new RangeError('there is nothing to test: no run and no scenario');
  if (test.rounds !== undefined && !(Array.isArray(test.rounds) && scenarios.length === 1))
    throw new RangeError('rounds must be a list of numbers, and needs exactly one of `scenarios`');
  if (electionTimes(make).join() !== electionTimes(make).join()) {
    doubts.add('chance', `runs with the same seed differ: ${repeatRemedy}`);
    doubts.assertNone();
  }
  const sometimes = runs > 0 ? yield* search(test, runs, doubts) : {};
  if (scenarios.length > 0) showProgress(test, 'running the scenarios');
  for (const scenario of scenarios) {
    yield;
    if (!new PeerLab(make, scenario, seed).play(test.rounds).ok)
      throw scenarioFailure(test, scenario);
  }
  doubts.assertNone();
  return {
    runs,
    scenarios: scenarios.map(({ name }) => name),
    sometimes,
  };
}

function showProgress(test: Test, message: string): void {
  if (test.onProgress !== undefined) test.onProgress(message);
  // A test runner may hold back the console until the test ends, or fail a test that uses it.
  else if (test.runs !== 0) writeToStderr(`raftchart: lab ${test.lab}: ${message}\n`);
}

function replayCase(test: Test, testCase: Case<unknown>): Run {
  const unknown = testCase.schedule.windows.find(
    ({ fault }) => !peerFaultKinds.includes(fault.kind),
  );
  if (unknown !== undefined)
    throw new TypeError(
      `replay: the fault ${unknown.fault.kind} is not one of ${peerFaultKinds.join(', ')}`,
    );
  const run = playPeers(test.make, test.lab, testCase);
  if (!run.ok) throw failureOf(test, testCase, run.violations[0]);
  return run;
}

function selectScenarios({ lab, scenarios }: Test): readonly Scenario<Lab>[] {
  if (scenarios === undefined) return raftScenarios.slice(0, parts[lab].scenarioCount);
  const names = raftScenarios.map(({ name }) => name);
  return [scenarios].flat().map((name) => {
    if (names.includes(name)) return raftScenarios[names.indexOf(name)]!;
    throw new RangeError(
      `there is no scenario ${name}${suggestion(name, names) || `; use ${names.join(', ')}`}`,
    );
  });
}

function* search(
  test: Test,
  runs: number,
  doubts: Doubts,
): SlicedTest<RaftTestResult['sometimes']> {
  const { make, lab, seed } = test;
  const play = (testCase: Case<unknown>): Run => {
    const run = playPeers(make, lab, testCase);
    if (run.violations[0]?.law !== 'No Message Storm') return run;
    const calmer = withoutDuplicates(testCase);
    const isSame = calmer.schedule.windows.length === testCase.schedule.windows.length;
    return isSame ? run : playPeers(make, lab, calmer);
  };
  const electionMs = measureElectionMs(make);
  showProgress(test, 'running the directed schedules');
  yield* playDirected(test, electionMs);
  showProgress(test, 'running the random schedules');
  const schedules = peerSchedules(lab, electionMs);
  const results = campaign<unknown>({ runs, seed, failuresMax: 1, schedules, play });
  let sometimes: RaftTestResult['sometimes'] = {};
  for (const result of results) {
    const [found] = result.failures;
    if (found !== undefined)
      throw failureOf(
        test,
        shrinkAcrossSeeds(play, found, smallFaultCount).case,
        found.violation,
        found.run,
      );
    sometimes = result.sometimes;
    if (result.runs % runsPerProgressLine === 0)
      showProgress(test, `${result.runs} of ${runs} random schedules passed`);
    if (result.runs % runsPerSlice === 0) yield;
  }
  for (const name of labParts.flatMap((part) => (part <= lab ? parts[part].situations : []))) {
    const effect = name.endsWith('getLog')
      ? ', so log matching and leader completeness were not checked'
      : '';
    if (!(name in sometimes)) doubts.add('unreached', `no run had ${name}${effect}`, name);
  }
  return sometimes;
}

function* playDirected(test: Test, electionMs: number): SlicedTest<void> {
  const { make, lab } = test;
  for (const { schedule, seed } of directedCases(make, lab, electionMs, test.seed)) {
    yield;
    const violationsOf = (candidate: Schedule) =>
      playPeers(make, lab, { schedule: candidate, seed }).violations;
    const [violation] = violationsOf(schedule);
    // Fast clocks and links raise the rate of a correct Raft's messages too.
    if (violation === undefined || ['No Message Storm', 'No Livelock'].includes(violation.law))
      continue;
    // A slow server may still be working off the requests of a fast one.
    const patient = { ...schedule, quietMs: 8 * schedule.quietMs! };
    if (violationsOf(patient).length === 0) continue;
    const smallest = minimize(patient, (candidate) =>
      violationsOf(candidate).find(({ law }) => law === violation.law),
    );
    throw failureOf(test, { schedule: smallest, seed }, violation);
  }
}

/** Returns the times of the first election in a few runs without faults. */
function electionTimes(make: MakePeer): number[] {
  return [1, 2, 3, 4, 5].flatMap((seed) => {
    const { cluster, invariants } = createPeerCluster(make, { schedule: benign(3, 0), seed });
    const hasLeader = () => invariants.leaders.size > 0;
    const { virtualMs } = cluster.run(() => cluster.runUntil(120_000, hasLeader));
    return hasLeader() ? virtualMs - bootstrapMs : [];
  });
}

/** Returns the median time of the first election, which is about the election timeout. */
function measureElectionMs(make: MakePeer): number {
  const times = electionTimes(make);
  // A server may campaign as soon as it starts, which says nothing about its timeout.
  const medianMs = times.sort((a, b) => a - b)[times.length >> 1] ?? 0;
  return medianMs < 20 ? 300 : medianMs;
}

/**
 * Shrinks the failure of a scenario. A violated invariant becomes a minimal schedule. A failed
 * assertion belongs to its script, which is replayed with ever fewer rounds.
 */
function scenarioFailure(test: Test, scenario: Scenario<Lab>): LawBroken {
  const { make, lab } = test;
  const failures = Array.from(
    { length: scenarioSeeds },
    (_, n) => new PeerLab(make, scenario, test.seed + n),
  )
    .map((peerLab) => ({ run: peerLab.play(test.rounds), ...peerLab.recordedCase }))
    .filter(({ run }) => !run.ok)
    .sort((a, b) => a.run.events - b.run.events);
  for (const { run, schedule, seed } of failures) {
    // No schedule repeats an assertion of the script.
    if (run.violations[0]!.law === scenario.name) continue;
    let stepsLeft = shrinkStepsMax;
    const findViolation = (candidate: Schedule) => {
      if (stepsLeft <= 0) return undefined;
      const { violations, events } = playPeers(make, lab, { schedule: candidate, seed });
      stepsLeft -= events;
      return violations.find(({ law }) => law === run.violations[0]!.law);
    };
    const failing = [{ ...schedule, deviations: [] }, schedule].find(findViolation);
    if (failing === undefined) continue;
    const smallest = minimize(failing, findViolation, Number.POSITIVE_INFINITY);
    return failureOf(test, { schedule: smallest, seed }, run.violations[0]);
  }
  const { seed } = failures[0] ?? test;
  const rounds = neededRounds({ ...test, seed }, scenario);
  const roundsText = rounds === undefined ? '' : `, rounds: [${rounds.join(', ')}]`;
  const { name } = scenario;
  const replay = `Replay with { scenarios: ['${name}'], runs: 0, seed: ${seed}${roundsText} }`;
  const play: Replay = (listeners) => new PeerLab(make, scenario, seed, listeners).play(rounds);
  return report(test, { schedule: benign(scenario.servers, 0), seed }, play, {
    number: 0,
    replay,
    seen: failures[0]?.run.violations[0],
  });
}

/** Returns the fewest rounds that were found to fail the same assertion; undefined for all. */
function neededRounds({ make, seed, rounds }: Test, scenario: Scenario<Lab>): Test['rounds'] {
  let stepsLeft = shrinkStepsMax;
  const play = (kept: Test['rounds']) => {
    const lab = new PeerLab(make, scenario, seed);
    const { violations, events } = lab.play(kept);
    stepsLeft -= events;
    const assertion = violations[0]?.detail.replaceAll(/\d+/gu, '');
    return { kept, begun: lab.begunRounds, assertion };
  };
  let shortest = play(rounds);
  removeElements(
    () => shortest.begun,
    (rest) => {
      if (stepsLeft <= 0) return false;
      const candidate = play(rest);
      if (candidate.assertion === shortest.assertion) shortest = candidate;
      return shortest === candidate;
    },
  );
  return shortest.kept && shortest.begun;
}

function failureOf(
  test: Test,
  { schedule: shrunk, seed }: Case<unknown>,
  seen: Violation | undefined,
  number = 0,
): LawBroken {
  // The shrinker adds the default of this option of raftchart's own servers.
  const { segmentBytes: _, ...schedule } = shrunk;
  const play: Replay = (listeners) => playPeers(test.make, test.lab, { schedule, seed }, listeners);
  return report(test, { schedule, seed }, play, { number, seen });
}

function driftNote({ schedule }: Case<unknown>): string[] {
  if (!schedule.windows.some(({ fault }) => fault.kind === 'drift')) return [];
  return [
    '',
    "The fault `drift` changes the speed of a server's clock, which decides who campaigns first.",
    'The safety of Raft must not depend on that speed.',
  ];
}

interface Finding {
  readonly number: number;
  readonly replay?: string;
  /** The violation before the replay. */
  readonly seen: Violation | undefined;
}

function report(
  test: Test,
  testCase: Case<unknown>,
  play: Replay,
  { number, replay, seen }: Finding,
): LawBroken {
  const recorder = new PeerRecorder();
  const run = play(recorder);
  const [violation] = run.violations;
  if (violation === undefined) {
    const failure = seen === undefined ? '' : `\nThe failure was ${seen.law}: ${seen.detail}`;
    throw new Error(`a run failed, but its replay passed: ${repeatRemedy}${failure}`);
  }
  const page = recorder.pageOf(testCase, run);
  const found = { violation, case: testCase, run: number };
  const explanation = [
    ...realClockNote(run, play),
    ...recorder.explanationOf(page),
    ...driftNote(testCase),
  ];
  return reportRun(found, page, test.reportDirectory, replay, explanation);
}
