/** Changes the instances when shards arrive, leave or freeze; see `shardTransfer.ts`. */
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import { dropShards, importShards } from '../log/sharding/shardTransfer.js';

import type { EntryHandler } from './entryHandler.js';
import type { SharedState } from './sharedState.js';

export class ShardHandler {
  readonly #state: SharedState;
  readonly #entries: EntryHandler;

  constructor(state: SharedState, entries: EntryHandler) {
    this.#state = state;
    this.#entries = entries;
  }

  whenServing(serves: (shard: number) => boolean): void {
    this.#state.gates?.onOtherChange();
    this.#state.servesShard = serves;
    this.#state.context.store.setServed(serves);
    this.#state.replica.upgrader.rescan();
    this.#entries.reconcile();
  }

  take(chunk: Uint8Array, index: number): void {
    this.#state.lastIndex = index;
    this.#state.gates?.onOtherChange();
    const { store, watchers } = this.#state.context;
    const { machinesVersion } = store;
    const arrival = importShards(store, chunk, index, this.#state.log?.entryAt(index));
    this.#state.versionUse.update(store, index);
    this.#state.fitIntoBudget();
    this.#state.replica.upgrader.rescan();
    if (machinesVersion !== 0 && machinesVersion !== store.machinesVersion)
      watchers.recent.reset(store.revision);
    watchers.recent.addArrival({ ...arrival, version: store.revision });
  }

  drop(shards: Shards): void {
    this.#state.gates?.onOtherChange();
    dropShards(this.#state.context.store, shards);
    this.#state.replica.upgrader.rescan();
  }
}
