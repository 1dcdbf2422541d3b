/** Initializes an empty store before a server's first start. */
import type { ServerId } from '../machines/entry.js';
import { bootstrapFingerprint, found, randomName } from './founding.js';
import { RaftError } from './raftError.js';
import { type Random, systemRandom } from './random.js';
import type { LogStore, Recovered } from './store/logStore.js';

/** The store to initialize, and the identity to give it. */
export interface JoinOptions {
  readonly id: ServerId;
  /** Name of the cluster. */
  readonly cluster: string;
  readonly store: LogStore;
  readonly random?: Random;
}

export interface FoundOptions extends JoinOptions {
  /** The addresses of all initial members by id, including this server. */
  readonly servers: Readonly<Record<ServerId, string>>;
}

/**
 * Bootstraps an initial member of a new cluster: writes the server's identity and the first
 * configuration to its empty store. Call it once per server, before the first start. Repeating it
 * with the same ids changes nothing; any other initialized store is rejected with
 * RAFT_WRONG_CLUSTER.
 */
export function foundServer(options: FoundOptions): Promise<void> {
  const { id, cluster, servers, store, random = systemRandom() } = options;
  const fingerprint = bootstrapFingerprint(Object.keys(servers));
  return initializeStore(options, {
    matchesExisting: ({ identity, currentTerm }) =>
      currentTerm > 0 && (identity!.founding ?? fingerprint) === fingerprint,
    write: (done) => found(store, { clusterId: cluster, serverId: id, servers }, random, done),
  });
}

/**
 * Initializes the empty store of a server that will join a cluster through `server.changeMembers`.
 * Writes only its identity, since the log comes from the leader. Call it once, before the first
 * start. Repeating it changes nothing.
 */
export function joinServer(options: JoinOptions): Promise<void> {
  const { id, cluster, store, random = systemRandom() } = options;
  return initializeStore(options, {
    matchesExisting: ({ identity }) => identity!.founding === undefined,
    write: (done) => {
      const identity = { clusterId: cluster, serverId: id, storeId: randomName(random) };
      store.found(identity, 0, [], done);
    },
  });
}

interface StoreInitializer {
  /** Whether a store that already belongs to this server was initialized the same way. */
  readonly matchesExisting: (recovered: Recovered) => boolean;
  readonly write: (done: (error: Error | undefined) => void) => void;
}

function initializeStore(
  { id, cluster, store }: JoinOptions,
  { matchesExisting: isSame, write }: StoreInitializer,
): Promise<void> {
  return new Promise((resolve, reject) => {
    store.open((error, recovered) => {
      if (error !== undefined) return reject(error);
      const { identity } = recovered;
      const close = (failure: Error | undefined) =>
        store.close(() => (failure === undefined ? resolve() : reject(failure)));
      if (identity === undefined) return write(close);
      const isSameServer = identity.clusterId === cluster && identity.serverId === id;
      if (isSameServer && isSame(recovered)) return close(undefined);
      const message = `the store holds ${describeOwner(recovered)}; choose another one`;
      close(new RaftError('RAFT_WRONG_CLUSTER', 'notDone', `${message} for ${id} of ${cluster}`));
    });
  });
}

function describeOwner({ identity, currentTerm }: Recovered): string {
  const { clusterId, serverId, founding } = identity!;
  const server = `server ${serverId} of cluster ${clusterId}`;
  if (founding !== undefined) return `${server}, with ${founding}`;
  return currentTerm === 0 ? `${server}, a joining server` : server;
}
