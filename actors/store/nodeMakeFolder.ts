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
  done: (error: NodeJS.ErrnoException | null, firstMade?: string) => void,
): void {
  fs.mkdir(folder, ownerOnly, (error) => {
    if (error === null) return done(null, folder);
    if (error.code === 'EEXIST') return assertFolder(folder, error, done);
    const above = path.dirname(folder);
    if (error.code !== 'ENOENT' || above === folder) return done(error);
    makeFolder(above, (failure, firstMade) => {
      if (failure !== null) return done(failure);
      fs.mkdir(folder, ownerOnly, (again) =>
        again === null || again.code === 'EEXIST' ? done(null, firstMade ?? folder) : done(again),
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
  fs.stat(folder, (unknown, stats) => done(unknown ?? (stats.isDirectory() ? null : error)));
}
