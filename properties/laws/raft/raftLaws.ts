/** The protocol invariants: the five of Figure 3, and others that every server must satisfy. */
import type { Law } from '../../../sim/law.js';
import { unreachableAreNotTaken } from '../unreachableTransitions.js';
import { configurationFollowsTheLog } from './configurationFollowsTheLog.js';
import { electionSafety } from './electionSafety.js';
import { leaderAppendOnly } from './leaderAppendOnly.js';
import { leaderCompleteness } from './leaderCompleteness.js';
import { logMatching } from './logMatching.js';
import { logTime } from './logTime.js';
import {
  chunksInOrder,
  committedEntriesMatch,
  electionTimeouts,
  faithfulMessages,
  obeysTimeoutNow,
  unhealthyLeadersHandOver,
} from './messageLaws.js';
import { monotonicIndexes } from './monotonicIndexes.js';
import { monotonicTerm } from './monotonicTerm.js';
import { readsAreConfirmed } from './readsAreConfirmed.js';
import { readsAreFresh } from './readsAreFresh.js';
import { equalState } from './replicasAgree.js';
import { stateMachineSafety } from './stateMachineSafety.js';

/**
 * The invariants of the protocol alone. `allLaws` adds those on disks, clients and progress.
 *
 * @example
 * ```ts
 * import { assertLaws, raftLaws } from 'raftchart/properties';
 *
 * assertLaws({ laws: raftLaws, servers: 3, runs: 1 }); // Use hundreds in a real test.
 * ```
 */
export const raftLaws: readonly Law[] = [
  electionSafety,
  leaderAppendOnly,
  logMatching,
  leaderCompleteness,
  stateMachineSafety,
  equalState,
  monotonicTerm,
  monotonicIndexes,
  logTime,
  configurationFollowsTheLog,
  readsAreConfirmed,
  readsAreFresh,
  faithfulMessages,
  electionTimeouts,
  obeysTimeoutNow,
  committedEntriesMatch,
  chunksInOrder,
  unhealthyLeadersHandOver,
  unreachableAreNotTaken,
];
