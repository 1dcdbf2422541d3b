/**
 * `npm run libraries`: installs the third-party libraries that only slow tests, benchmarks and
 * checks use. They are a package of their own, so that the ordinary `npm ci` leaves them out.
 *
 * Each library gets a link in the checkout's `node_modules`, so a file in any folder can import it.
 * Their peers, such as ioredis, are not installed again: Node finds those of the checkout.
 */
import { execSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';

const folder = import.meta.dirname;
const linkOf = (name) => path.join(folder, '../../node_modules', name);
const targetOf = (name) => path.join(folder, 'node_modules', name);
const lock = path.join(folder, 'package-lock.json');
/** A copy of the lock file, which is written once an installation is complete. */
const installedLock = targetOf('.installed-lock.json');

/** Installs and links what is missing or outdated. It is also a global setup of vitest. */
export default function installLibraries() {
  const { devDependencies } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8'));
  const missing = Object.keys(devDependencies).filter((name) => !existsSync(linkOf(name)));
  // `npm install` in the checkout removes the links and parts of their targets, so new links alone
  // would not repair the installation.
  if (missing.length > 0 || isOutdated()) {
    console.error('raftchart: installing the libraries of tools/libraries …');
    execSync('npm ci --prefix . --include dev --ignore-scripts', { cwd: folder, stdio: 'inherit' });
    copyFileSync(lock, installedLock);
  }
  for (const name of missing) {
    mkdirSync(path.dirname(linkOf(name)), { recursive: true });
    // A link may have outlived its target.
    rmSync(linkOf(name), { force: true });
    symlinkSync(targetOf(name), linkOf(name), 'junction');
  }
}

/** Whether the lock file has changed since an earlier installation. */
function isOutdated() {
  return existsSync(installedLock) && !readFileSync(installedLock).equals(readFileSync(lock));
}

if (process.argv[1] === import.meta.filename) installLibraries();
