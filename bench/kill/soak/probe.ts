/**
 * Measures what a process holds, on Linux. Preloaded as `node --import probe.js?folder=...`, it
 * writes its {@link ProcessUsage} to `<folder>/<pid>.json` on SIGUSR2.
 */
import { readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

export type ProcessUsage = Readonly<
  Record<'heapMB' | 'buffersMB' | 'residentMB' | 'openFiles' | 'sockets', number>
>;

/** Collects the garbage, and measures the rest. */
export function ownUsage(): ProcessUsage {
  setFlagsFromString('--expose-gc');
  // The second collection waits until the buffers of the first are freed.
  runInNewContext('gc(); gc()');
  const { heapUsed, external, rss } = process.memoryUsage();
  const descriptors = readdirSync('/proc/self/fd');
  const sockets = descriptors.filter((name) =>
    statSync(`/proc/self/fd/${name}`, { throwIfNoEntry: false })?.isSocket(),
  ).length;
  return {
    heapMB: megabytes(heapUsed),
    buffersMB: megabytes(external),
    residentMB: megabytes(rss),
    openFiles: descriptors.length - sockets,
    sockets,
  };
}

export const megabytes = (bytes: number): number => Math.round(bytes / 1e5) / 10;

const folder = new URL(import.meta.url).searchParams.get('folder');
if (folder !== null) {
  const path = join(folder, `${process.pid}.json`);
  process.on('SIGUSR2', () => {
    writeFileSync(`${path}.new`, JSON.stringify(ownUsage()));
    renameSync(`${path}.new`, path);
  });
}
