/** Reads the resource limits that Linux control groups (cgroups) impose on this process. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { minOf } from '../../../../machines/basics/arrays.js';

/** Reads a file of one cgroup by name. Returns an empty string if it does not exist. */
export type CgroupFileReader = (name: string) => string;

/**
 * Returns the lowest limit that `readLimit` finds in the process's cgroup and its ancestors, or
 * undefined if there is none. `root` is the root of the file system.
 */
export function lowestCgroupLimit(
  controller: 'cpu' | 'memory',
  readLimit: (file: CgroupFileReader) => number | undefined,
  root = '/',
): number | undefined {
  const limits = cgroupFolders(controller, root).flatMap(
    (folder) => readLimit((name) => readFileOrEmpty(path.join(root, folder, name))) ?? [],
  );
  return limits.length === 0 ? undefined : minOf(limits);
}

/**
 * Returns the folders that may hold limits: those of this process's cgroup and of its ancestors. In
 * a container, the cgroup's path may be the path on the host, while the cgroup's files are at the
 * root of the cgroup mount.
 */
function cgroupFolders(controller: string, root: string): string[] {
  return readFileOrEmpty(path.join(root, 'proc/self/cgroup'))
    .split('\n')
    .flatMap((line) => {
      const [hierarchyId, controllers = '', group = '/'] = line.split(/:(.*?):/u);
      const isV2 = hierarchyId === '0' && controllers === '';
      if (!isV2 && !controllers.split(',').includes(controller)) return [];
      const mounts = isV2 ? ['', 'unified'] : [controller, controllers];
      const parts = group.split('/').filter((part) => part !== '');
      return mounts.flatMap((mount) =>
        [...parts, ''].map((_, levelsUp) =>
          path.join('sys/fs/cgroup', mount, ...parts.slice(0, parts.length - levelsUp)),
        ),
      );
    });
}

function readFileOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
