/**
 * The fuzzers of the search `components`. Each is a `*.fuzz.ts` file beside its module, runs random
 * operations on it, and compares the results with an independent oracle. Without a cluster a run
 * takes milliseconds, so it reaches boundaries and orders of events that whole runs rarely reach.
 */

import type { Dice } from '../runs/dice.js';
import { playBulkRepairs } from './deploys/bulkRepairs.js';
import { playEditChains } from './deploys/editChains.js';
import { playErasureRounds } from './deploys/erasureRounds.js';
import { playPayloadChains } from './deploys/payloadChains.js';
import { playProxyClients } from './deploys/proxyClients.js';
import { playRecipeOwners } from './deploys/recipeOwners.js';
import { playRollingDeploys } from './deploys/rollingDeploys.js';
import { playScheduledAttempts } from './deploys/scheduledAttempts.js';
import { playSingleEdits } from './deploys/singleEdits.js';
import { playWebRequests } from './deploys/webRequests.js';
import { playForwardedRequests } from './groups/forwardedRequests.js';
import { playMemberChanges } from './groups/memberChanges.js';
import { playOutgoingMoves } from './groups/outgoingMoves.js';
import { playPlanCommands } from './groups/planCommands.js';
import { playPlanProcedure } from './groups/planProcedure.js';
import { playRepairCommands } from './groups/repairCommands.js';
import { playShardCalls } from './groups/shardCalls.js';
import { playShardPlans } from './groups/shardPlans.js';
import { playContainers } from './instances/containers.js';
import { playEntries } from './instances/entries.js';
import { playMemory } from './instances/memory.js';
import { playCharts } from './instances/nodeCharts.js';
import { playIds } from './instances/nodeIds.js';
import { playLargeStates } from './instances/nodeLargeStates.js';
import { playSandbox } from './instances/nodeSandbox.js';
import { playValues } from './instances/nodeValues.js';
import { playOutboxes } from './instances/outboxes.js';
import { playLists, playTables } from './instances/tables.js';
import { playAdmission, playBurst } from './server/admission.js';
import { playApplier } from './server/applying.js';
import { playDiskWrites } from './server/clocks.js';
import { playDecoders } from './server/formats.js';
import { playLogStores } from './server/logStores.js';
import { playFileFaults } from './server/nodeFileFaults.js';
import { playListener, playMessages, playPeers } from './server/nodeLinks.js';
import { playBackpressure, playFailover, playOffline, playStreams } from './server/nodeStreams.js';
import { playSnapshots } from './server/snapshots.js';

/** Plays one run, which `dice` determines. Throws or rejects at the first violation. */
export type Fuzzer = (dice: Dice) => void | Promise<void>;

export function oneOf(fuzzers: readonly Fuzzer[]): Fuzzer {
  return (dice) => dice.pick(fuzzers)(dice);
}

/** Each fuzzer has the name of its file. */
export const allFuzzers: Readonly<Record<string, Fuzzer>> = {
  activityRunner: playScheduledAttempts,
  actorSystem: playCharts,
  adaptInstance: playSingleEdits,
  admissionQueue: oneOf([playAdmission, playBurst]),
  applier: playApplier,
  changeMembers: playMemberChanges,
  containers: playContainers,
  convertPayloads: playPayloadChains,
  createActorAdmin: playBulkRepairs,
  deployment: playRollingDeploys,
  diskWrites: playDiskWrites,
  editChains: playEditChains,
  eraseInstances: playErasureRounds,
  instanceStore: oneOf([playTables, playLists]),
  instances: (dice) => playEntries(dice, dice.oneIn(3)),
  largeStates: playLargeStates,
  machineRouter: playShardCalls,
  memoryGuard: playMemory,
  nodeDisk: playFileFaults,
  outboxSender: playOutboxes,
  pack: playValues,
  peerLinks: oneOf([playPeers, playListener, playMessages]),
  proxyLogic: playProxyClients,
  receipts: playIds,
  recipes: playRecipeOwners,
  repairRequests: playRepairCommands,
  requestStreams: oneOf([playStreams, playStreams, playBackpressure, playFailover, playOffline]),
  router: playForwardedRequests,
  sandbox: playSandbox,
  shardMover: playOutgoingMoves,
  shardPlanner: playShardPlans,
  shardsAdmin: playPlanCommands,
  shardsProcedure: playPlanProcedure,
  snapshots: playSnapshots,
  walStore: playLogStores,
  webHandler: playWebRequests,
  wire: playDecoders,
};
