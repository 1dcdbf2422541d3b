/** Simulates alternative continuations of a run (forks, or "futures"), and shows the progress. */
import process from 'node:process';
import { type Futures, futuresOfRun } from '../../sim/analysis/forkAnalysis.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import { LinesInPlace } from '../terminal/redrawLines.js';
import { simulationOf } from './simulatedSystem.js';

const forkPointCount = 60;
/** Interval between progress lines if stderr is not a terminal, in ms. */
const progressIntervalMs = 10_000;

/**
 * Simulates `forkCount` alternative continuations of a run from each of 60 points in time. Returns
 * undefined if `shouldStop` ends the simulation early, because partial results would mislead.
 */
export async function runForks(
  { schedule, seed, run }: Film,
  forkCount: number,
  shouldStop: () => boolean = () => false,
): Promise<Futures | undefined> {
  const statusLine = process.stderr.isTTY ? new LinesInPlace(process.stderr) : undefined;
  const steps = futuresOfRun(simulationOf({ schedule, seed }), {
    of: forkCount,
    moments: forkPointCount,
    until: run.virtualMs,
  });
  let lastPrintMs = performance.now();
  while (!shouldStop()) {
    const { value, done } = steps.next();
    if (done === true) {
      statusLine?.draw([]);
      return value;
    }
    const line = `forked at ${value.moments.length} of ${forkPointCount} points`;
    statusLine?.draw([line]);
    if (statusLine === undefined && performance.now() - lastPrintMs >= progressIntervalMs) {
      lastPrintMs = performance.now();
      console.error(line);
    }
    // Yield, so that the SIGINT handler can run.
    await new Promise(setImmediate);
  }
  statusLine?.draw([]);
  return undefined;
}
