/**
 * Reads the resource limits that Linux control groups (cgroups) impose on this process, typically
 * in a container.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';

/** Reads a file of one cgroup by name. Returns an empty string if it does not exist. */
export type GroupFile = (name: string) => string;

/**
 * Returns the lowest limit that `readLimit` finds in the process's cgroup and its ancestors, or
 * undefined if there is none. `root` is the root of the file system.
 */
export function leastLimit(
  controller: 'cpu' | 'memory',
  limitIn: (file: GroupFile) => number | undefined,
  root = '/',
): number | undefined {
  const limits = folders(controller, root).flatMap(
    (folder) => limitIn((name) => told(path.join(root, folder, name))) ?? [],
  );
  return limits.length === 0 ? undefined : Math.min(...limits);
}

/**
 * The folders that may hold limits: the cgroup's own and its ancestors'. In a container, the cgroup
 * may have its host path as its name but be mounted at the top.
 */
function folders(controller: string, root: string): string[] {
  return told(path.join(root, 'proc/self/cgroup'))
    .split('\n')
    .flatMap((line) => {
      const [number, controllers = '', group = '/'] = line.split(/:(.*?):/u);
      const isSecond = number === '0' && controllers === '';
      if (!isSecond && !controllers.split(',').includes(controller)) return [];
      const mounts = isSecond ? ['', 'unified'] : [controller, controllers];
      const parts = group.split('/').filter((part) => part !== '');
      return mounts.flatMap((mount) =>
        [...parts, ''].map((_, at) =>
          path.join('sys/fs/cgroup', mount, ...parts.slice(0, parts.length - at)),
        ),
      );
    });
}

function told(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
