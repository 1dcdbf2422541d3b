/**
 * Notices that a data folder was deleted, moved or replaced. Writes to an open file still succeed
 * then, but no restart would find them.
 *
 * The watch polls, because file system events miss a mount and the move of a parent folder.
 */
import { stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { replaceServerRemedy } from './recoveryAdvice.js';

const intervalMs = 500;

export class FolderWatch {
  readonly #folder: string;
  /** The inode of each file that is open for writing. An open file's inode cannot be reused. */
  readonly inodes = new Map<string, bigint>();

  constructor(folder: string) {
    this.#folder = resolve(folder);
  }

  /** Calls `onLost` at most once. Returns a function that ends the watch. */
  start(onLost: (error: Error) => void): () => void {
    let isActive = true;
    // One check runs at a time, so that a hung disk cannot occupy all I/O threads.
    const onChecked = (lostName: string | undefined): void => {
      if (!isActive) return;
      if (lostName === undefined) timer.refresh();
      else onLost(this.#errorFor(lostName));
    };
    const timer = setTimeout(() => void this.#findLostFile().then(onChecked), intervalMs).unref();
    return () => {
      isActive = false;
      clearTimeout(timer);
    };
  }

  async #findLostFile(): Promise<string | undefined> {
    for (const [name, inode] of this.inodes) {
      const isLost = await stat(join(this.#folder, name), { bigint: true }).then(
        ({ ino }) => ino !== inode,
        ({ code }: NodeJS.ErrnoException) => code === 'ENOENT' || code === 'ENOTDIR',
      );
      // The store itself may have removed the file meanwhile.
      if (isLost && this.inodes.get(name) === inode) return name;
    }
    return undefined;
  }

  #errorFor(name: string): Error {
    const message =
      `${join(this.#folder, name)} was deleted, moved or replaced while the server ran, so no ` +
      `write can be made durable; move the original folder back, or ${replaceServerRemedy}`;
    return Object.assign(new Error(message), { code: 'RAFT_STORE_DAMAGED' });
  }
}
