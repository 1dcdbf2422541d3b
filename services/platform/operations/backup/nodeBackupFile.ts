/** Writes backups to files. */
import { randomBytes } from 'node:crypto';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import process from 'node:process';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import { type BackupOptions, type BackupSource, backup } from './backup.js';
import { BackupError } from './backupFormat.js';

export interface BackupFileOptions extends BackupOptions {
  /** Called after each chunk, with the number of bytes so far. */
  readonly onProgress?: ((bytes: number) => void) | undefined;
}

const attemptsMax = 3;

const knownBackupFileOptions: KnownOptions<BackupFileOptions> = {
  onProgress: true,
  timeoutMs: true,
  signal: true,
  clock: true,
};

/**
 * Writes a backup of a running cluster to a file, and resolves with its size in bytes. The file
 * appears only when it is complete and durable. An interrupted backup is retried up to twice.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { backupToFile } from 'raftchart/node';
 * import { createMachine } from 'xstate';
 *
 * const machines = replicate({ cart: createMachine({}) });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * console.log((await backupToFile(cluster, 'carts.backup')) > 0); // true
 * await cluster.stop();
 * ```
 */
export async function backupToFile(
  source: BackupSource,
  path: string,
  options: BackupFileOptions = {},
): Promise<number> {
  assertKnownOptions('backupToFile', options, knownBackupFileOptions);
  const { onProgress, ...backupOptions } = options;
  for (let attempt = 1; ; attempt++) {
    try {
      return await writeAtomically(path, backup(source, backupOptions), onProgress);
    } catch (error) {
      const isInterrupted = error instanceof BackupError && error.code === 'BACKUP_INTERRUPTED';
      if (!isInterrupted || attempt === attemptsMax) throw error;
    }
  }
}

/**
 * Replaces a file with the chunks, and resolves with their size. Only the owner may read the file.
 * On failure, an existing file stays as it was.
 */
export async function writeAtomically(
  path: string,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  onProgress?: (bytes: number) => void,
): Promise<number> {
  const target = await realpath(path).catch(() => path);
  const existing = await stat(target).catch(() => undefined);
  if (existing?.isFile() === false) throw new Error(`${path} is not a regular file`);
  const temporaryPath = `${target}.${randomBytes(4).toString('hex')}.part`;
  const file = await open(temporaryPath, 'wx', 0o600);
  let bytes = 0;
  try {
    for await (const chunk of chunks) {
      await file.writeFile(chunk);
      bytes += chunk.length;
      onProgress?.(bytes);
    }
    await file.sync();
    await file.close();
    await rename(temporaryPath, target);
  } catch (error) {
    await file.close();
    await rm(temporaryPath, { force: true });
    throw error;
  }
  await syncFolder(dirname(target));
  return bytes;
}

/** Makes a folder's entries durable. Skipped on Windows, which neither allows nor needs it. */
export async function syncFolder(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
