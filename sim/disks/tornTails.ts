/**
 * Detects when a starting server truncates a torn log tail. The server rewrites its last batch and
 * zeroes the bytes after it.
 */
import type { DiskFile } from '../../actors/store/disk.js';
import type { SectorDisk } from './disk.js';

/**
 * Patches `disk` to call `onTruncated` with the number of bytes that recovery changes in a file.
 */
export function tellTornTails(disk: SectorDisk, cut: (bytes: number) => void): void {
  const open = disk.open.bind(disk);
  disk.open = (name, done) =>
    open(name, (error, file) => {
      const was = error === undefined ? disk.image().get(name)! : undefined;
      done(error, was === undefined ? file : telling(file, was, cut));
    });
}

/** Only the first write to a reopened file belongs to recovery. */
function telling(file: DiskFile, was: Uint8Array, cut: (bytes: number) => void): DiskFile {
  let isSettled = false;
  return {
    ...file,
    write: (offset, bytes, done) => {
      const differing = isSettled ? 0 : bytes.filter((byte, n) => byte !== was[offset + n]).length;
      isSettled = true;
      if (differing > 0) cut(differing);
      file.write(offset, bytes, done);
    },
  };
}
