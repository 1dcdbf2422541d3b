/** Recursive folder creation with owner-only permissions. */
import * as fs from 'node:fs';
import path from 'node:path';

const ownerOnly = { mode: 0o700 } as const;

/**
 * Creates `folder` and its missing ancestors. Calls back with the topmost folder that it created,
 * or with undefined if all existed. Node's recursive `mkdir` is avoided because it loops forever if
 * a file system returns ENOENT although the parent exists, as `/proc` does.
 */
export function makeFolder(
  folder: string,
  done: (error: NodeJS.ErrnoException | null, firstCreated?: string) => void,
): void {
  fs.mkdir(folder, ownerOnly, (error) => {
    if (error === null) return done(null, folder);
    if (error.code === 'EEXIST') return assertFolder(folder, error, done);
    const parent = path.dirname(folder);
    if (error.code !== 'ENOENT' || parent === folder) return done(error);
    makeFolder(parent, (parentError, firstCreated) => {
      if (parentError !== null) return done(parentError);
      fs.mkdir(folder, ownerOnly, (retryError) =>
        retryError === null || retryError.code === 'EEXIST'
          ? done(null, firstCreated ?? folder)
          : done(retryError),
      );
    });
  });
}

/** Fails with `error` if the existing entry is not a folder. */
function assertFolder(
  folder: string,
  error: NodeJS.ErrnoException,
  done: (error: NodeJS.ErrnoException | null) => void,
): void {
  fs.stat(folder, (statError, stats) => done(statError ?? (stats.isDirectory() ? null : error)));
}
