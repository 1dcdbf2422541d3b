/**
 * The names that the manual uses. The guides import exactly `recommendedNames`, which the index of
 * the API reference lists. `commonNames` adds those of the pages for specialists, in the order in
 * which the reference shows their examples. It marks every other export as advanced.
 */

import { defaultSettings } from '../../machines/state/settings.js';

/** All that a newcomer imports. To add a name, move the material of another to the reference. */
export const recommendedNames: Readonly<Record<string, string>> = {
  raftchart:
    'replicate activity instance ask reply WithReply sendToInstance createCluster ' +
    'at fromReducer bootstrapServer createServer',
  'raftchart/node': 'serveMachines createMonitoringHandler tlsFiles directoryStore tcpTransport',
  'raftchart/client': 'connect RaftError',
  'raftchart/web': 'createWebClient createWebHandler WebHandlerOptions',
  'raftchart/recipes': 'lock acquire election lead cron every runCron',
  'raftchart/testing': 'createTestCluster',
  'raftchart/testing/charts': 'testPaths paths propertyTest checkChart',
  'raftchart/properties': 'assertActorLaws assertLaws assertProtocol assertRaftAsync',
  'raftchart/sim': 'reducerModel',
  'raftchart/mapreduce/node': 'runMapReduce',
};

/** A name whose doc comment has an example, with the names that stand below it. */
export interface Topic {
  readonly name: string;
  /** Interfaces that are shown as tables of options. */
  readonly options?: readonly string[];
  /** Related types, and further values that the example uses. */
  readonly related?: readonly string[];
}

export interface EntryTopics {
  readonly runsIn: 'anywhere' | 'Node';
  /** The page that teaches the entry point, relative to `docs`. */
  readonly guide: string;
  /** An entry point whose page describes the names that both export. */
  readonly lighterEntry?: string;
  readonly topics: readonly Topic[];
}

/** Builds a topic from lists of names that are separated by spaces. */
function topic(name: string, options = '', related = ''): Topic {
  const words = (text: string) => text.split(' ').filter((word) => word !== '');
  return { name, options: words(options), related: words(related) };
}

export const commonNames: Readonly<Record<string, EntryTopics>> = {
  raftchart: {
    runsIn: 'anywhere',
    guide: '2-guides/actors/events.md',
    topics: [
      topic(
        'replicate',
        'ReplicateOptions HistoryOptions ExecuteOptions EventOptions ResultOptions ListOptions',
        'Replicated ReplicatedLogic',
      ),
      topic('instance', 'InstanceOptions', 'LateOutputEvent'),
      topic('ask'),
      topic(
        'activity',
        'ActivityOptions RetryOptions RateOptions',
        'ActivityCall ProgressCall InstanceCall',
      ),
      topic('sendToInstance', 'MessageOptions', 'UndeliveredEvent'),
      topic('reply', '', 'WithReply'),
      topic('at', '', 'Deadline'),
      topic('typedSendToInstance'),
      topic('actorAdmin', '', 'ActorAdmin'),
      topic('createCluster', 'ClusterOptions', 'Cluster'),
      topic('fromReducer', 'Reducer', 'StateMachine'),
      topic(
        'createServer',
        'ServerOptions BootstrapOptions Settings CallOptions ReadOptions',
        'bootstrapServer Server',
      ),
      topic('joinServer', 'JoinOptions'),
      topic('createClient', 'ClientOptions', 'CommandClient'),
      topic('RaftError', '', 'RaftErrorCode'),
      topic('restoreServer', 'RestoreServerOptions', 'backup'),
      topic(
        'sharded',
        'ShardedOptions ShardReducer ShardedClientOptions',
        'fromShardReducer moveShards ShardedClient Shardable',
      ),
      topic('memoryNetwork', '', 'memoryStore'),
      topic('walStore', 'WalStoreOptions', 'Disk Release LogStore Transport'),
    ],
  },
  'raftchart/node': {
    runsIn: 'Node',
    guide: '3-reference/embedding.md',
    lighterEntry: 'raftchart/client',
    topics: [
      topic('devServer', 'DevServerOptions'),
      topic('serveMachines', 'ServeMachinesOptions', 'MachineServer'),
      topic('startWorker', 'ActivityWorkerOptions', 'ActivityWorker'),
      topic('directoryStore'),
      topic('tcpTransport', 'TcpOptions TlsOptions', 'tlsFiles'),
      topic('tcpClientPort', 'TcpClientOptions'),
      topic('createMonitoringHandler', 'MonitoringOptions LiveViewOptions', 'MonitoringHandler'),
      topic('logEvents', 'LogOptions', 'publishEvents'),
      topic('backupToFile', 'BackupFileOptions'),
    ],
  },
  'raftchart/client': {
    runsIn: 'Node',
    guide: '2-guides/actors/clients.md',
    topics: [topic('connect', 'ConnectOptions', 'Client RaftError')],
  },
  'raftchart/kv': {
    runsIn: 'Node',
    guide: '2-guides/store/redis.md',
    topics: [
      topic('kvServer', 'KvServerOptions', 'KvServer'),
      topic('Clerk', '', 'kvStateMachine bytesCodec'),
    ],
  },
  'raftchart/web': {
    runsIn: 'anywhere',
    guide: '2-guides/actors/web.md',
    topics: [
      topic('createWebHandler', 'WebHandlerOptions WebLimits', 'WebHandler'),
      topic('createWebClient', 'WebClientOptions', 'WebClient WebLogic'),
    ],
  },
  'raftchart/machines': {
    runsIn: 'anywhere',
    guide: 'internals/architecture.md',
    topics: [topic('leaderModel')],
  },
  'raftchart/recipes': {
    runsIn: 'anywhere',
    guide: '2-guides/actors/recipes.md',
    topics: [
      topic('acquire', 'AcquireOptions', 'lock tryAcquire Grant'),
      topic('semaphore'),
      topic('lead', '', 'election'),
      topic('runCron', 'RunCronOptions', 'cron every'),
      topic('queueOf', 'TakeOptions', 'queue ReplicatedQueue'),
      topic('mapOf', '', 'map ReplicatedMap'),
      topic('counterOf', '', 'counter'),
      topic('shardsOf', '', 'shards ownerOf ShardController'),
    ],
  },
  'raftchart/sim': {
    runsIn: 'anywhere',
    guide: '2-guides/testing/simulator-api.md',
    topics: [
      topic('simulate', 'SimulationOptions Schedule', 'Law'),
      topic('Simulation'),
      topic('film', '', 'toHtml'),
      topic('checkLinearizable', '', 'reducerModel Operation'),
      topic('explore', 'ExploreOptions'),
      topic('simulateGroups', 'SimulatedGroupsOptions'),
    ],
  },
  'raftchart/properties': {
    runsIn: 'anywhere',
    guide: '2-guides/testing/simulator-api.md',
    topics: [
      topic('assertLaws', 'Search', 'allLaws'),
      topic('raftLaws'),
      topic('play', '', 'electionSafety logMatching stateMachineSafety'),
      topic('assertActorLaws', 'ActorSearch ActivityModel'),
      topic('playActors'),
      topic('assertProtocol', 'ProtocolSearch NodeDefinition'),
      topic('playProtocol'),
      topic('assertRaftAsync', 'RaftTestOptions AsyncRaftHost AsyncRaftPeer'),
      topic('assertShardLaws', 'ShardSearch'),
    ],
  },
  'raftchart/testing/charts': {
    runsIn: 'anywhere',
    guide: '2-guides/testing/model-based-testing.md',
    topics: [
      topic('testPaths', 'TestPathsOptions', 'coverageText Sut Coverage'),
      topic('paths'),
      topic('propertyTest', 'PropertyTestOptions'),
      topic('testEvents', 'TestEventsOptions'),
      topic('checkChart', 'CheckChartOptions'),
      topic('createTestModel'),
    ],
  },
  'raftchart/testing': {
    runsIn: 'anywhere',
    guide: '2-guides/testing/test-cluster.md',
    lighterEntry: 'raftchart/testing/charts',
    topics: [
      topic('createTestCluster', 'TestClusterOptions', 'TestCluster'),
      topic('loseRpcs', '', 'duplicateRpcs'),
      topic('logStoreContract', '', 'LogStoreUnderTest'),
      topic('diskContract', '', 'DiskUnderTest'),
      topic('transportContract', '', 'TransportPair'),
    ],
  },
  'raftchart/diagram': {
    runsIn: 'anywhere',
    guide: '2-guides/testing/diagrams.md',
    topics: [
      topic('chartOf', 'ChartOptions', 'toMermaid'),
      topic('toSvg', 'PictureOptions', 'toHtml withActive withCoverage'),
      topic('diffCharts'),
    ],
  },
  'raftchart/mapreduce': {
    runsIn: 'anywhere',
    guide: '2-guides/mapreduce.md',
    topics: [topic('MapReduceApp', '', 'ContentsMap LinesMap ArrayReduce StreamReduce AppOptions')],
  },
  'raftchart/mapreduce/node': {
    runsIn: 'Node',
    guide: '2-guides/mapreduce.md',
    topics: [topic('runMapReduce', 'MapReduceOptions', 'MapReduceResult')],
  },
};

/** The defaults of the options whose doc comments do not state them, by interface. */
export const defaultValues: Readonly<Record<string, object>> = { Settings: defaultSettings };

/** Returns all names of a topic. */
export function namesOf({ name, options = [], related = [] }: Topic): readonly string[] {
  return [name, ...options, ...related];
}
