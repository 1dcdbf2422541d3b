/** Simulates a case with the default state machine, and records the run for its HTML page. */

import { type Film, film } from '../../sim/analysis/runRecording.js';
import { runningSum as runningSumModel } from '../../sim/linearizability/runningSum.js';
import { allLaws } from '../laws/allLaws.js';
import type { Case } from './campaign.js';
import { type PlayOptions, runningSum } from './play.js';

export interface RecordCaseOptions extends Omit<PlayOptions, 'onEvent'> {
  /** The virtual time at which to stop, in ms. */
  readonly until?: number | undefined;
  /** Whether each step records the results of its guards (default false). */
  readonly guards?: boolean | undefined;
}

/** Plays a case like `play`, and records what the run's HTML page needs. */
export function recordCase(
  testCase: Case,
  { laws = allLaws, ...options }: RecordCaseOptions = {},
): Film {
  return film({ ...testCase, stateMachine: runningSum, model: runningSumModel, laws, ...options });
}
