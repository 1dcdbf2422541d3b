/**
 * The complete list of invariants for one Raft group: protocol, disks, clients, membership and
 * liveness. The list also includes observers, which check nothing. They only count how often
 * certain situations occur, for coverage.
 */
import type { Law } from '../../sim/law.js';
import type { Model } from '../../sim/linearizability/model.js';
import { runningSum } from '../../sim/linearizability/runningSum.js';
import { clientLaws } from './clients/clientLaws.js';
import { everyRequestSettles } from './clients/everyRequestSettles.js';
import { linearizability } from './clients/linearizability.js';
import { diskLaws } from './disks/diskLaws.js';
import { memberLaws } from './members/memberLaws.js';
import { progress } from './progress.js';
import { raftLaws } from './raft/raftLaws.js';
import { successorIsReady } from './raft/transferTargetReady.js';
import { electionSituations, leadershipSituations, logSituations } from './situationCounters.js';

/** Returns the invariants for any state machine, plus linearizability if `model` is given. */
export function lawsFor(model?: Model<any, any, any>): readonly Law[] {
  return [
    ...raftLaws,
    ...diskLaws,
    ...clientLaws,
    ...memberLaws,
    successorIsReady,
    progress,
    everyRequestSettles,
    ...(model === undefined ? [] : linearizability(model)),
    electionSituations,
    logSituations,
    leadershipSituations,
  ];
}

/** All invariants for the simulator's built-in state machine, which keeps a running sum. */
export const allLaws: readonly Law[] = lawsFor(runningSum);
