/**
 * `commitIndex` and `lastApplied` only increase (Figure 2). Both are volatile, so a restarted
 * server begins at a snapshot. That snapshot must be the newest one that the server has stored.
 */
import type { Applied, ServerStep } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const monotonicIndexes: Law = {
  name: 'Monotonic Indexes',
  sentence:
    'While a server runs, its commit index and applied index only grow and applied never ' +
    'exceeds committed; it restarts from its newest snapshot.',
  watch: () => new MonotonicIndexesWatch(),
};

interface Indexes {
  committed: number;
  applied: number;
}

class MonotonicIndexesWatch implements Watch {
  readonly sometimes = { 'a server applied entries after its snapshot': 0 };
  readonly #indexes = new Map<ServerId, Indexes>();
  /** The index of the newest snapshot in each server's folder. */
  readonly #snapshotIndexes = new Map<ServerId, number>();

  snapshotPlaced(server: ServerId, index: number): undefined {
    this.#snapshotIndexes.set(server, Math.max(index, this.#snapshotIndexes.get(server) ?? 0));
  }

  folderReplaced(server: ServerId): void {
    this.#snapshotIndexes.delete(server);
  }

  started(server: ServerId, { after }: ServerStep): string | undefined {
    const { commitIndex, snapshot } = after.context;
    const { index } = snapshot.base;
    this.#indexes.set(server, { committed: commitIndex, applied: index });
    const newestIndex = this.#snapshotIndexes.get(server) ?? 0;
    if (index >= newestIndex) return undefined;
    return `${server} had a snapshot of entry ${newestIndex}, and starts from that of ${index}`;
  }

  step(server: ServerId, { before, after, effects }: ServerStep): string | undefined {
    const previousCommit = before!.context.commitIndex;
    const { commitIndex } = after.context;
    if (commitIndex === previousCommit) return undefined;
    if (commitIndex < previousCommit)
      return `the commit index of ${server} went back from ${previousCommit}`;
    const indexes = this.#indexesOf(server);
    indexes.committed = commitIndex;
    for (const effect of effects) {
      if (effect.type !== 'restore') continue;
      if (effect.base.index < indexes.applied)
        return this.#describeRegression(server, effect.base.index);
      indexes.applied = effect.base.index;
    }
    return undefined;
  }

  applied(server: ServerId, { entry: { index } }: Applied): string | undefined {
    const indexes = this.#indexesOf(server);
    if (index > indexes.committed) return `${server} applied entry ${index}, not yet committed`;
    if (index <= indexes.applied) return this.#describeRegression(server, index);
    indexes.applied = index;
    if (this.#snapshotIndexes.has(server)) {
      this.sometimes['a server applied entries after its snapshot']++;
    }
    return undefined;
  }

  #describeRegression(server: ServerId, index: number): string {
    const { applied } = this.#indexesOf(server);
    return `${server} went back to entry ${index} after it had applied ${applied}`;
  }

  #indexesOf(server: ServerId): Indexes {
    let indexes = this.#indexes.get(server);
    if (indexes === undefined) this.#indexes.set(server, (indexes = { committed: 0, applied: 0 }));
    return indexes;
  }
}
