/**
 * `serve --wait-for-init`: a process with an empty folder waits for an operator's `raftchart init`.
 * The command line can then stay the same forever, and a lost disk never starts a second cluster.
 */

import { promisify } from 'node:util';
import { StoreLocked } from '../../../actors/store/disk.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { throwAsCliError } from '../../cliError.js';
import { poll } from '../../polling.js';
import { readFolderContent } from '../config/dataFolder.js';

/** How long to wait for `init` to unlock the folder, once the identity file exists, in ms. */
const unlockTimeoutMs = 10_000;

/** Resolves with the server id stored in `folder`. Calls `onWaiting` if there is none yet. */
export async function waitForInit(folder: string, onWaiting: () => void): Promise<ServerId> {
  const readId = async () => {
    const content = await readFolderContent(folder);
    return content.type === 'bootstrapped' ? content.id : undefined;
  };
  const existingId = await readId();
  if (existingId !== undefined) return existingId;
  onWaiting();
  const id = await poll(Number.POSITIVE_INFINITY, 'progress', readId);
  await poll(unlockTimeoutMs, 'progress', async () => !(await isLocked(folder)) || undefined);
  return id!;
}

/** Resolves once `folder` does not hold the server `id` any more. */
export async function waitForDeletion(folder: string, id: ServerId): Promise<void> {
  await poll(Number.POSITIVE_INFINITY, 'progress', async () => {
    // Reading fails if the identity file is deleted at the same moment.
    const content = await readFolderContent(folder).catch(() => undefined);
    return content?.type === 'empty' || (content !== undefined && content.id !== id) || undefined;
  });
}

async function isLocked(folder: string): Promise<boolean> {
  const disk = nodeDisk(folder);
  try {
    const release = await promisify(disk.prepare.bind(disk))();
    await new Promise<void>((resolve) => release(resolve));
    return false;
  } catch (error) {
    return error instanceof StoreLocked || throwAsCliError(error);
  }
}
