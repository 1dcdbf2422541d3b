/** The options of a Raft server, its client, its stores and its transports. */
import { expect, it } from 'vitest';
import type { WatchOptions } from '../../../actors/client/asyncClient.js';
import type { ClientOptions } from '../../../actors/client/createClient.js';
import type { ClusterOptions } from '../../../actors/cluster.js';
import type { MembersChange } from '../../../actors/membersFormat.js';
import type {
  ChangeOptions,
  FoundOptions,
  ReadOptions,
  ServerOptions,
} from '../../../actors/server.js';
import type { MemoryStoreOptions } from '../../../actors/store/memoryStore.js';
import type { WalStoreOptions } from '../../../actors/store/wal/walStoreOptions.js';
import type { MemoryNetworkOptions } from '../../../actors/transport/memoryTransport.js';
import type { TcpClientOptions } from '../../../actors/transport/tcp/nodeTcpClient.js';
import type { TcpOptions } from '../../../actors/transport/tcp/nodeTcpOptions.js';
import type { WatchLimits } from '../../../actors/transport/watches.js';
import { defaultClientSettings } from '../../../machines/client/clientContext.js';
import { defaultSettings } from '../../../machines/settings.js';
import { Dice } from '../runs/dice.js';
import { drawServerOptions } from '../serverSearch/embeddedCluster.js';
import { drawTcpOptions } from '../serverSearch/networks.js';
import { drawActions } from '../serverSearch/operatorProgram.js';
import { drawCall } from '../serverSearch/requestPrograms.js';
import { type CoverageTable, falseClaims, notDrawn, occurs, varies } from './optionCoverage.js';

const option = (name: string) => varies(drawServerOptions, (options) => options[name]);
const watchLimit = (name: string) => varies(drawServerOptions, ({ watches }) => watches[name]);
const action = (name: string) => varies(drawActions, (actions) => actions.includes(name));
const call = (name: string) =>
  varies(
    (seed) => drawCall(new Dice(seed)),
    (drawn) => drawn[name],
  );
const allOf = (defaults: object, field: string) =>
  Object.fromEntries(
    Object.keys(defaults).map((name) => [name, varies('raft', (run) => run[field]?.[name])]),
  );

const supplied = notDrawn('It is a name or a dependency, which every search supplies.');
const hosts = notDrawn('Virtual sockets have one host. `actors/transport/tcp` has its tests.');
const tcpOption = (...path: readonly string[]) =>
  varies(
    (seed) => drawTcpOptions(new Dice(seed), 100),
    (tcp) => path.reduce((value, name) => value[name], tcp),
  );

type AnyServerOptions = ServerOptions<0, 0> & ClusterOptions<0, 0> & FoundOptions;
const server: CoverageTable<AnyServerOptions> = {
  id: supplied,
  cluster: supplied,
  stateMachine: supplied,
  transport: supplied,
  store: supplied,
  clock: supplied,
  random: supplied,
  servers: option('size'),
  codec: option('codec'),
  settings: option('settings'),
  timeoutMs: option('timeoutMs'),
  commandBytesMax: option('commandBytesMax'),
  watches: option('watches'),
  inspect: option('hasInspector'),
  link: option('link'),
  protocolTrace: option('hasTrace'),
  holdLevel: varies('kv3', ({ holdLevel }) => holdLevel),
};

const watches: CoverageTable<WatchLimits> = {
  holdMs: watchLimit('holdMs'),
  watchesMax: watchLimit('watchesMax'),
  bytesMax: watchLimit('bytesMax'),
};

const client: CoverageTable<ClientOptions> = {
  port: supplied,
  clock: supplied,
  machine: notDrawn('It replaces the statechart, for tests.'),
  codec: option('codec'),
  commandBytesMax: option('commandBytesMax'),
  settings: varies('raft', ({ clients }) => clients),
};

const calls: CoverageTable<ReadOptions & WatchOptions> = {
  signal: call('abortAfterMs'),
  timeoutMs: call('timeoutMs'),
  keepOpen: call('keepOpen'),
  consistency: notDrawn('Every run of `serverSearch.ts` reads with both values.'),
};

const changes: CoverageTable<MembersChange & ChangeOptions> = {
  add: action('add'),
  remove: action('remove'),
  move: action('move'),
  ifIndex: action('ifIndex'),
  signal: action('abortChange'),
};

const administration = {
  transferLeadership: action('transfer'),
  takeSnapshot: action('snapshot'),
  stop: occurs('raft', /"call":"stop"/u),
};

const ports: CoverageTable<WalStoreOptions & MemoryStoreOptions & MemoryNetworkOptions> = {
  disk: supplied,
  defer: supplied,
  clock: supplied,
  group: notDrawn('It is only a number in the header of each file, and every server uses 0.'),
  segmentBytes: varies('raft', ({ segmentBytes }) => segmentBytes),
  segmentRecordsMax: varies('raft', ({ segmentRecordsMax }) => segmentRecordsMax),
  link: option('link'),
};

const ofEachSide = (side: string) => ({
  tls: notDrawn('Every run of `nodeTlsSearch.ts` has it, and no other run.'),
  plainTextBeyondLoopback: hosts,
  handshakeMs: tcpOption(side, 'handshakeMs'),
  reconnectMinMs: tcpOption(side, 'reconnectMinMs'),
  reconnectMaxMs: tcpOption(side, 'reconnectMaxMs'),
  silenceMs: tcpOption(side, 'silenceMs'),
  queueBytesMax: tcpOption(side, 'queueBytesMax'),
  messageBytesMax: tcpOption(side, 'messageBytesMax'),
  watchesMax: tcpOption(side, 'watchesMax'),
});

const tcpServer: CoverageTable<TcpOptions> = {
  ...ofEachSide('server'),
  listen: hosts,
  remoteClientToken: hosts,
  clientToken: tcpOption('server', 'clientToken'),
  strangersMax: tcpOption('server', 'strangersMax'),
  forward: tcpOption('server', 'forward'),
  client: tcpOption('server', 'client'),
};

const forwardLimits: CoverageTable<NonNullable<TcpOptions['forward']>> = {
  requestsMax: tcpOption('server', 'forward', 'requestsMax'),
  connectionsMax: tcpOption('server', 'forward', 'connectionsMax'),
};

const clientLimits: CoverageTable<NonNullable<TcpOptions['client']>> = {
  requestsMax: tcpOption('server', 'client', 'requestsMax'),
  connectionsMax: tcpOption('server', 'client', 'connectionsMax'),
  queueBytesMax: tcpOption('server', 'client', 'queueBytesMax'),
  unfinishedBytesMax: notDrawn('It needs many clients. Test: `nodeTcpManyConnections`.'),
};

const tcpClient: CoverageTable<TcpClientOptions> = {
  ...ofEachSide('client'),
  servers: supplied,
  cluster: supplied,
  token: tcpOption('client', 'token'),
  stayMs: tcpOption('client', 'stayMs'),
  requestsMax: tcpOption('client', 'requestsMax'),
  watchHoldMs: tcpOption('client', 'watchHoldMs'),
};

it.each(
  Object.entries({
    server,
    watches,
    client,
    calls,
    changes,
    administration,
    ports,
    tcpServer,
    forwardLimits,
    clientLimits,
    tcpClient,
    settings: allOf(defaultSettings, 'settings'),
    clientSettings: allOf(defaultClientSettings, 'clients'),
  }),
)('the searches draw what the table `%s` says', (_, table) => {
  expect(falseClaims(table)).toEqual([]);
});
