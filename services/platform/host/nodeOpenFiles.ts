/** Reads the process's limit on open files, and derives the limit on Redis clients from it. */
import { readFileSync } from 'node:fs';

/** File descriptors reserved for the log, peers and native clients (at most half of all). */
const reservedFilesMax = 1_200;

/** Returns the process's limit on open files, or undefined if it is unknown or there is none. */
export function openFilesMax(): number | undefined {
  try {
    const [, max = ''] =
      /^Max open files +(\d+)/mu.exec(readFileSync('/proc/self/limits', 'utf8')) ?? [];
    return max === '' ? undefined : Number(max);
  } catch {
    return undefined;
  }
}

/**
 * Returns how many of the `wanted` Redis clients the available file descriptors allow. Without this
 * cap, a process that runs out of descriptors drops new connections without any error.
 */
export function capClients(filesMax: number | undefined, wanted: number): number {
  if (filesMax === undefined) return wanted;
  return Math.min(wanted, filesMax - Math.min(reservedFilesMax, Math.ceil(filesMax / 2)));
}
