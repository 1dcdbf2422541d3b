/** The scenario table: the MIT 6.824 lab tests of Raft and of a key-value store. */

import type { Scenario } from '../../../protocols/labScenarios/lab/scenario.js';
import { raftScenarios } from '../../../protocols/labScenarios/raft/raftScenarios.js';
import type { LabCluster } from '../lab/labCluster.js';
import { kvScenarios } from './kvScenarios.js';

/** All scenarios, in table order: R1 to R28, then K1 to K22. */
export const scenarios: readonly Scenario<LabCluster>[] = [...raftScenarios, ...kvScenarios];
