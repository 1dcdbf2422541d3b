/**
 * Spawns processes and creates temporary folders for the benchmarks. When the benchmark exits,
 * fails or is interrupted, the processes are killed and the folders are removed. Only SIGKILL of
 * the benchmark itself leaves them behind.
 */
import { mkdirSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { compiledMainPath, ManagedProcess } from '../../cli/managedProcess.js';
import { nodeOptions } from '../../services/platform/host/nodeProcessFlags.js';

const runningProcesses = new Set<ManagedProcess>();
const temporaryFolders = new Set<string>();
let isCleanupRegistered = false;

/** Spawns a process that appends its output to `logPath` and is killed when the benchmark exits. */
export function spawnLogged(
  commandLine: readonly string[],
  logPath: string,
  env = process.env,
): ManagedProcess {
  registerCleanup();
  // Detach the process, so that Ctrl-C reaches only the benchmark, which then kills its processes.
  const child = new ManagedProcess(commandLine, { logPath, env, detached: true });
  runningProcesses.add(child);
  void child.ended.then(() => runningProcesses.delete(child));
  return child;
}

/** Spawns Node with the options and the environment that `raftchart start` gives its servers. */
export function spawnNode(args: readonly string[], logPath: string): ManagedProcess {
  const env = { ...process.env, NODE_ENV: 'production' };
  return spawnLogged([process.execPath, ...nodeOptions, ...args], logPath, env);
}

export function spawnRaftchart(
  args: readonly string[],
  logPath: string,
  nodeArgs: readonly string[] = [],
  mainPath = compiledMainPath,
): ManagedProcess {
  return spawnNode([...nodeArgs, mainPath, ...args], logPath);
}

/** Creates a folder under `./data` that is removed when the benchmark exits. */
export function makeBenchFolder(prefix = 'bench-'): string {
  registerCleanup();
  const parent = join(process.cwd(), 'data');
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, prefix));
  temporaryFolders.add(folder);
  return folder;
}

/** Exempts a folder from removal, so that it can be inspected after a failure. */
export function keepBenchFolder(folder: string): void {
  temporaryFolders.delete(folder);
}

function registerCleanup(): void {
  if (isCleanupRegistered) return;
  isCleanupRegistered = true;
  process.on('exit', cleanUp);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => process.exit(130));
  }
}

/** Kills the processes and removes the folders. It is synchronous because it runs on `exit`. */
function cleanUp(): void {
  for (const child of runningProcesses) child.signal('SIGKILL');
  for (const folder of temporaryFolders) {
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    removeIfEmpty(dirname(folder));
  }
}

/** Removes `folder` only if it is empty, since it may also hold the user's data. */
function removeIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // The folder is not empty or does not exist.
  }
}
