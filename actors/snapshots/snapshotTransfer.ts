/** Both ends of a chunked snapshot transfer from a leader to a lagging follower (§7, Figure 13). */
import type { Snapshot } from '../../machines/state/context.js';
import type { SendChunk, StoreChunk } from '../../machines/state/effects.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import type { InstallSnapshotRequest } from '../../machines/state/messages.js';
import { tickLimits } from '../basics/tickLimits.js';
import type { LogStore, SnapshotReader, SnapshotWriter } from '../store/logStore.js';
import { SnapshotDamaged, SnapshotDecoder } from './snapshotDecoder.js';

/** Returns a decoder that checks a snapshot's integrity, and that it ends at `expected`. */
function createVerifier(expected: LogBase, onHead?: (snapshot: Snapshot) => void): SnapshotDecoder {
  return new SnapshotDecoder({
    head: ({ base, configuration }) => {
      if (base.index !== expected.index || base.term !== expected.term) {
        throw new SnapshotDamaged(0, `it covers entry ${base.index}, not ${expected.index}`);
      }
      onHead?.({ base, configuration });
    },
    state: () => {},
  });
}

export interface SnapshotSenderOptions {
  readonly store: LogStore;
  readonly chunkBytesMax: number;
  readonly send: (to: ServerId, message: InstallSnapshotRequest) => void;
  /** Called if the snapshot cannot be read. The statechart then requests the chunk again. */
  readonly onFailed: (error: Error, to: ServerId, base: LogBase) => void;
}

interface OutgoingTransfer {
  readonly base: LogBase;
  reader: SnapshotReader | undefined;
  /** The decoder that verifies the snapshot. It has consumed `verifiedBytes` bytes. */
  verifier: SnapshotDecoder;
  verifiedBytes: number;
  /** The next chunk request to serve. A newer request replaces it. */
  message: InstallSnapshotRequest | undefined;
  isBusy: boolean;
  isEnded: boolean;
}

/**
 * Reads, verifies and sends each chunk that the statechart requests. The snapshot file stays open
 * during a transfer, so the store can safely replace it with a newer snapshot.
 *
 * A follower cannot report damage, and only asks for offset 0 again. The sender therefore verifies
 * the checksums itself. Verification restarts whenever the transfer restarts.
 */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #transfers = new Map<ServerId, OutgoingTransfer>();

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  get transfers(): ReadonlyMap<ServerId, unknown> {
    return this.#transfers;
  }

  /** Reads and sends a chunk, unless a newer request for the same follower supersedes it. */
  send({ to, message }: SendChunk): void {
    const transfer = this.#transferFor(to, message);
    transfer.message = message;
    this.#serveNextRequest(to, transfer);
  }

  /** Makes the next chunk for follower `to` reopen the snapshot file. Ignored during I/O. */
  reopen(to: ServerId): void {
    if (this.#transfers.get(to)?.isBusy === false) this.end(to);
  }

  end(to: ServerId): void {
    const transfer = this.#transfers.get(to);
    if (transfer === undefined) return;
    this.#transfers.delete(to);
    transfer.isEnded = true;
    if (!transfer.isBusy) transfer.reader?.close();
  }

  stop(): void {
    for (const to of this.#transfers.keys()) this.end(to);
  }

  #transferFor(to: ServerId, { base }: InstallSnapshotRequest): OutgoingTransfer {
    const existingTransfer = this.#transfers.get(to);
    if (existingTransfer?.base.index === base.index) return existingTransfer;
    this.end(to);
    const transfer: OutgoingTransfer = {
      base,
      reader: undefined,
      verifier: createVerifier(base),
      verifiedBytes: 0,
      message: undefined,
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
    // A transfer that resumes in the middle first verifies the bytes before the requested chunk.
    const unverifiedByteCount = Math.min(message.offset, reader.length) - transfer.verifiedBytes;
    const hasUnverifiedPrefix = unverifiedByteCount > 0;
    const offset = hasUnverifiedPrefix ? transfer.verifiedBytes : message.offset;
    const length = hasUnverifiedPrefix
      ? Math.min(unverifiedByteCount, tickLimits.restoredBytesPerTurnMax)
      : this.#options.chunkBytesMax;
    if (!hasUnverifiedPrefix) transfer.message = undefined;
    reader.read(offset, length, (error, bytes) => {
      transfer.isBusy = false;
      if (transfer.isEnded) return reader.close();
      const failure = error ?? verifyChunk(transfer, reader, offset, bytes);
      if (failure !== undefined) return this.#fail(to, transfer, failure);
      const isLast = offset + bytes.length >= reader.length;
      // Send nothing if these bytes were read only for verification, or if a newer request arrived
      // meanwhile.
      if (transfer.message === undefined) this.#options.send(to, { ...message, bytes, isLast });
      this.#serveNextRequest(to, transfer);
    });
  }

  #fail(to: ServerId, transfer: OutgoingTransfer, error: Error): void {
    if (transfer.isEnded) return;
    this.end(to);
    this.#options.onFailed(error, to, transfer.base);
  }
}

/** Verifies the bytes read at `offset` unless already verified. Returns an error if damaged. */
function verifyChunk(
  transfer: OutgoingTransfer,
  { length }: SnapshotReader,
  offset: number,
  bytes: Uint8Array,
): Error | undefined {
  if (bytes.length === 0 && offset < length) {
    return new SnapshotDamaged(offset, 'it was truncated while it was read');
  }
  if (offset === 0) {
    transfer.verifier = createVerifier(transfer.base);
    transfer.verifiedBytes = 0;
  }
  if (Math.min(offset, length) !== transfer.verifiedBytes) return undefined;
  transfer.verifiedBytes += bytes.length;
  try {
    transfer.verifier.push(bytes);
    if (transfer.verifiedBytes >= length) transfer.verifier.finish();
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

export interface SnapshotReceiverOptions {
  readonly store: LogStore;
  /** Called when all bytes of the snapshot before `offset` have been written. */
  readonly onChunkStored: (base: LogBase, offset: number) => void;
  /** Called when the whole snapshot is durable. */
  readonly onSnapshotStored: (snapshot: Snapshot) => void;
  /**
   * Called when the transfer fails and the partial snapshot is discarded. The error is a
   * `SnapshotDamaged` for corrupt data, and a disk error otherwise.
   */
  readonly onFailed: (base: LogBase, error: Error) => void;
}

class IncomingTransfer {
  readonly base: LogBase;
  writer: SnapshotWriter | undefined;
  isAbandoned = false;
  snapshot: Snapshot | undefined;
  readonly decoder: SnapshotDecoder;

  constructor(base: LogBase) {
    this.base = base;
    this.decoder = createVerifier(base, (snapshot) => {
      this.snapshot = snapshot;
    });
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
      else this.#options.onChunkStored(base, end);
    });
  }

  #commit(transfer: IncomingTransfer): void {
    transfer.writer!.commit((error) => {
      if (transfer.isAbandoned) return;
      if (error !== undefined) return this.#fail(transfer, error);
      this.#transfer = undefined;
      this.#options.onSnapshotStored(transfer.snapshot!);
    });
  }

  #fail(transfer: IncomingTransfer, error: Error): void {
    if (transfer.isAbandoned) return;
    this.stop();
    this.#options.onFailed(transfer.base, error);
  }
}
