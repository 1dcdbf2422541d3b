/** The workloads for the components of groups, members and routing. */
import type { ComponentWorkloads } from '../componentWorkload.js';
import { playForwardedRequests } from './forwardedRequests.js';
import { playMemberChanges } from './memberChanges.js';
import { playOutgoingMoves } from './outgoingMoves.js';
import { playPlanCommands } from './planCommands.js';
import { playPlanProcedure } from './planProcedure.js';
import { playRepairCommands } from './repairCommands.js';
import { playShardCalls } from './shardCalls.js';
import { playShardPlans } from './shardPlans.js';

export const groupWorkloads: ComponentWorkloads = {
  forwardedRequests: playForwardedRequests,
  memberChanges: playMemberChanges,
  outgoingMoves: playOutgoingMoves,
  planCommands: playPlanCommands,
  planProcedure: playPlanProcedure,
  repairCommands: playRepairCommands,
  shardCalls: playShardCalls,
  shardPlans: playShardPlans,
};
