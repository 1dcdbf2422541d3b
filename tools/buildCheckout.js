/**
 * Brings the build of a checkout up to date. `.build` has one compiled module for each source, for
 * tests, tools and benchmarks. `dist` has the package: bundles of those modules, and declarations.
 *
 * Nothing happens if no source has changed, and the compiler works incrementally if one has. If an
 * output was modified, everything is rebuilt, because the compiler would not notice that.
 * The build does not check types, which would take most of its time: `npm run check` does that.
 *
 * It is plain JavaScript because it runs before anything is built. It is not part of the package.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const modules = path.join(root, '.build');
const dist = path.join(root, 'dist');
/** A file that is written after each successful build. It records when that build started. */
const stampFile = path.join(modules, '.built');
/** A lock that is held during a build, so that concurrent commands wait for the build. */
const lockFile = path.join(root, 'node_modules', '.raftchart-build');
/** How long a wait for the lock stays silent, in ms. */
const silentWaitMs = 5_000;
/** The folders that hold no source of the build. Nor does any hidden folder or `node_modules`. */
const ignoredFolders = new Set(
  [
    'dist',
    'data',
    'docs',
    'examples',
    'fixtures',
    'properties/evidence/spec',
    'reports',
    'tools/libraries',
    'tools/site',
  ].map((name) => path.join(root, name)),
);

/**
 * Builds if needed. If the build fails, prints the errors to stderr and returns false. It also
 * fails if another build holds the lock for `lockWaitMs`.
 */
export function buildCheckout(lockWaitMs = 600_000) {
  if (isUpToDate()) return true;
  if (!hasCompiler()) {
    return reportFailure('the compiler is not installed: run npm ci, then try again');
  }
  if (!takeLock(Math.min(lockWaitMs, silentWaitMs)) && !announceAndTakeLock(lockWaitMs)) {
    return reportFailure(`another build is running; if there is none, remove ${lockFile}`);
  }
  try {
    return isUpToDate() || build();
  } finally {
    rmSync(lockFile, { force: true });
  }
}

function hasCompiler() {
  return existsSync(path.join(root, 'node_modules/typescript'));
}

function build() {
  console.error('raftchart: building …');
  const startedMs = Date.now();
  // Drop the incremental state, because the compiler trusts it over the compiled files.
  if (isOutputModified()) rmSync(path.join(modules, '.tsbuildinfo'), { force: true });
  rmSync(stampFile, { force: true });
  const compiler = 'node_modules/typescript/bin/tsc';
  if (!runScript(compiler, '-p', 'tsconfig.build.json', '--noEmitOnError')) {
    return reportFailure('the sources do not compile: nothing was built');
  }
  removeStaleModules();
  rmSync(dist, { recursive: true, force: true });
  // A pass of their own keeps the comments in the declarations, but out of the JavaScript.
  // With several threads, the order of inferred properties can differ from one build to the next.
  if (!runScript(compiler, '-p', 'tsconfig.declarations.json', '--singleThreaded')) {
    return reportFailure('the declarations do not compile: nothing was built');
  }
  dropDefaultTypeArguments();
  if (!runScript('.build/tools/writeBundles.js')) {
    return reportFailure('bundling failed: nothing was built');
  }
  writeFileSync(stampFile, String(startedMs));
  return true;
}

/**
 * Removes the modules that have no source, which the compiler leaves behind. Bundling writes the
 * generated modules again.
 */
function removeStaleModules() {
  for (const name of readdirSync(modules, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.js')) continue;
    const stem = path.join(root, name.slice(0, -'.js'.length));
    const hasSource = ['.ts', '.tsx', '.js'].some((extension) => existsSync(stem + extension));
    if (hasSource) continue;
    for (const file of [name, `${name}.map`]) rmSync(path.join(modules, file), { force: true });
  }
}

/**
 * Makes the declarations compile with the lowest declared XState, whose `StateMachine` has 14 type
 * parameters. For an inferred machine the compiler writes a 15th argument, which is the default.
 */
function dropDefaultTypeArguments() {
  for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.d.ts')) continue;
    const text = readFileSync(path.join(dist, name), 'utf8');
    const portable = text.replaceAll('}, import("xstate").MetaObject>', '}>');
    if (portable !== text) writeFileSync(path.join(dist, name), portable);
  }
}

/** Runs a script of this checkout, and returns true on success. Prints its output on failure. */
function runScript(program, ...args) {
  const options = { cwd: root, encoding: 'utf8', timeout: 600_000 };
  const result = spawnSync(process.execPath, [program, ...args], options);
  if (result.status === 0) return true;
  process.stderr.write(`${result.stdout}${result.stderr}`);
  if (result.error !== undefined) reportFailure(`${program}: ${result.error.message}`);
  return false;
}

function isUpToDate() {
  return (
    !isOutputModified() && latestChangeMs(root, isSource) < Number(readFileSync(stampFile, 'utf8'))
  );
}

/** Whether an output has changed since the last build, or was never built. */
function isOutputModified() {
  if (!existsSync(stampFile) || !existsSync(dist)) return true;
  const { mtimeMs } = statSync(stampFile);
  return [modules, dist].some((folder) => latestChangeMs(folder, () => true) > mtimeMs);
}

function isSource(name) {
  return /\.(tsx?|js|css|json)$/u.test(name) && !/\.(test|contract)\.ts$/u.test(name);
}

/**
 * Returns the latest ctime of the matching files under a folder. Unlike mtime, ctime also advances
 * when an old file is copied over a newer one. The ctime of each folder with matching files is
 * included, so that removing a file counts as a change.
 */
function latestChangeMs(folder, matches) {
  let newest = 0;
  let hasMatch = false;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const entryPath = path.join(folder, entry.name);
    if (entry.isDirectory()) {
      if (ignoredFolders.has(entryPath) || /^(?:\.|node_modules$)/u.test(entry.name)) continue;
      newest = Math.max(newest, latestChangeMs(entryPath, matches));
    } else if (matches(entry.name)) {
      hasMatch = true;
      newest = Math.max(newest, statSync(entryPath).ctimeMs);
    }
  }
  // Skip the ctime of the project root, which changes with every log and lock file in it.
  return hasMatch && folder !== root ? Math.max(newest, statSync(folder).ctimeMs) : newest;
}

function announceAndTakeLock(waitMs) {
  console.error(`raftchart: waiting for the build of process ${lockOwner()} …`);
  return takeLock(waitMs - silentWaitMs);
}

function takeLock(waitMs) {
  const untilMs = Date.now() + waitMs;
  while (Date.now() < untilMs) {
    try {
      writeFileSync(lockFile, String(process.pid), { flag: 'wx' });
      return true;
    } catch (error) {
      if (error.code !== 'EEXIST') throw error;
    }
    if (!isLockHeld()) rmSync(lockFile, { force: true });
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  }
  return false;
}

/** Returns the id of the process that took the lock, or 0 if the lock names none. */
function lockOwner() {
  try {
    return Number(readFileSync(lockFile, 'utf8'));
  } catch {
    return 0;
  }
}

/** Whether the process that took the lock is alive. A killed process leaves a stale lock. */
function isLockHeld() {
  try {
    const owner = lockOwner();
    // The lock is empty until its owner has written its id, and for ever if the owner died first.
    if (owner === 0) return Date.now() - statSync(lockFile).mtimeMs < silentWaitMs;
    process.kill(owner, 0);
    return true;
  } catch {
    return false;
  }
}

function reportFailure(message) {
  console.error(`raftchart: ${message}`);
  return false;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  // npm runs this as `postprepare`, in a checkout and for an install from Git. With a script named
  // `prepare`, it would warn everybody who installs the packed package.
  // An install without development dependencies has no compiler. Skip the build instead of failing.
  const shouldSkip = process.argv.includes('--after-install') && !hasCompiler();
  process.exitCode = shouldSkip || buildCheckout() ? 0 : 1;
}
