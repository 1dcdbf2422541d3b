/**
 * Deterministic simulation testing for any protocol whose nodes are XState machines.
 *
 * A node sends a message by emitting `{ type: 'send', to, message }`, measures time with `after`,
 * and restarts from what its `persist` function has returned. The clock, the network, the faults,
 * the campaign, the shrinker and the run page are those of the Raft simulator.
 *
 * Parts:
 * - protocol.ts: what the user writes.
 * - simulatedNode.ts runs one machine, and playProtocol.ts runs one case and checks the properties.
 * - protocolSchedules.ts generates the cases, and recordProtocol.ts records one for the page.
 * - shrinkAcrossSeeds.ts removes faults that the shrinker must keep for one seed.
 *
 * Invariant: a step is atomic, and its saved state is durable before its messages leave.
 *
 * Limits: machines must be synchronous and deterministic. Disks are not simulated. Liveness is
 * checked only within a bounded time after the faults.
 */
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import { reportName } from '../../ui/runPage/failureReport.js';
import type { PageRun } from '../../ui/runPage/runViewModel.js';
import { pageHtml } from '../../ui/runPage/toHtml.js';
import { assertTried, LawBroken, runSearch, type SearchResult } from '../search/assertLaws.js';
import type { Failure } from '../search/campaign.js';
import { writeReport } from '../search/nodeFailureReport.js';
import { playProtocol } from './playProtocol.js';
import type { Protocol } from './protocol.js';
import { type ProtocolScheduleOptions, protocolSchedules } from './protocolSchedules.js';
import { recordProtocol } from './recordProtocol.js';
import { shrinkAcrossSeeds } from './shrinkAcrossSeeds.js';

export interface ProtocolSearch extends Protocol, ProtocolScheduleOptions {
  /** Number of schedules to run (default 1,000). */
  readonly runs?: number;
  /** Random seed (default 1). */
  readonly seed?: number;
  /** {@link assertProtocol} writes a failure's page and schedule below this folder. Node only. */
  readonly reportDirectory?: string;
}

/** `sometimes` has the number of runs in which each situation occurred. */
export type ProtocolSearchResult = Omit<SearchResult<unknown>, 'transitions'>;

/** The number of events that the message of a failure lists. */
const listedEventsMax = 20;

/** Searches for a schedule that violates a property of the protocol, and shrinks the first one. */
export function searchProtocol(options: ProtocolSearch): ProtocolSearchResult {
  const { runs: runsMax = 1_000, seed = 1 } = options;
  if (!(runsMax >= 1)) throw new RangeError(`runs: ${runsMax} is not a number >= 1`);
  const { runs, events, faults, sometimes, found } = runSearch<unknown>({
    runs: runsMax,
    seed,
    failuresMax: 1,
    schedules: protocolSchedules(options),
    play: (testCase) => playProtocol(options, testCase),
  });
  const missed = Object.keys(options.sometimes ?? {}).filter((name) => !(name in sometimes));
  const smallest = found && withoutRaftOptions(shrinkAcrossSeeds(options, found));
  return { runs, events, faults, sometimes, missed, found: smallest };
}

/**
 * Runs {@link searchProtocol} and returns its result. Throws {@link LawBroken} if a property is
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
  const run = recordProtocol(options, found.case);
  const { reportDirectory } = options;
  if (reportDirectory === undefined) throw new LawBroken(found, lastEvents(run));
  const name = reportName(found.violation.law, found.case.seed, found.run);
  const files = new Map([
    ['schedule.json', scheduleText(found.case)],
    ['page.html', pageHtml(run)],
  ]);
  throw new LawBroken(found, lastEvents(run), writeReport(`${reportDirectory}/${name}`, files));
}

/** Removes the defaults of Raft's options, which the shrinker writes into a schedule. */
function withoutRaftOptions(failure: Failure<unknown>): Failure<unknown> {
  const { servers, forMs, quietMs, latencyMs, windows } = failure.case.schedule;
  const schedule = { servers, forMs, quietMs, latencyMs, windows, load: [], deviations: [] };
  return { ...failure, case: { ...failure.case, schedule } };
}

/** Returns a line for each of the last events, except for steps that changed nothing. */
function lastEvents({ events, lanes }: PageRun): string[] {
  return events
    .filter(({ type, summary }) => type !== 'step' || summary !== undefined)
    .slice(-listedEventsMax)
    .map(({ at, type, lane, title, summary }) => {
      const text = type === 'step' ? `${lanes[lane]!.id}: ${title}: ${summary}` : title;
      return `${at.toFixed(1).padStart(9)}  ${text}`;
    });
}
