/** The invariants that the searches of several groups check inside each group. */
import type { Law } from '../../../sim/law.js';
import { snapshotsAgree } from '../clients/snapshotsAgree.js';
import { progress } from '../progress.js';
import { equalState } from '../raft/replicasAgree.js';
import { stateMachineSafety } from '../raft/stateMachineSafety.js';
import { unreachableAreNotTaken } from '../unreachableTransitions.js';

/** Agreement, progress, and what the statecharts assume. Single-group searches check the rest. */
export const perGroupLaws: readonly Law[] = [
  stateMachineSafety,
  equalState,
  snapshotsAgree,
  progress,
  unreachableAreNotTaken,
];
