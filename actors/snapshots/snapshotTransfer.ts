/** Both ends of a chunked snapshot transfer from a leader to a lagging follower (§7, Figure 13). */
import type { Snapshot } from '../../machines/context.js';
import type { SendChunk, StoreChunk } from '../../machines/effects.js';
import type { ServerId } from '../../machines/entry.js';
import type { LogBase } from '../../machines/log.js';
import type { InstallSnapshotRequest } from '../../machines/messages.js';
import type { LogStore, SnapshotReader, SnapshotWriter } from '../store/logStore.js';
import { SnapshotDamaged, SnapshotDecoder } from './snapshotDecoder.js';

export interface SnapshotSenderOptions {
  readonly store: LogStore;
  /** Maximum size of a chunk. */
  readonly chunkBytesMax: number;
  readonly send: (to: ServerId, message: InstallSnapshotRequest) => void;
  /** The snapshot could not be read. Nothing is sent; the statechart requests the chunk again. */
  readonly failed: (error: Error) => void;
}

interface OutgoingTransfer {
  readonly baseIndex: number;
  reader: SnapshotReader | undefined;
  /** The next chunk request to serve. A newer request replaces it. */
  message: InstallSnapshotRequest | undefined;
  isBusy: boolean;
  isEnded: boolean;
}

/**
 * Reads and sends each chunk that the statechart requests. The snapshot stays open during a
 * transfer, so a newer one can replace it in the store.
 */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #transfers = new Map<ServerId, OutgoingTransfer>();

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /** Reads and sends a chunk, unless a newer request for the same follower supersedes it. */
  send({ to, message }: SendChunk): void {
    const transfer = this.#transferFor(to, message);
    transfer.message = message;
    this.#serveNextRequest(to, transfer);
  }

  /** Size in bytes of the snapshot being sent to `to`, once it is open. */
  lengthFor(to: ServerId): number | undefined {
    return this.#transfers.get(to)?.reader?.length;
  }

  /** Ends the transfer to a follower. */
  end(to: ServerId): void {
    const transfer = this.#transfers.get(to);
    if (transfer === undefined) return;
    this.#transfers.delete(to);
    transfer.isEnded = true;
    if (!transfer.isBusy) transfer.reader?.close();
  }

  /** Ends all transfers. */
  stop(): void {
    for (const to of this.#transfers.keys()) this.end(to);
  }

  #transferFor(to: ServerId, { base }: InstallSnapshotRequest): OutgoingTransfer {
    const existing = this.#transfers.get(to);
    if (existing?.baseIndex === base.index) return existing;
    this.end(to);
    const reader = undefined;
    const message = undefined;
    const transfer: OutgoingTransfer = {
      baseIndex: base.index,
      reader,
      message,
      isBusy: false,
      isEnded: false,
    };
    this.#transfers.set(to, transfer);
    return transfer;
  }

  #serveNextRequest(to: ServerId, transfer: OutgoingTransfer): void {
    if (transfer.isBusy || transfer.isEnded || transfer.message === undefined) return;
    transfer.isBusy = true;
    if (transfer.reader === undefined) this.#open(to, transfer, transfer.message);
    else this.#read(to, transfer, transfer.reader, transfer.message);
  }

  #open(to: ServerId, transfer: OutgoingTransfer, { base }: InstallSnapshotRequest): void {
    this.#options.store.openSnapshot(base, (error, reader) => {
      transfer.isBusy = false;
      if (error !== undefined) return this.#fail(to, transfer, error);
      transfer.reader = reader;
      if (transfer.isEnded) reader.close();
      else this.#serveNextRequest(to, transfer);
    });
  }

  #read(
    to: ServerId,
    transfer: OutgoingTransfer,
    reader: SnapshotReader,
    message: InstallSnapshotRequest,
  ): void {
    transfer.message = undefined;
    const { offset } = message;
    reader.read(offset, this.#options.chunkBytesMax, (error, bytes) => {
      transfer.isBusy = false;
      if (transfer.isEnded) return reader.close();
      if (error !== undefined) return this.#fail(to, transfer, error);
      const isLast = offset + bytes.length >= reader.length;
      // Skip this chunk if a newer request arrived during the read.
      if (transfer.message === undefined) this.#options.send(to, { ...message, bytes, isLast });
      this.#serveNextRequest(to, transfer);
    });
  }

  #fail(to: ServerId, transfer: OutgoingTransfer, error: Error): void {
    if (transfer.isEnded) return;
    this.end(to);
    this.#options.failed(error);
  }
}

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

/** Verifies and writes chunks as they arrive, and commits the snapshot once it is complete. */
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
