/** Writes and installs the snapshots of the instances, and marks the replay of the log. */
import { type IncrementalRestore } from '../../../actors/applying/stateMachine.js';
import { VersionUse } from '../leader/deploys/versionUse.js';
import { dropDisabledHistories } from '../log/applying/historyRecorder.js';
import { InstancesSnapshotReader, writeInstancesSnapshot } from '../log/instancesSnapshot.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import { fitsBeside } from '../model/state/memoryBudget.js';

import type { FeedReads } from '../reads/feeds/readFeed.js';
import type { SharedState } from './sharedState.js';

export class SnapshotHandler {
  readonly #state: SharedState;
  readonly #feeds: FeedReads;

  constructor(state: SharedState, feeds: FeedReads) {
    this.#state = state;
    this.#feeds = feeds;
  }

  snapshot(): Iterable<Uint8Array> {
    this.#state.context.assertReadable();
    return writeInstancesSnapshot(this.#state.context.store.freeze());
  }

  beginRestore(): IncrementalRestore {
    const install = (store: InstanceStore): void => {
      this.#state.digests.onRestore();
      this.#releaseStore();
      this.#state.droppedUsage = undefined;
      this.#state.versionUse = new VersionUse();
      this.#state.versionUse.update(store, 0);
      if (this.#state.servesShard !== undefined) store.setServed(this.#state.servesShard);
      this.#state.replica.upgrader.rescan();
      this.#state.replica.install(store);
      dropDisabledHistories(store, this.#state.options.history);
      this.#feeds.reconcile();
      this.#state.deployment?.onEntry(0);
      this.#state.deployment?.reconcile();
    };
    return new InstancesSnapshotReader(this.#state.options.codeVersions, install, (store) => {
      const memory = this.#state.memory?.own;
      if (memory !== undefined && !fitsBeside(store, memory)) this.#dropStore();
      this.#state.fitIntoBudget(store);
    });
  }

  /** Makes room for a snapshot. Its server stops if the restore fails, so nothing is lost. */
  #dropStore(): void {
    const { bytes, heldBytes, heapBytes } = this.#state.context.store;
    if (heldBytes === 0) return;
    this.#state.droppedUsage = { bytes, heldBytes, heapBytes };
    this.#releaseStore();
    this.#state.context.dropStore();
  }

  /** Ends all references that would keep a replaced store in memory. */
  #releaseStore(): void {
    this.#state.gates?.releaseStore();
    this.#state.deployment?.releaseStore();
  }

  replay(): () => void {
    this.#state.assertHasLog();
    this.#state.isReplaying = true;
    return () => {
      this.#state.isReplaying = false;
      this.#state.digests.assertReplayMatches();
    };
  }
}
