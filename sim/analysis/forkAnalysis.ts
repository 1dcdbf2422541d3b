/**
 * Finds when a failure became inevitable. The run is forked at many points in time, and each fork
 * ("future") continues with different random draws. If nearly all forks from a point fail, the
 * cause lies before that point. If no fork fails, the cause lies after that point.
 */

import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import { type ForkOptions, Simulation, type SimulationOptions } from '../simulation.js';

/** The failure rates of forks of a run, by fork time. */
export interface Futures {
  /** The number of forks at each point in time. */
  readonly of: number;
  readonly moments: readonly {
    /** The time of the fork, in virtual ms. */
    readonly at: number;
    /** The number of forks that violated an invariant. */
    readonly broken: number;
  }[];
}

export interface FuturesOptions {
  /** The number of forks at each point in time. */
  readonly of: number;
  /** The number of evenly spaced points in time at which the run is forked. Default 60. */
  readonly moments?: number;
  /** The virtual time at which the original run ended, in ms. */
  readonly until: number;
}

const knownFuturesOptions: KnownOptions<FuturesOptions> = { of: true, moments: true, until: true };

/** Runs the forks, each replayed from the start. Yields the results so far after each fork time. */
export function futuresOf<C, R>(
  options: SimulationOptions<C, R>,
  futuresOptions: FuturesOptions,
): Generator<Futures, Futures, void> {
  assertKnownOptions('futuresOf', futuresOptions, knownFuturesOptions);
  return futuresOfRun(new Simulation<C, R>(options), futuresOptions);
}

export interface ForkableRun {
  runUntil(ms: number): void;
  fork(options: ForkOptions): { finish(): void; readonly isBroken: boolean };
}

/** Like {@link futuresOf}, for a run that has not started yet. */
export function* futuresOfRun(
  run: ForkableRun,
  { of: forkCount, moments = 60, until }: FuturesOptions,
): Generator<Futures, Futures, void> {
  const results: { at: number; broken: number }[] = [];
  for (let point = 0; point < moments; point++) {
    const forkMs = (until * point) / moments;
    run.runUntil(forkMs);
    let failedCount = 0;
    for (let future = 1; future <= forkCount; future++) {
      const fork = run.fork({ future: point * forkCount + future });
      fork.finish();
      if (fork.isBroken) failedCount++;
    }
    results.push({ at: forkMs, broken: failedCount });
    yield { of: forkCount, moments: results };
  }
  return { of: forkCount, moments: results };
}
