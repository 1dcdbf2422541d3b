/**
 * Fills a new file with zeros, since space that is only reserved would cost a change of the file's
 * metadata at its first sync.
 *
 * Each piece is synced at once, because a write to the log waits for what the disk was given before
 * it. All servers of a cluster fill a segment at the same entry, so no majority is spared that
 * wait: where there is time, pieces are small and have pauses between them.
 */
import * as fs from 'node:fs';
import type { HasTime } from './disk.js';
import { writeAll } from './nodeDiskFile.js';

const largeZeroChunk = new Uint8Array(1024 * 1024);
const smallZeroChunk = largeZeroChunk.subarray(0, 256 * 1024);
const throttlePauseMs = 10;

/**
 * Preallocates a new file by writing zeros. Merely reserving the space would add a metadata update
 * to the first sync of each block.
 *
 * Each chunk is synced at once, because log writes queue behind earlier disk writes. All servers
 * preallocate at the same log position, so a quorum cannot mask that delay. While `hasTime` allows
 * it, chunks are therefore small and separated by pauses.
 */
export function fillWithZeros(
  descriptor: number,
  size: number,
  hasTime: HasTime | undefined,
  done: fs.NoParamCallback,
): void {
  const write = (offset: number, chunk: Uint8Array): void =>
    writeAll(descriptor, offset, chunk.subarray(0, size - offset), (writeError) => {
      if (writeError !== null) return done(writeError);
      fs.fdatasync(descriptor, (syncError) => {
        if (syncError === null) fillFrom(offset + chunk.length);
        else done(syncError);
      });
    });
  const fillFrom = (offset: number): void => {
    if (offset >= size) done(null);
    else if (hasTime?.(offset) === true) setTimeout(write, throttlePauseMs, offset, smallZeroChunk);
    else write(offset, largeZeroChunk);
  };
  fillFrom(0);
}
