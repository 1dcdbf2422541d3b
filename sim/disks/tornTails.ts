/**
 * Detects when a starting server truncates a torn log tail. The server rewrites its last batch and
 * zeroes the bytes after it.
 */
import type { DiskFile } from '../../actors/store/disk.js';
import type { SectorDisk } from './disk.js';

/**
 * Patches `disk` to call `onTruncated` with the number of bytes that recovery changes in a file.
 */
export function watchTornTails(disk: SectorDisk, onTruncated: (bytes: number) => void): void {
  const open = disk.open.bind(disk);
  disk.open = (name, done) =>
    open(name, (error, file) => {
      const original = error === undefined ? disk.image().get(name)! : undefined;
      done(error, original === undefined ? file : watchFirstWrite(file, original, onTruncated));
    });
}

/** Only the first write to a reopened file belongs to recovery. */
function watchFirstWrite(
  file: DiskFile,
  original: Uint8Array,
  onTruncated: (bytes: number) => void,
): DiskFile {
  let hasBeenWritten = false;
  return {
    ...file,
    write: (offset, bytes, done) => {
      const differing = hasBeenWritten
        ? 0
        : bytes.filter((byte, n) => byte !== original[offset + n]).length;
      hasBeenWritten = true;
      if (differing > 0) onTruncated(differing);
      file.write(offset, bytes, done);
    },
  };
}
