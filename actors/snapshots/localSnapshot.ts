/**
 * Takes a snapshot (§7). It writes a point-in-time view of the state, one frame per event-loop
 * tick, while the server continues to apply entries.
 */
import type { Snapshot } from '../../machines/context.js';
import type { SnapshotContent } from '../applying/snapshotContent.js';
import type { LogStore, SnapshotWriter } from '../store/logStore.js';
import type { Clock } from '../time/clock.js';
import { encodeSnapshot } from './snapshotFormat.js';

export interface LocalSnapshotsOptions {
  readonly store: LogStore;
  readonly clock: Clock;
  /** Called once the snapshot is durable. `bytes` is its size. */
  readonly onTaken: (snapshot: Snapshot, bytes: number) => void;
  /** Called if the snapshot could not be written. The previous snapshot remains valid. */
  readonly onFailed: (error: Error) => void;
}

export class LocalSnapshots {
  readonly #options: LocalSnapshotsOptions;
  #writer: SnapshotWriter | undefined;
  #isInProgress = false;
  #isStopped = false;

  constructor(options: LocalSnapshotsOptions) {
    this.#options = options;
  }

  get isInProgress(): boolean {
    return this.#isInProgress;
  }

  /** Starts writing `content`, a frozen view of the state. `isInProgress` must be false. */
  take(content: SnapshotContent): void {
    this.#isInProgress = true;
    this.#options.store.createSnapshot(content.base, (error, writer) => {
      if (error !== undefined) return this.#finishAttempt(() => this.#options.onFailed(error));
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
      this.#finishAttempt(() => this.#options.onFailed(error));
    };
    const writeNext = (bytesWritten: number): void => {
      if (this.#isStopped) return;
      let frame: IteratorResult<Uint8Array>;
      try {
        frame = frames.next();
      } catch (error) {
        writer.abandon();
        return fail(error as Error);
      }
      if (frame.done === true) {
        return writer.commit((failure) => {
          if (failure === undefined)
            this.#finishAttempt(() => onTaken({ base, configuration }, bytesWritten));
          else fail(failure);
        });
      }
      const totalBytes = bytesWritten + frame.value.length;
      writer.write(frame.value, (failure) => {
        if (failure === undefined) clock.defer(() => writeNext(totalBytes));
        else fail(failure);
      });
    };
    writeNext(0);
  }

  #finishAttempt(notify: () => void): void {
    this.#writer = undefined;
    this.#isInProgress = false;
    if (!this.#isStopped) notify();
  }
}
