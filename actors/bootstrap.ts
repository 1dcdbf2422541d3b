/**
 * Cluster bootstrap. Each initial member's store gets its own identity and the same first entry,
 * the initial configuration. Bootstrap is always explicit: an empty folder never triggers it.
 */

import { assertKnownOptions, type KnownOptions } from '../machines/basics/knownOptions.js';
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
  type Member,
} from '../machines/state/configuration.js';
import type { Snapshot } from '../machines/state/context.js';
import { type Entry, proposal, type ServerId } from '../machines/state/entry.js';
import { type Random, systemRandom } from './basics/random.js';
import { RaftError } from './raftError.js';
import type { LogStore, Recovered } from './store/logStore.js';
import { crc32 } from './wire/crc32.js';
import { encoder } from './wire/utf8.js';

/** The store to initialize, and the identity to give it. */
export interface JoinOptions {
  /** The id of the server, which never changes. */
  readonly id: ServerId;
  /** Name of the cluster. */
  readonly cluster: string;
  /** The empty store to initialize. */
  readonly store: LogStore;
  /** The source of the store's id. Default: the platform's generator. */
  readonly random?: Random;
}

/** Options for {@link bootstrapServer}. */
export interface BootstrapOptions extends JoinOptions {
  /** The addresses of all initial members by id, including this server. */
  readonly servers: Readonly<Record<ServerId, string>>;
}

/** `joinServer` takes them too, so that one object can describe any member. */
const knownBootstrapOptions: KnownOptions<BootstrapOptions> = {
  servers: true,
  id: true,
  cluster: true,
  store: true,
  random: true,
};

/**
 * Bootstraps an initial member of a new cluster: writes the server's identity and the first
 * configuration to its empty store. Call it once per server, before the first start. Repeating it
 * with the same ids changes nothing, also in a restored store. Nor does it change the store of a
 * member that has joined, for which only `id` and `cluster` are compared. Any other initialized
 * store, including one that still waits to join, is rejected with RAFT_WRONG_CLUSTER.
 */
export async function bootstrapServer(options: BootstrapOptions): Promise<void> {
  assertKnownOptions('bootstrapServer', options, knownBootstrapOptions);
  const { id, cluster, servers, store, random = systemRandom() } = options;
  const fingerprint = bootstrapFingerprint(Object.keys(servers));
  return initializeStore(options, {
    matchesExisting: ({ identity, currentTerm }) =>
      currentTerm > 0 &&
      (identity!.founding?.replace(restoredSuffix, '') ?? fingerprint) === fingerprint,
    write: (done) =>
      bootstrapStore(store, { clusterId: cluster, serverId: id, servers }, random, done),
  });
}

/**
 * Initializes the empty store of a server that will join a cluster through `server.changeMembers`.
 * Writes only its identity, since the log comes from the leader. Call it once, before the first
 * start. Repeating it changes nothing.
 *
 * @example
 * ```ts
 * import { createServer, joinServer, type Replicated } from 'raftchart';
 * import { directoryStore, tcpTransport } from 'raftchart/node';
 *
 * // Starts s4. Any member then calls `changeMembers({ add: { s4: '127.0.0.1:7404' } })`.
 * export async function startNewServer(stateMachine: Replicated<any>) {
 *   const member = { id: 's4', cluster: 'shop', store: directoryStore('./s4') };
 *   await joinServer(member);
 *   const servers = { s4: '127.0.0.1:7404' };
 *   const server = createServer({ ...member, servers, stateMachine, transport: tcpTransport() });
 *   await server.start();
 *   return server;
 * }
 * ```
 */
export async function joinServer(options: JoinOptions): Promise<void> {
  assertKnownOptions('joinServer', options, knownBootstrapOptions);
  const { id, cluster, store, random = systemRandom() } = options;
  return initializeStore(options, {
    matchesExisting: ({ identity }) => identity!.founding === undefined,
    write: (done) => {
      const identity = { clusterId: cluster, serverId: id, storeId: randomStoreId(random) };
      store.found(identity, 0, [], done);
    },
  });
}

interface StoreInitializer {
  /** Whether an initialized store already has the requested contents, so no write is needed. */
  readonly matchesExisting: (recovered: Recovered) => boolean;
  readonly write: (done: (error: Error | undefined) => void) => void;
}

function initializeStore(
  { id, cluster, store }: JoinOptions,
  { matchesExisting, write }: StoreInitializer,
): Promise<void> {
  return new Promise((resolve, reject) => {
    store.open((error, recovered) => {
      if (error !== undefined) return reject(error);
      const { identity } = recovered;
      const close = (failure: Error | undefined) =>
        store.close(() => (failure === undefined ? resolve() : reject(failure)));
      if (identity === undefined) return write(close);
      const isSameServer = identity.clusterId === cluster && identity.serverId === id;
      if (isSameServer && matchesExisting(recovered)) return close(undefined);
      const message = `the store holds ${describeOwner(recovered)}; choose another one`;
      close(new RaftError('RAFT_WRONG_CLUSTER', 'notDone', `${message} for ${id} of ${cluster}`));
    });
  });
}

function describeOwner({ identity, currentTerm }: Recovered): string {
  const { clusterId, serverId, founding: fingerprint } = identity!;
  const server = `server ${serverId} of cluster ${clusterId}`;
  if (fingerprint !== undefined) return `${server}, with ${fingerprint}`;
  return currentTerm === 0 ? `${server}, a joining server` : server;
}

export interface BootstrapSpec {
  readonly clusterId: string;
  readonly serverId: ServerId;
  /** The addresses of the initial voters, by server id. */
  readonly servers: Readonly<Record<ServerId, string>>;
}

/** The term of the first entry. The first leader is elected in a later term. */
const bootstrapTerm = 1;
/**
 * Maximum length of the string that identifies a cluster in handshakes. A longer string is
 * truncated, and a checksum is appended.
 */
const fingerprintLengthMax = 500;

/** Writes a server's identity and the first entry to an open, empty store. */
export function bootstrapStore(
  store: LogStore,
  spec: BootstrapSpec,
  random: Random,
  done: (error: Error | undefined) => void,
): void {
  const { clusterId, serverId, servers } = spec;
  const fingerprint = bootstrapFingerprint(Object.keys(servers));
  const identity = { clusterId, serverId, storeId: randomStoreId(random), founding: fingerprint };
  store.found(identity, bootstrapTerm, [firstEntry(servers)], done);
}

/** Returns the first log entry, which is identical on all servers given the same addresses. */
export function firstEntry(servers: Readonly<Record<ServerId, string>>): Entry {
  const members = Object.keys(servers)
    .sort()
    .map((id): Member => ({ id, storeId: '', address: servers[id]!, role: 'voter' }));
  const bytes = encodeConfiguration({ members, outgoing: [] });
  return { ...proposal('configuration', bytes), index: 1, term: bootstrapTerm, stampMs: 0 };
}

/** Returns the cluster's fingerprint for handshakes: the sorted ids of its initial members. */
export function bootstrapFingerprint(servers: readonly ServerId[]): string {
  const escapedIds = servers.map((id) => id.replaceAll('%', '%25').replaceAll(',', '%2C'));
  const joinedIds = escapedIds.sort().join(',');
  if (joinedIds.length <= fingerprintLengthMax) return joinedIds;
  const checksum = crc32(encoder.encode(joinedIds)).toString(16);
  return `${joinedIds.slice(0, fingerprintLengthMax)}... (${checksum})`;
}

const restoredSuffix = / \(restored as (\w+)\)$/u;

/** Returns the tag of {@link restoredFingerprint}, or undefined if the cluster was not restored. */
export function restoreTagOf(fingerprint: string): string | undefined {
  return restoredSuffix.exec(fingerprint)?.[1];
}

/** Returns the fingerprint of a cluster restored from a backup. `tag` identifies the restore. */
export function restoredFingerprint(servers: readonly ServerId[], tag: string): string {
  return `${bootstrapFingerprint(servers)} (restored as ${tag})`;
}

/**
 * Returns the cluster's fingerprint from an opened store. It tries these sources in order:
 * 1. The store's identity. The fingerprint is missing there if the first release wrote the folder,
 *    or if the server joined later.
 * 2. The configuration.
 * 3. The list of members, if the membership has never changed.
 */
export function recoveredFingerprint(
  { identity }: Recovered,
  configuration: Configuration,
): string {
  const { founding: fingerprint, members } = configuration;
  return identity?.founding ?? (fingerprint || bootstrapFingerprint(members.map(({ id }) => id)));
}

/** Returns the latest configuration in a recovered store. Throws if it cannot be decoded. */
export function recoveredConfiguration({ entries }: Recovered, snapshot: Snapshot): Configuration {
  const latestEntry = entries.findLast(({ kind }) => kind === 'configuration');
  return latestEntry === undefined
    ? snapshot.configuration
    : decodeConfiguration(latestEntry.index, latestEntry.bytes);
}

/** Returns 96 random bits as 24 hexadecimal digits. */
export function randomStoreId(random: Random): string {
  const words = Array.from({ length: 4 }, () => random.integer(2 ** 24, 'storeId'));
  return words.map((part) => part.toString(16).padStart(6, '0')).join('');
}
