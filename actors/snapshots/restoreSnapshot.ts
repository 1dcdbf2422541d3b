/** Restores the state machine from a stored or received snapshot, chunk by chunk (§7). */
import type { LogBase } from '../../machines/state/log.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import type { SnapshotHead } from '../applying/snapshotContent.js';
import type { IncrementalRestore } from '../applying/stateMachine.js';
import { tickLimits } from '../basics/tickLimits.js';
import { isOutOfSpace } from '../store/disk.js';
import type { LogStore, SnapshotReader } from '../store/logStore.js';
import { SnapshotDecoder } from './snapshotDecoder.js';

export interface RestoreOptions {
  readonly store: Pick<LogStore, 'openSnapshot'>;
  readonly stateMachine: Pick<BytesStateMachine, 'beginRestore' | 'restore'>;
  readonly base: LogBase;
  /** Bytes to read per event-loop tick. */
  readonly chunkBytes?: number | undefined;
  /** Yields to the event loop between chunks. */
  readonly defer: (run: () => void) => void;
  readonly isCancelled: () => boolean;
}

export type RestoreCallback = (
  error: Error | undefined,
  restored: RestoredSnapshot | undefined,
  /** Whether the snapshot could not be opened for a lack of resources, so a retry may succeed. */
  isRetryable?: boolean,
) => void;

export interface RestoredSnapshot {
  readonly head: SnapshotHead;
  readonly bytes: number;
}

/**
 * Replaces the state machine's state with the snapshot's. The old state is kept until the whole
 * snapshot has been read and verified. If cancelled, leaves the state unchanged and reports an
 * error.
 */
export function restoreSnapshot(options: RestoreOptions, done: RestoreCallback): void {
  options.store.openSnapshot(options.base, (error, reader) => {
    if (error !== undefined) return done(error, undefined, isOutOfSpace(error));
    readAll(options, reader, done);
  });
}

function readAll(options: RestoreOptions, reader: SnapshotReader, done: RestoreCallback): void {
  const restorer = beginRestore(options.stateMachine);
  let head: SnapshotHead | undefined;
  const decoder = new SnapshotDecoder({
    head: (decodedHead) => {
      head = decodedHead;
    },
    state: (chunk) => restorer.push(chunk),
  });
  const finish = (error: Error | undefined): void => {
    const bytes = reader.length;
    reader.close();
    done(error, error === undefined ? { head: head!, bytes } : undefined);
  };
  const { chunkBytes = tickLimits.restoredBytesPerTurnMax } = options;
  const readFrom = (offset: number): void => {
    reader.read(offset, chunkBytes, (error, bytes) => {
      if (error !== undefined) return finish(error);
      if (options.isCancelled()) return finish(new Error('restoring was cancelled'));
      try {
        decoder.push(bytes);
        if (offset + bytes.length < reader.length) {
          return options.defer(() => readFrom(offset + bytes.length));
        }
        decoder.finish();
        restorer.finish();
      } catch (restoreError) {
        return finish(restoreError as Error);
      }
      finish(undefined);
    });
  };
  readFrom(0);
}

/** Restores incrementally if the state machine supports it; otherwise buffers all chunks. */
function beginRestore(stateMachine: RestoreOptions['stateMachine']): IncrementalRestore {
  const incrementalRestore = stateMachine.beginRestore?.();
  if (incrementalRestore !== undefined) return incrementalRestore;
  const chunks: Uint8Array[] = [];
  return {
    push: (chunk) => chunks.push(chunk.slice()),
    finish: () => stateMachine.restore(chunks),
  };
}
