/** Runs the forks ("futures") of a run, and shows their progress. */
import process from 'node:process';
import { allLaws } from '../../properties/laws/allLaws.js';
import { runningSum } from '../../properties/search/play.js';
import type { Film } from '../../sim/page/film.js';
import { type Futures, futuresOf } from '../../sim/page/futures.js';
import { LinesInPlace } from '../terminal/linesInPlace.js';

const moments = 60;
/** Interval between progress lines if stderr is not a terminal, in ms. */
const sayMs = 10_000;

/**
 * Runs `forkCount` forks from each of 60 points in time. Returns undefined if stopped early, since
 * partial results would be misleading.
 */
export async function triedFutures(
  { schedule, seed, run }: Film,
  of: number,
  isEnded: () => boolean = () => false,
): Promise<Futures | undefined> {
  const place = process.stderr.isTTY ? new LinesInPlace(process.stderr) : undefined;
  const options = { schedule, seed, stateMachine: runningSum, laws: allLaws };
  const steps = futuresOf(options, { of, moments, until: run.virtualMs });
  let saidMs = performance.now();
  while (!isEnded()) {
    const { value, done } = steps.next();
    if (done === true) {
      place?.draw([]);
      return value;
    }
    const line = `forked at ${value.moments.length} of ${moments} points`;
    place?.draw([line]);
    if (place === undefined && performance.now() - saidMs >= sayMs) {
      saidMs = performance.now();
      console.error(line);
    }
    // Yield, so that the SIGINT handler can run.
    await new Promise(setImmediate);
  }
  place?.draw([]);
  return undefined;
}
