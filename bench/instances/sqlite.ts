/**
 * Finds SQLite for the `instances` benchmark, without a native dependency in package.json. Node
 * 22.13 and newer have it built in. For older versions it comes from the package better-sqlite3.
 */
import { execFileSync } from 'node:child_process';
import { createRequire, isBuiltin } from 'node:module';
import { join } from 'node:path';
import type { Print } from '../table.js';

export interface Database {
  exec(sql: string): void;
  prepare(sql: string): { run(...values: string[]): unknown };
}

/** The package to install. It is pinned to version 12, because version 13 needs Node 22. */
const sqlitePackage = 'better-sqlite3@12';

function createRequireFor(folder: string): NodeJS.Require {
  return createRequire(join(folder, 'package.json'));
}

/** Installs better-sqlite3 into `folder`, unless Node has SQLite or NODE_PATH has the package. */
export function installSqlite(folder: string, print: Print): void {
  if (isBuiltin('node:sqlite')) return;
  try {
    createRequireFor(folder).resolve('better-sqlite3');
  } catch {
    print(`Node ${process.versions.node} lacks node:sqlite; installing ${sqlitePackage}`);
    const options = ['--prefix', folder, '--no-audit', '--no-fund'];
    execFileSync('npm', ['install', ...options, sqlitePackage], { stdio: 'pipe' });
  }
}

export function openDatabase(folder: string): Database {
  const load = createRequireFor(folder);
  const Sqlite: new (path: string) => Database = isBuiltin('node:sqlite')
    ? load('node:sqlite').DatabaseSync
    : load('better-sqlite3');
  return new Sqlite(join(folder, 'snapshots.db'));
}
