/** Defines and plays a sharding scenario: one test of the MIT labs, as a function. */
import type { Law } from '../../../../sim/law.js';
import { failureOf } from '../../../protocols/labScenarios/lab/labTime.js';
import { ShardLab, type ShardLabSettings } from './lab/shardLab.js';

export interface ShardScenario extends ShardLabSettings {
  /** Runs the scenario. Throws `ScenarioFailed` if one of its assertions fails. */
  run(lab: ShardLab): void;
}

export interface ShardScenarioResult {
  readonly row: string;
  readonly seed: number;
  /** The message of the assertion that failed or the invariant that was violated, if any. */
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
