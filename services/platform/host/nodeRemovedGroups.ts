/** Marks the data folder of a group that was removed, so that its server is not started again. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const markerName = 'removed';

export function isGroupRemoved(folder: string): boolean {
  return existsSync(join(folder, markerName));
}

/** Writes a file that marks the group's folder as removed. Returns a message if that fails. */
export function markGroupRemoved(group: string, folder: string): string | undefined {
  try {
    writeFileSync(join(folder, markerName), `${removedGroupText(group, folder)}\n`, {
      flush: true,
    });
    return undefined;
  } catch (error) {
    return `cannot mark ${group} as removed (${(error as Error).message}): delete ${folder}`;
  }
}

export function removedGroupText(group: string, folder: string): string {
  return `${group} was removed from the cluster, so its server in ${folder} stays stopped`;
}
