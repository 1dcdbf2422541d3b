/**
 * The fuzzers of the search `components`. Each is a `*.fuzz.ts` file beside its module, runs random
 * operations on it, and compares the results with an independent oracle. Without a cluster a run
 * takes milliseconds, so it reaches boundaries and orders of events that whole runs rarely reach.
 */

import { playApplier } from '../../../../actors/applying/applier.fuzz.js';
import { playDiskWrites } from '../../../../actors/durability/diskWrites.fuzz.js';
import { playMemberChanges } from '../../../../actors/membership/changeMembers.fuzz.js';
import { playAdmission, playBurst } from '../../../../actors/overload/admissionQueue.fuzz.js';
import {
  playBackupPause,
  playBackupReads,
} from '../../../../actors/routing/backupRequests.fuzz.js';
import { playForwardedRequests } from '../../../../actors/routing/router.fuzz.js';
import { playSnapshots } from '../../../../actors/snapshots/snapshots.fuzz.js';
import { playFileFaults } from '../../../../actors/store/nodeDisk.fuzz.js';
import { playFolder } from '../../../../actors/store/nodeFolder.fuzz.js';
import { playLogCrashes } from '../../../../actors/store/wal/walCrash.fuzz.js';
import { playLogStores } from '../../../../actors/store/wal/walStore.fuzz.js';
import {
  playListener,
  playMessages,
  playPeers,
} from '../../../../actors/transport/peerLinks.fuzz.js';
import {
  playBackpressure,
  playFailover,
  playOffline,
  playStreams,
} from '../../../../actors/transport/requestStreams.fuzz.js';
import { playDecoders } from '../../../../actors/wire/wire.fuzz.js';
import { playServerCharts } from '../../../../machines/server.fuzz.js';
import { playRepairCommands } from '../../../../services/platform/sharding/admin/repairRequests.fuzz.js';
import { playPlanCommands } from '../../../../services/platform/sharding/admin/shardsAdmin.fuzz.js';
import { playPlanProcedure } from '../../../../services/platform/sharding/admin/shardsProcedure.fuzz.js';
import { playRecovery } from '../../../../services/platform/sharding/shards/identity/peerMonitor.fuzz.js';
import { playOutgoingMoves } from '../../../../services/platform/sharding/shards/moves/shardMover.fuzz.js';
import { playShardPlans } from '../../../../services/platform/sharding/shards/planning/shardPlanner.fuzz.js';
import { playShardCalls } from '../../../../services/platform/sharding/shards/routing/machineRouter.fuzz.js';
import { playShardedGroup } from '../../../../services/platform/sharding/shards/sharded.fuzz.js';
import { playMovingShards } from '../../../../services/platform/sharding/shards/shardTable.fuzz.js';
import { playBulkRepairs } from '../../../../services/replicated/admin/createActorAdmin.fuzz.js';
import { playErasureRounds } from '../../../../services/replicated/admin/eraseInstances.fuzz.js';
import { playProxyClients } from '../../../../services/replicated/client/proxyLogic.fuzz.js';
import { playEntries } from '../../../../services/replicated/instances.fuzz.js';
import { playScheduledAttempts } from '../../../../services/replicated/leader/activities/activityRunner.fuzz.js';
import { playRollingDeploys } from '../../../../services/replicated/leader/deploys/deployment.fuzz.js';
import { playOutboxes } from '../../../../services/replicated/leader/outboxSender.fuzz.js';
import { playMemory } from '../../../../services/replicated/leader/speculation/memoryGuard.fuzz.js';
import { playValues } from '../../../../services/replicated/model/packing/pack.fuzz.js';
import { playContainers } from '../../../../services/replicated/model/state/containers.fuzz.js';
import { playIds } from '../../../../services/replicated/model/state/ids/receipts.fuzz.js';
import {
  playLists,
  playTables,
} from '../../../../services/replicated/model/state/instanceStore.fuzz.js';
import { playPatchedTexts } from '../../../../services/replicated/model/state/patchedText.fuzz.js';
import { playRecipeOwners } from '../../../../services/replicated/recipes/recipes.fuzz.js';
import { playInvalidInput } from '../../../../services/replicated/replicate.fuzz.js';
import { playSandbox } from '../../../../services/replicated/sandbox/sandbox.fuzz.js';
import { playSingleEdits } from '../../../../services/replicated/step/adapting/adaptInstance.fuzz.js';
import { playPayloadChains } from '../../../../services/replicated/step/adapting/convertPayloads.fuzz.js';
import { playEditChains } from '../../../../services/replicated/step/adapting/editChains.fuzz.js';
import { playEditEffects } from '../../../../services/replicated/step/adapting/editEffects.fuzz.js';
import { playCharts } from '../../../../services/replicated/step/evaluation/actorSystem.fuzz.js';
import { playLazySteps } from '../../../../services/replicated/step/evaluation/lazySteps.fuzz.js';
import { playUnsafeCharts } from '../../../../services/replicated/step/validation/validateMachine.fuzz.js';
import { playWebRequests } from '../../../../services/replicated/web/webHandler.fuzz.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';

/**
 * Plays one run, which `dice` determines. Throws or rejects at the first violation. A fuzzer may
 * return how often the run has reached each of its rare situations.
 */
export type Fuzzer = (dice: Dice) => void | Promise<void> | Readonly<Record<string, number>>;

export function oneOf(fuzzers: readonly Fuzzer[]): Fuzzer {
  return (dice) => dice.pick(fuzzers)(dice);
}

/** Each name begins with that of the fuzzer's file. */
export const allFuzzers: Readonly<Record<string, Fuzzer>> = {
  activityRunner: playScheduledAttempts,
  actorSystem: playCharts,
  adaptInstance: playSingleEdits,
  admissionQueue: oneOf([playAdmission, playBurst]),
  applier: playApplier,
  backupRequests: oneOf([playBackupReads, playBackupPause]),
  changeMembers: playMemberChanges,
  containers: playContainers,
  convertPayloads: playPayloadChains,
  createActorAdmin: playBulkRepairs,
  deployment: playRollingDeploys,
  diskWrites: playDiskWrites,
  editChains: playEditChains,
  editEffects: playEditEffects,
  eraseInstances: playErasureRounds,
  instanceStore: oneOf([playTables, playLists]),
  instances: playEntries,
  instancesWithSeals: (dice) => playEntries(dice, true),
  lazySteps: playLazySteps,
  machineRouter: playShardCalls,
  memoryGuard: playMemory,
  nodeDisk: playFileFaults,
  nodeFolder: playFolder,
  outboxSender: playOutboxes,
  pack: playValues,
  patchedText: playPatchedTexts,
  peerLinks: oneOf([playPeers, playListener, playMessages]),
  peerMonitor: playRecovery,
  proxyLogic: playProxyClients,
  receipts: playIds,
  recipes: playRecipeOwners,
  repairRequests: playRepairCommands,
  replicate: playInvalidInput,
  requestStreams: oneOf([playStreams, playStreams, playBackpressure, playFailover, playOffline]),
  router: playForwardedRequests,
  sandbox: playSandbox,
  server: playServerCharts,
  shardMover: playOutgoingMoves,
  shardPlanner: playShardPlans,
  shardTable: playMovingShards,
  sharded: playShardedGroup,
  shardsAdmin: playPlanCommands,
  shardsProcedure: playPlanProcedure,
  snapshots: playSnapshots,
  validateMachine: playUnsafeCharts,
  walCrash: playLogCrashes,
  walStore: playLogStores,
  webHandler: playWebRequests,
  wire: playDecoders,
};
