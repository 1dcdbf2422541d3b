/** Runs one sharding scenario with one seed. */
import type { Law } from '../../../sim/law.js';
import { failureOf } from '../../../sim/scenarios/lab/playScenario.js';
import type { ShardScenario } from '../shardScenario.js';
import { ShardLab } from './shardLab.js';

export interface ShardScenarioResult {
  readonly row: string;
  readonly seed: number;
  /** The failed assertion or invariant, if any. */
  readonly failure: string | undefined;
  readonly virtualMs: number;
  /** A hash of the run. The same scenario and seed give the same digest. */
  readonly digest: string;
}

/** Runs the scenario, checking the given invariants in each cluster. */
export function playShardScenario(
  scenario: ShardScenario,
  seed: number,
  laws: readonly Law[] = [],
): ShardScenarioResult {
  const lab = new ShardLab({ scenario, seed, laws });
  const failure = failureOf(() => scenario.run(lab), lab);
  return { row: scenario.row, seed, failure, virtualMs: lab.nowMs, digest: lab.digest };
}
