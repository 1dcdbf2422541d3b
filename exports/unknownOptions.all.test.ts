/** The functions of every entry point refuse an unknown option before they do anything. */
import { expect, it } from 'vitest';
import { bootstrapServer, joinServer } from '../actors/bootstrap.js';
import { createClient } from '../actors/client/createClient.js';
import { createCluster } from '../actors/cluster.js';
import { createServer } from '../actors/server.js';
import { memoryStore } from '../actors/store/memoryStore.js';
import { walStore } from '../actors/store/wal/walStore.js';
import { memoryNetwork } from '../actors/transport/memoryTransport.js';
import { backup, restoreServer } from '../services/platform/operations/backup/backup.js';
import { moveShards, planShards } from '../services/platform/sharding/shards/moveShards.js';
import { sharded } from '../services/platform/sharding/shards/sharded.js';
import { futuresOf } from '../sim/analysis/forkAnalysis.js';
import { record } from '../sim/recording.js';
import { spaceTime } from '../sim/spaceTimeDiagram.js';
import * as diagram from './diagram.js';
import * as kv from './kv.js';
import * as mapReduceNode from './mapReduceNode.js';
import * as node from './node.js';
import * as properties from './properties.js';
import * as recipes from './recipes.js';
import * as sim from './sim.js';
import * as testing from './testing.js';
import * as web from './web.js';

/** The functions by the position of their options. `mistakes.test.ts` has those of actors. */
const functions: readonly (readonly ((...args: any[]) => unknown)[])[] = [
  [
    bootstrapServer,
    createClient,
    createCluster,
    createServer,
    joinServer,
    memoryNetwork,
    memoryStore,
    restoreServer,
    walStore,
    node.tcpClientPort,
    node.tcpTransport,
    node.tlsFiles,
    kv.kvServer,
    sim.explore,
    sim.film,
    record,
    sim.simulate,
    sim.simulateGroups,
    properties.assertActorLaws,
    properties.assertLaws,
    properties.assertProtocol,
    properties.assertRaftAsync,
    properties.assertShardLaws,
    properties.playActors,
    properties.schedules,
    testing.createTestCluster,
    mapReduceNode.runMapReduce,
    mapReduceNode.startMapReduce,
  ],
  [
    sharded,
    node.connect,
    node.createMonitoringHandler,
    node.devServer,
    node.logEvents,
    node.serveMachines,
    web.createWebClient,
    recipes.acquire,
    recipes.followShards,
    recipes.tryAcquire,
    futuresOf,
    sim.toHtml,
    properties.play,
    testing.checkChart,
    testing.createTestModel,
    testing.duplicateRpcs,
    testing.loseRpcs,
    testing.paths,
    testing.propertyTest,
    testing.reorderRpcs,
    testing.testEvents,
    testing.testPaths,
    diagram.chartOf,
    diagram.toHtml,
    diagram.toOverviewSvg,
    diagram.toSvg,
  ],
  [
    moveShards,
    planShards,
    node.backupToFile,
    node.startWorker,
    web.createWebHandler,
    recipes.lead,
    recipes.runCron,
    sim.checkLinearizable,
    spaceTime,
  ],
];

const cases = functions.flatMap((list, position) =>
  list.map((call) => ({ name: call.name, position, call })),
);

it.each(cases)('$name refuses an unknown option', async ({ position, call }) => {
  const args = [...Array.from({ length: position }, () => 'other'), { mistake: 1 }];
  await expect(async () => call(...args)).rejects.toThrow('has no option "mistake"');
});

it('backup refuses an unknown option when it is read', async () => {
  const bytes = backup({ groups: {} }, { mistake: 1 } as object);
  await expect(bytes.next()).rejects.toThrow('has no option "mistake"');
});
