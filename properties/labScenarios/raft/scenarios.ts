/** The scenario table: the MIT 6.824 lab tests of Raft and of a key-value store. */

import type { Scenario } from '../lab/scenario.js';
import { kvScenarios } from './kvScenarios.js';
import { raftScenarios } from './raftScenarios.js';

/** All scenarios, in table order: R1 to R28, then K1 to K22. */
export const scenarios: readonly Scenario[] = [...raftScenarios, ...kvScenarios];
