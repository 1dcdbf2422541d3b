/** Lists the scenarios modelled on the MIT labs' tests of a shard controller and store. */
import * as challenges from './challenges.js';
import * as changing from './changingGroups.js';
import * as controller from './configurationChanges.js';
import * as failures from './controllerFailures.js';
import * as many from './manyGroups.js';
import type { ShardScenario } from './shardScenario.js';

/** Ordered by test id (`row`): C1 to C10, S1 to S14, then 5A to 5C. */
export const shardScenarios: readonly ShardScenario[] = [
  controller.joinAndLeave,
  controller.historicalQueries,
  controller.moveSingleShards,
  controller.concurrentChanges,
  controller.minimalTransfer,
  controller.minimalAgain,
  controller.multiJoinAndLeave,
  controller.multiConcurrentChanges,
  controller.multiMinimalTransfer,
  controller.agreeOnConfiguration,
  changing.staticShards,
  changing.rejection,
  changing.joinLeave,
  changing.snapshotsAfterMoves,
  changing.missChange,
  changing.concurrentChanges1,
  changing.concurrentChanges2,
  changing.concurrentChanges3,
  changing.unreliableChanges1,
  changing.unreliableChanges2,
  changing.unreliableChanges3,
  challenges.deleteChallenge,
  challenges.unaffectedChallenge,
  challenges.partialChallenge,
  many.initQuery,
  many.staticOneGroup,
  many.joinBasic,
  many.deleteBasic,
  many.joinLeaveBasic,
  many.manyJoinLeave,
  many.manyJoinLeaveUnreliable,
  many.shutdown,
  many.progressShutdown,
  many.progressJoin,
  many.oneClerk,
  many.oneClerkUnreliable,
  many.manyClerks,
  many.manyClerksUnreliable,
  failures.joinLeaveWhileDown,
  failures.recoverController,
  ...failures.concurrentControllers,
  failures.partitionControllerJoin,
  ...failures.partitionRecovery,
];
