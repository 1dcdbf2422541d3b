/** Lists the scenarios modelled on the MIT labs' tests of a shard controller and store. */
import { challengeScenarios } from './challenges.js';
import { changingGroupScenarios } from './changingGroups.js';
import { configurationScenarios } from './configurationChanges.js';
import { controllerFailureScenarios } from './controllerFailures.js';
import { manyGroupScenarios } from './manyGroups.js';
import type { ShardScenario } from './shardScenario.js';

/** Ordered by test id (`row`): C1 to C10, S1 to S14, then 5A to 5C. */
export const shardScenarios: readonly ShardScenario[] = [
  ...configurationScenarios,
  ...changingGroupScenarios,
  ...challengeScenarios,
  ...manyGroupScenarios,
  ...controllerFailureScenarios,
];
