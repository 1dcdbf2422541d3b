/**
 * `serve --wait-for-init`: a process with an empty folder waits for an operator's `raftchart init`.
 * The command line can then stay the same forever, and a lost disk never starts a second cluster.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { StoreLocked } from '../../../actors/store/disk.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import type { ServerId } from '../../../machines/entry.js';
import { throwAsCliError } from '../../cliError.js';
import { readFolderContent } from '../config/dataFolder.js';

const pollIntervalMs = 200;
/** How many times to check that `init` has unlocked the folder, once the identity file exists. */
const lockPollsMax = 50;

/** Resolves with the server id stored in `folder`. Calls `onWaiting` if there is none yet. */
export async function waitForInit(folder: string, onWaiting: () => void): Promise<ServerId> {
  let content = await readFolderContent(folder);
  if (content.type === 'founded') return content.id;
  onWaiting();
  while (content.type === 'empty') {
    await sleep(pollIntervalMs);
    content = await readFolderContent(folder);
  }
  for (let poll = 0; poll < lockPollsMax && (await isLocked(folder)); poll++)
    await sleep(pollIntervalMs);
  return content.id;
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
