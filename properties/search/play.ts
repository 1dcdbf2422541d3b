/** Runs one test case (a schedule and a seed) in the simulator, with any state machine. */
import { fromReducer } from '../../actors/applying/fromReducer.js';
import type { MakeStateMachine } from '../../actors/applying/stateMachine.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import { clientMachine } from '../../machines/client/client.js';
import { server } from '../../machines/server.js';
import type { Law } from '../../sim/law.js';
import type { Run } from '../../sim/run.js';
import { Simulation, simulate } from '../../sim/simulation.js';
import type { TraceEvent } from '../../sim/trace.js';
import { allLaws } from '../laws/allLaws.js';
import type { TransitionCounter } from '../laws/transitionCounter.js';
import type { Case } from './campaign.js';
import { subchartCoverage } from './subchartCoverage.js';

/** A small state machine in which every result depends on all earlier commands. */
export const runningSum = fromReducer({
  initial: 0,
  apply: (total, addend: number) => ({ state: total + addend, result: total + addend }),
});

export interface PlayOptions {
  /** The invariants to check (default: all). */
  readonly laws?: readonly Law[] | undefined;
  /** Replaces the server's machine, for mutation testing. */
  readonly machine?: typeof server | undefined;
  /** Replaces the client's statechart. */
  readonly clientMachine?: typeof clientMachine | undefined;
  /** Receives every trace event. */
  readonly onEvent?: ((event: TraceEvent) => void) | undefined;
}

const knownPlayOptions: KnownOptions<PlayOptions> = {
  laws: true,
  machine: true,
  clientMachine: true,
  onEvent: true,
};

/**
 * Plays one case to its end, or to the first violation.
 *
 * @example
 * ```ts
 * import { server } from 'raftchart/machines';
 * import { electionSafety, logMatching, play, stateMachineSafety } from 'raftchart/properties';
 * import { benign } from 'raftchart/sim';
 *
 * const broken = server.provide({ guards: { hasMajority: () => true } });
 * const laws = [electionSafety, logMatching, stateMachineSafety];
 * const schedule = { ...benign(5, 2_000), latencyMs: 100 };
 * const { violations } = play({ schedule, seed: 1 }, { machine: broken as typeof server, laws });
 * console.log(violations[0]?.law); // Election Safety
 * ```
 */
export function play(testCase: Case, options: PlayOptions = {}): Run {
  assertKnownOptions('play', options, knownPlayOptions);
  const { laws = allLaws, ...machines } = options;
  return playOn(runningSum, testCase, { laws, ...machines });
}

/** Plays one case on the given state machine, to its end or to the first violation. */
export function playOn<C, R>(
  stateMachine: MakeStateMachine<C, R, any, any>,
  { schedule, seed }: Case<C>,
  options: PlayOptions,
): Run {
  return simulate({ schedule, seed, stateMachine, ...options });
}

export interface TracedRun {
  readonly run: Run;
  readonly trace: readonly TraceEvent[];
  readonly servers: readonly string[];
}

/** Plays a case, up to the virtual time `until` if given, and returns the run with its trace. */
export function playForTrace(
  { schedule, seed }: Case,
  options: PlayOptions & { readonly until?: number | undefined; readonly guards?: boolean } = {},
): TracedRun {
  const { until, guards, laws = allLaws, machine } = options;
  const trace: TraceEvent[] = [];
  const onEvent = (event: TraceEvent) => trace.push(event);
  const simulationOptions = {
    schedule,
    seed,
    stateMachine: runningSum,
    laws,
    machine,
    onEvent,
    guards,
  };
  const servers = Array.from(
    { length: schedule.servers },
    (_, serverIndex) => `s${serverIndex + 1}`,
  );
  if (until === undefined) return { run: simulate(simulationOptions), trace, servers };
  const simulation = new Simulation(simulationOptions);
  simulation.runUntil(until);
  return { run: simulation.result(), trace, servers };
}

/** Returns play options that report every transition taken to `counter`. */
export function withTransitionCounter(
  counter: TransitionCounter,
  { laws = allLaws, machine = server }: PlayOptions = {},
): PlayOptions {
  return {
    machine: counter.instrument(machine),
    clientMachine: counter.instrument(clientMachine),
    laws: [...laws, subchartCoverage(counter)],
  };
}
