/**
 * Takes a snapshot (§7). It writes a point-in-time view of the state in small parts, while the
 * server continues to apply entries. A part is one frame, or several if the log is growing fast:
 * the log stays in memory until the snapshot ends, and a restart replays it.
 */
import type { Snapshot } from '../../machines/state/context.js';
import type { SnapshotContent } from '../applying/snapshotContent.js';
import type { LogStore, SnapshotWriter } from '../store/logStore.js';
import type { Clock } from '../time/clock.js';
import { concatChunks } from '../wire/bytes.js';
import { encodeSnapshot, snapshotFormat } from './snapshotFormat.js';

export interface LocalSnapshotsOptions {
  readonly store: LogStore;
  readonly clock: Clock;
  /** Returns how many bytes the snapshot in progress should have, to stay ahead of the log. */
  readonly dueBytes: () => number;
  /** Called once the snapshot is durable. `bytes` is its size. */
  readonly onTaken: (snapshot: Snapshot, bytes: number) => void;
  /** Called if the snapshot could not be written. The previous snapshot remains valid. */
  readonly onFailed: (error: Error) => void;
}

/** A part takes no further frame once it has this many bytes, or has taken this many ms. */
const partBytesMax = 2 * 1024 * 1024;
const partMsMax = 10;
/** A snapshot hangs if one call of the store takes this many ms. */
const hangMs = 30_000;

export class LocalSnapshots {
  readonly #options: LocalSnapshotsOptions;
  #writer: SnapshotWriter | undefined;
  #isInProgress = false;
  #hasFailed = false;
  #lastProgressMs = 0;
  #isStopped = false;

  constructor(options: LocalSnapshotsOptions) {
    this.#options = options;
  }

  get isInProgress(): boolean {
    return this.#isInProgress;
  }

  /** Whether the latest attempt that ended has failed, or the current one hangs. */
  get isFailing(): boolean {
    if (this.#hasFailed) return true;
    return this.#isInProgress && this.#options.clock.monotonicMs() - this.#lastProgressMs >= hangMs;
  }

  /** Starts writing `content`, a frozen view of the state. `isInProgress` must be false. */
  take(content: SnapshotContent): void {
    this.#isInProgress = true;
    this.#lastProgressMs = this.#options.clock.monotonicMs();
    this.#options.store.createSnapshot(content.base, (error, writer) => {
      if (error !== undefined) return this.#fail(error);
      if (this.#isStopped) return writer.abandon();
      this.#writer = writer;
      this.#writeFrames(writer, content);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#writer?.abandon();
  }

  #writeFrames(writer: SnapshotWriter, content: SnapshotContent): void {
    const { base, configuration } = content;
    const frames: Iterator<Uint8Array> = encodeSnapshot(content);
    const { clock, onTaken } = this.#options;
    const fail = (error: Error) => {
      // Close the iterator so that the state machine can release its point-in-time view of the
      // state.
      frames.return?.();
      this.#fail(error);
    };
    const writeNext = (bytesWritten: number): void => {
      if (this.#isStopped) return;
      let part: Uint8Array | undefined;
      try {
        part = this.#nextPart(frames, bytesWritten);
      } catch (error) {
        writer.abandon();
        return fail(error as Error);
      }
      if (part === undefined) {
        return writer.commit((failure) => {
          if (failure !== undefined) return fail(failure);
          this.#hasFailed = false;
          this.#finishAttempt(() => onTaken({ base, configuration }, bytesWritten));
        });
      }
      const totalBytes = bytesWritten + part.length;
      writer.write(part, (failure) => {
        if (failure === undefined) clock.defer(() => writeNext(totalBytes));
        else fail(failure);
      });
    };
    writeNext(0);
  }

  #nextPart(frames: Iterator<Uint8Array>, bytesWritten: number): Uint8Array | undefined {
    const { clock, dueBytes } = this.#options;
    const lagBytes = dueBytes() - bytesWritten;
    const bytesMin = lagBytes > snapshotFormat.bodyBytesMax ? Math.min(partBytesMax, lagBytes) : 0;
    this.#lastProgressMs = clock.monotonicMs();
    const endMs = this.#lastProgressMs + partMsMax;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for (let frame = frames.next(); frame.done !== true; frame = frames.next()) {
      chunks.push(frame.value);
      bytes += frame.value.length;
      if (bytes >= bytesMin || clock.monotonicMs() >= endMs) break;
    }
    return chunks.length > 1 ? concatChunks(chunks, bytes) : chunks[0];
  }

  #fail(error: Error): void {
    this.#hasFailed = true;
    this.#finishAttempt(() => this.#options.onFailed(error));
  }

  #finishAttempt(notify: () => void): void {
    this.#writer = undefined;
    this.#isInProgress = false;
    if (!this.#isStopped) notify();
  }
}
