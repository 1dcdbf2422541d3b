/** A sharding scenario: one test of the MIT labs, as a function of the test harness. */
import type { ShardLab, ShardLabSettings } from './lab/shardLab.js';

export interface ShardScenario extends ShardLabSettings {
  /** Throws `ScenarioFailed` if one of the scenario's assertions fails. */
  run(lab: ShardLab): void;
}
