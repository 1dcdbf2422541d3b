/**
 * Watches the log files of a server. Reports the torn tails that a restart truncates, and runs
 * recovery on a copy of the disk whenever a segment is created, first written to, or deleted.
 * Random crashes rarely hit these moments.
 */
import type { Recovered } from '../../actors/store/logStore.js';
import { walStore } from '../../actors/store/wal/walStore.js';
import type { ServerId } from '../../machines/entry.js';
import type { HostEnvironment } from '../world.js';
import { SectorDisk } from './disk.js';
import type { DataFolder } from './folder.js';
import { watchSegmentChanges } from './segmentChanges.js';
import { watchTornTails } from './tornTails.js';

interface LogOwner {
  readonly number: number;
  readonly id: ServerId;
  readonly disk: SectorDisk;
  readonly folder: DataFolder;
  /** Undefined before the first start and while the server is down. */
  readonly actor: object | undefined;
}

/** Reports torn tails and segment changes to the invariants and the fault scheduler. */
export function watchLog(
  owner: LogOwner,
  { observer, onTrigger }: Pick<HostEnvironment<never, never>, 'observer' | 'onTrigger'>,
): void {
  const { disk, number } = owner;
  watchTornTails(disk, (bytes) => observer.tornTailCut(owner, bytes));
  watchSegmentChanges(disk, (trigger) => {
    if (owner.actor === undefined) return;
    if (trigger !== undefined) onTrigger(number, trigger);
    if (!owner.folder.hasLostState) observer.folderCopied(owner, () => recoverCopy(disk));
  });
}

/**
 * Returns the state that a server would recover after a power loss, using a copy of the durable
 * data.
 * @throws Error if recovery fails
 */
export function recoverCopy(disk: SectorDisk): Recovered {
  const copy = new SectorDisk((_kind, _file, run) => run(), `a copy of ${disk.place}`);
  copy.putBack(disk.image('durable'));
  let result: Recovered | undefined;
  walStore({ disk: copy }).open((error, recovered) => {
    if (error !== undefined) throw error;
    result = recovered;
  });
  return result!;
}
