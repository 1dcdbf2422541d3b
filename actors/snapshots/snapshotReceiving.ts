/**
 * Receives a snapshot from the leader (§7, Figure 13). Chunks are verified and written as they
 * arrive; the snapshot is committed to the store only once it is complete and valid.
 */
import type { Snapshot } from '../../machines/context.js';
import type { StoreChunk } from '../../machines/effects.js';
import type { LogBase } from '../../machines/log.js';
import type { LogStore, SnapshotWriter } from '../store/logStore.js';
import { SnapshotDamaged, SnapshotDecoder } from './snapshotDecoder.js';

export interface SnapshotReceiverOptions {
  readonly store: LogStore;
  /** All bytes before `offset` have been written. */
  readonly chunkStored: (base: LogBase, offset: number) => void;
  /** The whole snapshot is durable. */
  readonly snapshotStored: (snapshot: Snapshot) => void;
  /** The partial snapshot was discarded. `SnapshotDamaged` blames the sender; others, the disk. */
  readonly failed: (base: LogBase, error: Error) => void;
}

class IncomingTransfer {
  readonly base: LogBase;
  writer: SnapshotWriter | undefined;
  isAbandoned = false;
  snapshot: Snapshot | undefined;
  readonly decoder = new SnapshotDecoder({
    head: ({ base, configuration }) => {
      if (base.index !== this.base.index || base.term !== this.base.term) {
        throw new SnapshotDamaged(0, `it covers entry ${base.index}, not ${this.base.index}`);
      }
      this.snapshot = { base, configuration };
    },
    state: () => {},
  });

  constructor(base: LogBase) {
    this.base = base;
  }
}

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #transfer: IncomingTransfer | undefined;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Writes a chunk. Offset 0 starts a new transfer. Calls must not overlap. */
  store(chunk: StoreChunk): void {
    if (chunk.offset > 0) {
      if (this.#transfer !== undefined) this.#writeChunk(this.#transfer, chunk);
      return;
    }
    this.stop();
    const transfer = new IncomingTransfer(chunk.base);
    this.#transfer = transfer;
    this.#options.store.createSnapshot(chunk.base, (error, writer) => {
      if (error !== undefined) return this.#fail(transfer, error);
      transfer.writer = writer;
      if (transfer.isAbandoned) writer.abandon();
      else this.#writeChunk(transfer, chunk);
    });
  }

  /** Abandons the current transfer, if any. */
  stop(): void {
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    this.#transfer = undefined;
    transfer.isAbandoned = true;
    transfer.writer?.abandon();
  }

  #writeChunk(transfer: IncomingTransfer, { base, offset, bytes, isLast }: StoreChunk): void {
    try {
      transfer.decoder.push(bytes);
      if (isLast) transfer.decoder.finish();
    } catch (error) {
      return this.#fail(transfer, error as Error);
    }
    transfer.writer!.write(bytes, (error) => {
      if (transfer.isAbandoned) return;
      if (error !== undefined) return this.#fail(transfer, error);
      const end = offset + bytes.length;
      if (isLast) this.#commit(transfer);
      else this.#options.chunkStored(base, end);
    });
  }

  #commit(transfer: IncomingTransfer): void {
    transfer.writer!.commit((error) => {
      if (transfer.isAbandoned) return;
      if (error !== undefined) return this.#fail(transfer, error);
      this.#transfer = undefined;
      this.#options.snapshotStored(transfer.snapshot!);
    });
  }

  #fail(transfer: IncomingTransfer, error: Error): void {
    if (transfer.isAbandoned) return;
    this.stop();
    this.#options.failed(transfer.base, error);
  }
}
