/**
 * A follower stores the chunks of a snapshot contiguously from offset 0 (§7, Figure 13, steps 2 to
 * 4). Of two snapshots from one leader it keeps the newer, in whatever order they arrive.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { StoreChunk } from '../../../machines/effects.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const chunksInOrder: Law = {
  name: 'Pieces In Order',
  sentence: 'Snapshot chunks are stored in order, and an older snapshot never replaces a newer.',
  watch: () => new ChunksInOrderWatch(),
};

class ChunksInOrderWatch implements Watch {
  readonly sometimes = { 'a piece of a snapshot followed another': 0 };
  /** The index of the snapshot that each server is receiving, and the end offset so far. */
  readonly #partialSnapshots = new Map<ServerId, { index: number; end: number }>();

  started(server: ServerId): undefined {
    this.#partialSnapshots.delete(server);
  }

  step(server: ServerId, { event, before, effects }: ServerStep): string | undefined {
    for (const effect of effects) {
      if (effect.type !== 'storeChunk') continue;
      const installation = before!.context.installation;
      const isFromSameLeader =
        event?.type === 'InstallSnapshotRequest' && event.term === installation?.term;
      if (isFromSameLeader && effect.base.index < installation!.base.index) {
        return `${server} abandons snapshot ${installation!.base.index} for ${effect.base.index}`;
      }
      const violation = this.#checkChunk(server, effect);
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #checkChunk(server: ServerId, { base: { index }, offset, bytes }: StoreChunk) {
    const before = this.#partialSnapshots.get(server);
    this.#partialSnapshots.set(server, { index, end: offset + bytes.length });
    if (offset === 0) return undefined;
    this.sometimes['a piece of a snapshot followed another']++;
    if (before?.index === index && before.end === offset) return undefined;
    return `${server} puts byte ${offset} of snapshot ${index} after byte ${before?.end ?? 0}`;
  }
}
