/** Runs one scenario with one seed. */
import type { server as serverMachine } from '../../../machines/server.js';
import type { Law } from '../../../sim/law.js';
import type { Scenario } from '../raft/scenario.js';
import { Lab } from './lab.js';
import type { LabTime } from './labTime.js';
import { ScenarioFailed } from './scenarioAssertions.js';

/** The time limit of a test in the MIT 6.824 labs, here in virtual ms. */
const durationMaxMs = 120_000;

export interface ScenarioResult {
  readonly seed: number;
  readonly ok: boolean;
  /** The message of the failed assertion, if any. */
  readonly failure: string | undefined;
  readonly digest: string;
}

/**
 * Runs a scenario, and checks the invariants in `laws` plus "Applied In Order". A failure is
 * returned in the result, not thrown. `machine` replaces the server statechart, for mutation
 * testing.
 */
export function playScenario(
  scenario: Scenario,
  seed: number,
  laws: readonly Law[] = [],
  machine?: typeof serverMachine,
): ScenarioResult {
  const lab = new Lab({ scenario, seed, laws, machine });
  const failure = failureOf(() => scenario.run(lab), lab);
  return { seed, ok: failure === undefined, failure, digest: lab.result().digest };
}

/** Runs a test, and returns why it failed; undefined if it passed. */
export function failureOf(run: () => void, lab: LabTime): string | undefined {
  try {
    run();
    lab.sleep(0);
  } catch (error) {
    if (error instanceof ScenarioFailed) return error.message;
    throw error;
  }
  if (lab.nowMs <= durationMaxMs) return undefined;
  return `the test took ${lab.nowMs} virtual ms; the limit is ${durationMaxMs}`;
}
