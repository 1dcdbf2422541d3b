/**
 * Server startup: recovers the log, checks the store's identity, restores the newest snapshot and
 * opens the transport, in that order. If a step fails, everything is closed again.
 */

import { noSnapshot, type Snapshot } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import { recoveredConfiguration, recoveredFingerprint } from '../bootstrap.js';
import type { MembershipManager } from '../membership/members.js';
import { asError, RaftError } from '../raftError.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import type { LogStore, Recovered } from '../store/logStore.js';
import type { Clock } from '../time/clock.js';
import { proofRecordId } from '../transport/proofPolicy.js';
import type { Transport, TransportOptions } from '../transport/transport.js';

export interface StartupOptions {
  readonly id: ServerId;
  readonly clusterId: string;
  readonly transport: Transport;
  readonly store: LogStore;
  readonly clock: Clock;
  readonly members: MembershipManager;
  readonly snapshots: Snapshots;
  readonly featureLevel: () => number;
  readonly isStopped: () => boolean;
  /** Subscribes to the store and the transport. Called just before the transport opens. */
  readonly subscribe: () => void;
  /** Starts the statechart, as a follower. */
  readonly startStatechart: (recovered: Recovered, snapshot: Snapshot) => void;
  readonly stop: (done: () => void) => void;
}

export type StartCallback = (error: Error | undefined) => void;

export class Startup {
  readonly #options: StartupOptions;
  #fingerprint = '';

  constructor(options: StartupOptions) {
    this.#options = options;
  }

  /** The cluster's fingerprint for handshakes. It identifies the initial members. */
  get fingerprint(): string {
    return this.#fingerprint;
  }

  start(done: StartCallback): void {
    const { store, clusterId, id, isStopped } = this.#options;
    store.open((error, recovered) => {
      if (error !== undefined) return done(error);
      if (isStopped()) return done(this.#stoppedError());
      const identityError = validateIdentity(recovered, clusterId, id);
      if (identityError === undefined) this.#restoreSnapshot(recovered, done);
      else store.close(() => done(identityError));
    });
  }

  #stoppedError(): Error {
    return new Error(`server ${this.#options.id} was stopped while it started`);
  }

  /** Restores the newest snapshot before any message is received. */
  #restoreSnapshot(recovered: Recovered, done: StartCallback): void {
    const { store, snapshots, isStopped } = this.#options;
    if (recovered.snapshot === undefined) return this.#openTransport(recovered, noSnapshot, done);
    snapshots.restoreAtStartup(recovered.snapshot, (error, snapshot) => {
      if (isStopped()) return done(this.#stoppedError());
      if (error !== undefined) return store.close(() => done(error));
      this.#openTransport(recovered, snapshot!, done);
    });
  }

  #openTransport(recovered: Recovered, snapshot: Snapshot, done: StartCallback): void {
    const { transport, isStopped, subscribe, startStatechart, stop } = this.#options;
    let transportOptions: TransportOptions;
    try {
      transportOptions = this.#transportOptions(recovered, snapshot);
    } catch (thrown) {
      return stop(() => done(asError(thrown)));
    }
    subscribe();
    transport.open(transportOptions, (error) => {
      if (error !== undefined) return stop(() => done(error));
      if (isStopped()) return done(this.#stoppedError());
      try {
        startStatechart(recovered, snapshot);
      } catch (thrown) {
        return stop(() => done(asError(thrown)));
      }
      done(undefined);
    });
  }

  #transportOptions(recovered: Recovered, snapshot: Snapshot): TransportOptions {
    const { clusterId, id: serverId, members, clock } = this.#options;
    const { [proofRecordId]: proofRecord, ...knownStores } = recovered.knownStores;
    const { storeId, skipped, membersChanged } = recovered.identity!;
    for (const [id, knownStoreId] of Object.entries({ ...knownStores, [serverId]: storeId })) {
      members.recordStoreId(id, knownStoreId);
    }
    const configuration = recoveredConfiguration(recovered, snapshot);
    const fingerprint = recoveredFingerprint(recovered, configuration);
    this.#fingerprint = fingerprint;
    return {
      clusterId,
      serverId,
      storeId,
      founding: fingerprint,
      ...(skipped && { skipped }),
      knownStores,
      demandsProof: proofRecord === 'true',
      // A server that has joined learns the store ids from its log.
      isNew: Object.keys(recovered.knownStores).length === 0 && membersChanged !== true,
      ...members.initialPeers(configuration),
      featureLevel: this.#options.featureLevel,
      wallMs: () => clock.wallMs(),
    };
  }
}

/** Returns an error unless the store was initialized for server `id` of `clusterId`. */
export function validateIdentity(
  { identity }: Recovered,
  clusterId: string,
  id: ServerId,
): RaftError | undefined {
  if (identity === undefined) {
    const message = `server ${id} was never bootstrapped: call bootstrapServer or joinServer first`;
    return new RaftError('RAFT_NOT_FOUNDED', 'notDone', message);
  }
  const wrongClusterError = (message: string) =>
    new RaftError('RAFT_WRONG_CLUSTER', 'notDone', message);
  if (identity.clusterId !== clusterId) {
    return wrongClusterError(
      `the store of server ${id} belongs to cluster ${identity.clusterId}, not to ${clusterId}`,
    );
  }
  if (identity.serverId === id) return undefined;
  return wrongClusterError(`the store belongs to server ${identity.serverId}, not to ${id}`);
}
