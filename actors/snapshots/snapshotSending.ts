/**
 * Sends snapshots to lagging followers (§7): reads and sends each chunk that the statechart
 * requests. The snapshot stays open during a transfer, so a newer one can replace it in the store.
 */
import type { SendChunk } from '../../machines/effects.js';
import type { ServerId } from '../../machines/entry.js';
import type { InstallSnapshotRequest } from '../../machines/messages.js';
import type { LogStore, SnapshotReader } from '../store/logStore.js';

export interface SnapshotSendingOptions {
  readonly store: LogStore;
  /** Maximum size of a chunk. */
  readonly chunkBytesMax: number;
  readonly send: (to: ServerId, message: InstallSnapshotRequest) => void;
  /** The snapshot could not be read. Nothing is sent; the statechart requests the chunk again. */
  readonly failed: (error: Error) => void;
}

interface Sending {
  readonly baseIndex: number;
  reader: SnapshotReader | undefined;
  /** The next chunk request to serve. A newer request replaces it. */
  message: InstallSnapshotRequest | undefined;
  isBusy: boolean;
  isOver: boolean;
}

export class SnapshotSending {
  readonly #options: SnapshotSendingOptions;
  readonly #sendings = new Map<ServerId, Sending>();

  constructor(options: SnapshotSendingOptions) {
    this.#options = options;
  }

  /** Reads and sends a chunk, unless a newer request for the same follower supersedes it. */
  send({ to, message }: SendChunk): void {
    const sending = this.#sendingOf(to, message);
    sending.message = message;
    this.#proceed(to, sending);
  }

  /** Size in bytes of the snapshot being sent to `to`, once it is open. */
  lengthFor(to: ServerId): number | undefined {
    return this.#sendings.get(to)?.reader?.length;
  }

  /** Ends the transfer to a follower. */
  end(to: ServerId): void {
    const sending = this.#sendings.get(to);
    if (sending === undefined) return;
    this.#sendings.delete(to);
    sending.isOver = true;
    if (!sending.isBusy) sending.reader?.close();
  }

  /** Ends all transfers. */
  stop(): void {
    for (const to of this.#sendings.keys()) this.end(to);
  }

  #sendingOf(to: ServerId, { base }: InstallSnapshotRequest): Sending {
    const known = this.#sendings.get(to);
    if (known?.baseIndex === base.index) return known;
    this.end(to);
    const reader = undefined;
    const message = undefined;
    const sending: Sending = {
      baseIndex: base.index,
      reader,
      message,
      isBusy: false,
      isOver: false,
    };
    this.#sendings.set(to, sending);
    return sending;
  }

  #proceed(to: ServerId, sending: Sending): void {
    if (sending.isBusy || sending.isOver || sending.message === undefined) return;
    sending.isBusy = true;
    if (sending.reader === undefined) this.#open(to, sending, sending.message);
    else this.#read(to, sending, sending.reader, sending.message);
  }

  #open(to: ServerId, sending: Sending, { base }: InstallSnapshotRequest): void {
    this.#options.store.openSnapshot(base, (error, reader) => {
      sending.isBusy = false;
      if (error !== undefined) return this.#fail(to, sending, error);
      sending.reader = reader;
      if (sending.isOver) reader.close();
      else this.#proceed(to, sending);
    });
  }

  #read(
    to: ServerId,
    sending: Sending,
    reader: SnapshotReader,
    message: InstallSnapshotRequest,
  ): void {
    sending.message = undefined;
    const { offset } = message;
    reader.read(offset, this.#options.chunkBytesMax, (error, bytes) => {
      sending.isBusy = false;
      if (sending.isOver) return reader.close();
      if (error !== undefined) return this.#fail(to, sending, error);
      const isLast = offset + bytes.length >= reader.length;
      // Skip this chunk if a newer request arrived during the read.
      if (sending.message === undefined) this.#options.send(to, { ...message, bytes, isLast });
      this.#proceed(to, sending);
    });
  }

  #fail(to: ServerId, sending: Sending, error: Error): void {
    if (sending.isOver) return;
    this.end(to);
    this.#options.failed(error);
  }
}
