/**
 * Takes a snapshot of the local state (§7): writes a frozen view, one frame per event-loop tick,
 * while entries continue to be applied.
 */
import type { Snapshot } from '../../machines/context.js';
import type { LogStore, SnapshotWriter } from '../store/logStore.js';
import type { Clock } from '../time/clock.js';
import { encodeSnapshot, type SnapshotContent } from './snapshotFormat.js';

export interface SnapshotTakingOptions {
  readonly store: LogStore;
  readonly clock: Clock;
  /** The snapshot is durable. `bytes` is its size. */
  readonly taken: (snapshot: Snapshot, bytes: number) => void;
  /** The snapshot could not be written. The previous one remains valid. */
  readonly failed: (error: Error) => void;
}

export class SnapshotTaking {
  readonly #options: SnapshotTakingOptions;
  #writer: SnapshotWriter | undefined;
  #isUnderWay = false;
  #isStopped = false;

  constructor(options: SnapshotTakingOptions) {
    this.#options = options;
  }

  get isUnderWay(): boolean {
    return this.#isUnderWay;
  }

  /** Starts writing the frozen `content`. Must not be called while `isInProgress`. */
  take(content: SnapshotContent): void {
    this.#isUnderWay = true;
    this.#options.store.createSnapshot(content.base, (error, writer) => {
      if (error !== undefined) return this.#end(() => this.#options.failed(error));
      if (this.#isStopped) return writer.abandon();
      this.#writer = writer;
      this.#write(writer, content, encodeSnapshot(content), 0);
    });
  }

  /** Stops permanently, and abandons the snapshot in progress. */
  stop(): void {
    this.#isStopped = true;
    this.#writer?.abandon();
  }

  #write(
    writer: SnapshotWriter,
    { base, configuration }: SnapshotContent,
    pieces: Iterator<Uint8Array>,
    written: number,
  ): void {
    const { clock, taken } = this.#options;
    const ended = (error: Error) => {
      // Close the iterator so that the state machine can release its frozen view.
      pieces.return?.();
      this.#end(() => this.#options.failed(error));
    };
    const next = (bytes: number): void => {
      if (this.#isStopped) return;
      let piece: IteratorResult<Uint8Array>;
      try {
        piece = pieces.next();
      } catch (error) {
        writer.abandon();
        return ended(error as Error);
      }
      if (piece.done === true) {
        return writer.commit((failure) => {
          if (failure === undefined) this.#end(() => taken({ base, configuration }, bytes));
          else ended(failure);
        });
      }
      const after = bytes + piece.value.length;
      writer.write(piece.value, (failure) => {
        if (failure === undefined) clock.defer(() => next(after));
        else ended(failure);
      });
    };
    next(written);
  }

  #end(tell: () => void): void {
    this.#writer = undefined;
    this.#isUnderWay = false;
    if (!this.#isStopped) tell();
  }
}
