/** The workloads for the components of groups, members and routing. */
import type { ComponentWorkloads } from '../componentWorkload.js';
import { playForwardedRequests } from './forwardedRequests.js';
import { playHostedGroups } from './hostedGroups.js';
import { playMemberChanges } from './memberChanges.js';
import { playOperatorRequests } from './operatorRequests.js';
import { playOutgoingMoves } from './outgoingMoves.js';
import { playPeerComparisons } from './peerComparisons.js';
import { playPlanCommands } from './planCommands.js';
import { playPlanProcedure } from './planProcedure.js';
import { playRepairCommands } from './repairCommands.js';
import { playServerGuards } from './serverGuards.js';
import { playShardCalls } from './shardCalls.js';
import { playShardedGroup } from './shardedGroup.js';
import { playShardPlans } from './shardPlans.js';

export const groupWorkloads: ComponentWorkloads = {
  forwardedRequests: playForwardedRequests,
  hostedGroups: playHostedGroups,
  memberChanges: playMemberChanges,
  operatorRequests: playOperatorRequests,
  outgoingMoves: playOutgoingMoves,
  peerComparisons: playPeerComparisons,
  planCommands: playPlanCommands,
  planProcedure: playPlanProcedure,
  repairCommands: playRepairCommands,
  serverGuards: playServerGuards,
  shardCalls: playShardCalls,
  shardedGroup: playShardedGroup,
  shardPlans: playShardPlans,
};
