/**
 * Brings `dist` up to date in a checkout. Does nothing if no source has changed, builds
 * incrementally if one has, and rebuilds everything if `dist` itself was modified, which the
 * compiler would not notice.
 *
 * It is plain JavaScript because it runs before anything is built. It is not part of the package.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const dist = path.join(root, 'dist');
/** Written after each successful build. Holds the time at which that build started. */
const stamp = path.join(dist, '.built');
/** Held during a build, so that concurrent commands wait for it. */
const lock = path.join(root, 'node_modules', '.raftchart-build');
const lockWaitMs = 600_000;
const notSources = new Set(['node_modules', 'dist', 'data', 'docs', 'examples', 'fixtures']);

/** Builds if needed. Returns false, with the errors on stderr, if `dist` is not up to date. */
export function buildCheckout() {
  if (isFresh()) return true;
  if (!hasCompiler()) {
    return complain('the compiler is not installed: run npm ci, then try again');
  }
  if (!takeLock()) {
    return complain(`another build is running; if there is none, remove ${lock}`);
  }
  try {
    return isFresh() || build();
  } finally {
    rmSync(lock, { force: true });
  }
}

function hasCompiler() {
  return existsSync(path.join(root, 'node_modules/typescript'));
}

function build() {
  console.error('raftchart: building …');
  const startedMs = Date.now();
  // Drop the incremental state, because the compiler trusts it over the files in `dist`.
  if (isTouched()) rmSync(path.join(dist, '.tsbuildinfo'), { force: true });
  rmSync(stamp, { force: true });
  const compiler = 'node_modules/typescript/bin/tsc';
  if (!hasRun(compiler, '-p', 'tsconfig.build.json', '--noEmitOnError')) {
    return complain('the sources do not compile: nothing was built');
  }
  if (!hasRun('dist/tools/pageParts.js')) {
    return complain('bundling the run page failed: nothing was built');
  }
  writeFileSync(stamp, String(startedMs));
  return true;
}

/**
 * Runs a script of this checkout, and returns whether it succeeded. Prints its output on failure.
 */
function hasRun(program, ...words) {
  const options = { cwd: root, encoding: 'utf8' };
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], options);
  if (status !== 0) process.stderr.write(`${stdout}${stderr}`);
  return status === 0;
}

function isFresh() {
  return !isTouched() && newestMs(root, isSource) < Number(readFileSync(stamp, 'utf8'));
}

/** Whether `dist` has changed since the last build, or was never built. */
function isTouched() {
  return !existsSync(stamp) || newestMs(dist, () => true) > statSync(stamp).mtimeMs;
}

function isSource(name) {
  return /\.(ts|js|css|json)$/u.test(name) && !/\.(test|contract|fixture)\.ts$/u.test(name);
}

/**
 * Returns the latest ctime of the matching files under a folder. Unlike mtime, ctime also advances
 * when an old file is copied over a newer one. A folder with matching files counts too, which
 * detects removed files.
 */
function newestMs(folder, isWanted) {
  let newest = 0;
  let hasWanted = false;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const inner = path.join(folder, entry.name);
    if (entry.isDirectory()) {
      if (folder === root && (notSources.has(entry.name) || entry.name.startsWith('.'))) continue;
      newest = Math.max(newest, newestMs(inner, isWanted));
    } else if (isWanted(entry.name)) {
      hasWanted = true;
      newest = Math.max(newest, statSync(inner).ctimeMs);
    }
  }
  // Skip the ctime of the project root, which changes with every log and lock file in it.
  return hasWanted && folder !== root ? Math.max(newest, statSync(folder).ctimeMs) : newest;
}

function takeLock() {
  const untilMs = Date.now() + lockWaitMs;
  while (Date.now() < untilMs) {
    try {
      writeFileSync(lock, String(process.pid), { flag: 'wx' });
      return true;
    } catch (error) {
      if (error.code !== 'EEXIST') throw error;
    }
    if (!isHeld()) rmSync(lock, { force: true });
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  }
  return false;
}

/** Whether the process that took the lock is alive. A killed process leaves a stale lock. */
function isHeld() {
  try {
    process.kill(Number(readFileSync(lock, 'utf8')), 0);
    return true;
  } catch {
    return false;
  }
}

function complain(line) {
  console.error(`raftchart: ${line}`);
  return false;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  // An install without development dependencies has no compiler, and must not fail for that.
  const isLeftOut = process.argv.includes('--after-install') && !hasCompiler();
  process.exitCode = isLeftOut || buildCheckout() ? 0 : 1;
}
