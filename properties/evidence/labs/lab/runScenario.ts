/** Runs one scenario with one seed. */
import type { server as serverMachine } from '../../../../machines/server.js';
import type { Law } from '../../../../sim/law.js';
import { failureOf } from '../../../protocols/labScenarios/lab/labTime.js';
import type { Scenario } from '../../../protocols/labScenarios/lab/scenario.js';
import { LabCluster } from './labCluster.js';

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
  scenario: Scenario<LabCluster>,
  seed: number,
  laws: readonly Law[] = [],
  machine?: typeof serverMachine,
): ScenarioResult {
  const lab = new LabCluster({ scenario, seed, laws, machine });
  const failure = failureOf(() => scenario.run(lab), lab);
  return { seed, ok: failure === undefined, failure, digest: lab.result().digest };
}
