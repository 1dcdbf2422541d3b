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

import { outlineOf } from '../../services/replicated/reads/listing/describeMachines.js';
import { protocolPageRun } from '../../ui/runPage/protocolViewModel.js';
import { assertTried, runSearch, type SearchResult } from '../search/assertLaws.js';
import type { Case, Failure } from '../search/campaign.js';
import { type DoubtOptions, Doubts } from '../search/doubts.js';
import { assertProtocolOptions, ProtocolSimulation, playProtocol } from './playProtocol.js';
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

export interface ProtocolSearch extends Protocol, ProtocolScheduleOptions, DoubtOptions {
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
};

/** Searches for a schedule that violates a property of the protocol, and shrinks the first one. */
export function searchProtocol(options: ProtocolSearch): ProtocolSearchResult {
  const { runs: runsMax = 1_000, seed = 1 } = options;
  if (!(runsMax >= 1)) throw new RangeError(`runs: ${runsMax} is not a number >= 1`);
  assertProtocolOptions('assertProtocol', options);
  const doubts = new Doubts(options);
  assertScheduleOptions(options);
  const { invariants, eventually, sometimes } = options;
  if (Object.keys({ ...invariants, ...eventually, ...sometimes }).length === 0)
    doubts.add(
      'unchecked',
      'the protocol has no property, so only exceptions and livelocks are found',
      'properties',
    );
  doubts.assertNone();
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
      doubts.add(
        'deadlines',
        `a delay of ${ms} ms is too long to search beside the other timers; shorten it`,
        String(ms),
      );
    addCoverageDoubts(doubts, options, coverage, totals.faults);
    doubts.assertNone();
  }
  const smallest = found && replayable(options, shrinkAcrossSeeds(play, found), livenessMs);
  return {
    ...totals,
    missed,
    found: smallest,
    unreached: coverage.unreached,
  };
}

function addCoverageDoubts(
  doubts: Doubts,
  options: ProtocolSearch,
  coverage: ProtocolCoverage,
  faults: SearchResult['faults'],
): void {
  const { unreachable, nodes } = options;
  const { states, transitions, timers } = coverage.unreached;
  doubts.addUnreached('state', states, unreachable);
  doubts.addUnreached('transition', transitions, unreachable);
  doubts.addUnreached('timer', timers, unreachable);
  for (const type of coverage.unknownTypes)
    doubts.add('unknown-name', `no machine has a transition for the message ${type}`, type);
  if (Object.keys(nodes).length > 1 && !coverage.hasMessages)
    doubts.add(
      'unchecked',
      "no node sent a message; a node must emit { type: 'send', to, message }",
      'messages',
    );
  const expectsFaults = options.faults?.length !== 0 && options.windowsMax !== 0;
  if (expectsFaults && Object.values(faults).every(({ mattered }) => mattered === 0))
    doubts.add('unchecked', 'no fault had an effect in any run', 'faults');
}

/**
 * Runs {@link searchProtocol} and returns its result. Throws `LawBroken` if a property is
 * violated, and `NotTried` if a situation in `sometimes` never occurred. Throws `Undecided` for a
 * doubt.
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
