/**
 * A follower stores the chunks of a snapshot contiguously from offset 0 (§7, Figure 13, steps 2 to
 * 4). Of two snapshots from one leader it keeps the newer, in whatever order they arrive.
 */
import type { Step } from '../../../actors/serverActor.js';
import type { StoreChunk } from '../../../machines/effects.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const piecesInOrder: Law = {
  name: 'Pieces In Order',
  sentence: 'Snapshot chunks are stored in order, and an older snapshot never replaces a newer.',
  watch: () => new PiecesInOrderWatch(),
};

class PiecesInOrderWatch implements Watch {
  readonly sometimes = { 'a piece of a snapshot followed another': 0 };
  /** The index of the snapshot that each server is receiving, and the end offset so far. */
  readonly #aside = new Map<ServerId, { readonly index: number; readonly end: number }>();

  started(server: ServerId): undefined {
    this.#aside.delete(server);
  }

  step(server: ServerId, { event, before, effects }: Step): string | undefined {
    for (const effect of effects) {
      if (effect.type !== 'storeChunk') continue;
      const under = before!.context.installation;
      const isOfOneLeader = event?.type === 'InstallSnapshotRequest' && event.term === under?.term;
      if (isOfOneLeader && effect.base.index < under!.base.index) {
        return `${server} abandons snapshot ${under!.base.index} for ${effect.base.index}`;
      }
      const flaw = this.#flaw(server, effect);
      if (flaw !== undefined) return flaw;
    }
    return undefined;
  }

  #flaw(server: ServerId, { base: { index }, offset, bytes }: StoreChunk): string | undefined {
    const before = this.#aside.get(server);
    this.#aside.set(server, { index, end: offset + bytes.length });
    if (offset === 0) return undefined;
    this.sometimes['a piece of a snapshot followed another']++;
    if (before?.index === index && before.end === offset) return undefined;
    return `${server} puts byte ${offset} of snapshot ${index} after byte ${before?.end ?? 0}`;
  }
}
