/** Computes the digest of each snapshot as it is written, to compare snapshots across servers. */
import type { LogStore, SnapshotWriter } from '../actors/store/logStore.js';
import { Digest } from './digest.js';

/**
 * Patches `store` to call `onCommitted` with the index and digest of each snapshot that it commits.
 */
export function withSnapshotDigests(
  store: LogStore,
  onCommitted: (index: number, digest: string) => void,
): LogStore {
  const create: LogStore['createSnapshot'] = store.createSnapshot.bind(store);
  store.createSnapshot = (base, done) =>
    create(base, (error, writer) => {
      if (error !== undefined) return done(error, writer);
      done(
        undefined,
        digestingWriter(writer, (digest) => onCommitted(base.index, digest)),
      );
    });
  return store;
}

function digestingWriter(
  writer: SnapshotWriter,
  onCommitted: (digest: string) => void,
): SnapshotWriter {
  const digest = new Digest();
  return {
    write(bytes, done) {
      digest.addBytes(bytes);
      writer.write(bytes, done);
    },
    commit: (done) =>
      writer.commit((error) => {
        if (error === undefined) onCommitted(digest.toString());
        done(error);
      }),
    abandon: () => writer.abandon(),
  };
}
