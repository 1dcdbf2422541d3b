/**
 * Deterministic simulation testing for any protocol whose nodes are XState machines.
 *
 * A node sends a message by emitting `{ type: 'send', to, message }`, measures time with `after`,
 * and restarts from what its `persist` function has returned. The clock, the network, the faults,
 * the campaign, the shrinker and the run page are those of the Raft simulator.
 *
 * Parts:
 * - protocol.ts: what the user writes.
 * - nodeCluster.ts and simulatedNode.ts run a user's code on the simulator, with the timers and
 *   random numbers of virtualGlobals.ts. `./ownRaft` shares them.
 * - machineNode.ts runs one machine, and playProtocol.ts runs one case and checks the properties.
 * - timeScales.ts measures the machines' delays, from which protocolSchedules.ts generates cases.
 * - protocolCoverage.ts finds what no run reached.
 * - runRecorder.ts and reportRun.ts make the report of a failure.
 * - shrinkAcrossSeeds.ts removes faults that the shrinker must keep for one seed.
 *
 * Invariant: a step is atomic, and its saved state is durable before its messages leave.
 *
 * Limits: machines must be synchronous and deterministic. Disks are not simulated. Liveness is
 * checked only within a bounded time after the faults.
 */

import { assertKnownOptions } from '../../machines/basics/knownOptions.js';
import { outlineOf } from '../../services/replicated/reads/listing/describeMachines.js';
import { protocolPageRun } from '../../ui/runPage/protocolViewModel.js';
import { assertTried, runSearch, type SearchResult } from '../search/assertLaws.js';
import type { Case, Failure } from '../search/campaign.js';
import {
  assertTestOptions,
  type OptionNames,
  unreachedWarnings,
  type WarningOptions,
  Warnings,
} from '../search/warnings.js';
import { ProtocolSimulation, playProtocol } from './playProtocol.js';
import type { Protocol } from './protocol.js';
import { ProtocolCoverage, type ProtocolUnreached } from './protocolCoverage.js';
import {
  assertScheduleOptions,
  type ProtocolScheduleOptions,
  protocolSchedules,
} from './protocolSchedules.js';
import { reportRun } from './reportRun.js';
import { RunRecorder } from './runRecorder.js';
import { shrinkAcrossSeeds } from './shrinkAcrossSeeds.js';
import { measureTimeScales } from './timeScales.js';

export interface ProtocolSearch extends Protocol, ProtocolScheduleOptions, WarningOptions {
  /** The states, transitions and timers that no run needs to reach, each with the reason. */
  readonly unreachable?: Readonly<Record<string, string>>;
  /** Number of schedules to run (default 1,000). */
  readonly runs?: number;
  /** Random seed (default 1). */
  readonly seed?: number;
  /** {@link assertProtocol} writes a failure's page and schedule below this folder. Node only. */
  readonly reportDirectory?: string;
}

/** `sometimes` has the number of runs in which each situation occurred. */
export type ProtocolSearchResult = Omit<SearchResult<unknown>, 'transitions'> & {
  /** The states, transitions and timers that no run reached. */
  readonly unreached: ProtocolUnreached;
  readonly warnings: readonly string[];
};

const optionNames: OptionNames<ProtocolSearch> = {
  nodes: true,
  always: true,
  eventually: true,
  sometimes: true,
  link: true,
  faults: true,
  windowsMax: true,
  forMs: true,
  quietMs: true,
  latencyMs: true,
  unreachable: true,
  runs: true,
  seed: true,
  reportDirectory: true,
};

/** Searches for a schedule that violates a property of the protocol, and shrinks the first one. */
export function searchProtocol(options: ProtocolSearch): ProtocolSearchResult {
  const { runs: runsMax = 1_000, seed = 1 } = options;
  if (!(runsMax >= 1)) throw new RangeError(`runs: ${runsMax} is not a number >= 1`);
  assertTestOptions('searchProtocol', options, optionNames);
  const warnings = new Warnings(options);
  assertScheduleOptions(options);
  for (const message of definitionWarnings(options)) warnings.add(message);
  warnings.assertNone();
  const scales = measureTimeScales(options);
  const livenessMs = options.quietMs ?? Math.ceil(scales.livenessMs);
  const coverage = new ProtocolCoverage(options);
  const runOptions = { livenessMs, inspect: coverage.inspect, listeners: coverage };
  const play = (testCase: Case<unknown>) =>
    new ProtocolSimulation(options, testCase, runOptions).finish();
  const schedules = protocolSchedules(options, scales);
  const {
    found,
    transitions: _,
    ...totals
  } = runSearch<unknown>({ runs: runsMax, seed, failuresMax: 1, schedules, play });
  const missed = Object.keys(options.sometimes ?? {}).filter((name) => !(name in totals.sometimes));
  if (found === undefined) {
    for (const ms of scales.skippedMs)
      warnings.add(`a delay of ${ms} ms is too long to search beside the other timers; shorten it`);
    for (const message of coverageWarnings(options, coverage, totals.faults)) warnings.add(message);
    warnings.assertNone();
  }
  const smallest = found && replayable(options, shrinkAcrossSeeds(play, found), livenessMs);
  return {
    ...totals,
    missed,
    found: smallest,
    unreached: coverage.unreached,
    warnings: warnings.messages,
  };
}

function* definitionWarnings({
  nodes,
  always,
  eventually,
  sometimes,
}: Protocol): Generator<string> {
  for (const [id, node] of Object.entries(nodes)) {
    if (node.machine?.root === undefined) throw new TypeError(`nodes.${id} must be { machine }`);
    assertKnownOptions(`nodes.${id}`, node, { machine: true, persist: true });
  }
  for (const [name, table] of Object.entries({ always, eventually, sometimes }))
    if (typeof table === 'function')
      throw new TypeError(
        `${name} must name its properties, as in { ${name}: { Name: (nodes) => … } }`,
      );
  if (Object.keys({ ...always, ...eventually, ...sometimes }).length === 0)
    yield 'the protocol has no property, so only exceptions and livelocks are found';
}

function* coverageWarnings(
  options: ProtocolSearch,
  coverage: ProtocolCoverage,
  faults: SearchResult['faults'],
): Generator<string> {
  const { unreachable, nodes } = options;
  yield* unreachedWarnings({ ...coverage.unreached }, unreachable);
  for (const type of coverage.unknownTypes)
    yield `no machine has a transition for the message ${type}`;
  if (Object.keys(nodes).length > 1 && !coverage.hasMessages)
    yield "no node sent a message; a node must emit { type: 'send', to, message }";
  const expectsFaults = options.faults?.length !== 0 && options.windowsMax !== 0;
  if (expectsFaults && Object.values(faults).every(({ mattered }) => mattered === 0))
    yield 'no fault had an effect in any run';
}

/**
 * Runs {@link searchProtocol} and returns its result. Throws `LawBroken` if a property is
 * violated, and `NotTried` if a situation in `sometimes` never occurred.
 *
 * @example
 * ```ts
 * import { assertProtocol } from 'raftchart/properties';
 * import { createMachine, emit } from 'xstate';
 *
 * const ping = emit({ type: 'send', to: 'receiver', message: { type: 'ping' } });
 * const sender = createMachine({
 *   initial: 'sending',
 *   states: { sending: { entry: ping, after: { 100: { target: 'sending', reenter: true } } } },
 * });
 * const receiver = createMachine({
 *   initial: 'waiting',
 *   states: { waiting: { on: { ping: 'reached' } }, reached: {} },
 * });
 * assertProtocol({
 *   nodes: { sender: { machine: sender }, receiver: { machine: receiver } },
 *   eventually: { Delivery: ([, it]) => it.snapshot.matches('reached') },
 *   runs: 10,
 *   strict: true,
 * });
 * ```
 */
export function assertProtocol(options: ProtocolSearch): ProtocolSearchResult {
  const result = searchProtocol(options);
  const { found } = result;
  if (found === undefined) {
    assertTried(result);
    return result;
  }
  const recorder = new RunRecorder();
  const run = new ProtocolSimulation(options, found.case, { listeners: recorder }).finish();
  const film = recorder.filmOf(found.case, Object.keys(options.nodes), run);
  const charts = Object.values(options.nodes).map(({ machine }) => outlineOf(machine.root));
  throw reportRun(found, protocolPageRun(film, recorder.messages, charts), options.reportDirectory);
}

/**
 * Returns the failure with a schedule that `playProtocol` replays: with the extended quiet period
 * if the failure needs it, and without the defaults of Raft's options, which the shrinker adds.
 */
function replayable(
  protocol: Protocol,
  failure: Failure<unknown>,
  livenessMs: number,
): Failure<unknown> {
  const { settings: _, segmentBytes: __, ...schedule } = failure.case.schedule;
  const { seed } = failure.case;
  const isSame =
    playProtocol(protocol, { schedule, seed }).violations[0]?.at === failure.violation.at;
  return {
    ...failure,
    case: { seed, schedule: isSame ? schedule : { ...schedule, quietMs: livenessMs } },
  };
}
