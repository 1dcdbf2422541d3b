/**
 * The scenario table: the tests of the MIT 6.824 labs on Raft and on a key-value store, for the
 * simulator.
 */
import { kvScenarios } from './kvScenarios.js';
import { raftScenarios } from './raftScenarios.js';
import type { Scenario } from './scenario.js';

/** In table order: R1 to R28, then K1 to K22. */
export const scenarios: readonly Scenario[] = [...raftScenarios, ...kvScenarios];
