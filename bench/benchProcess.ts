/**
 * The processes and folders of the bench: whatever happens to the bench (its end, an error,
 * Ctrl-C), no process that it started and no folder that it made stays behind. Only `kill -9` of
 * the bench itself is beyond this.
 */
import { mkdirSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { compiledMainPath, ManagedProcess } from '../cli/managedProcess.js';
import { nodeOptions } from '../services/kv/nodeOptions.js';

const running = new Set<ManagedProcess>();
const folders = new Set<string>();
let watching = false;

/** Spawns a process that appends its output to `logPath` and is killed when the benchmark exits. */
export function spawnLogged(
  commandLine: readonly string[],
  logPath: string,
  env = process.env,
): ManagedProcess {
  watchForTheEnd();
  // Detached, so that Ctrl-C reaches only the benchmark, which then kills its processes.
  const child = new ManagedProcess(commandLine, { logPath, env, detached: true });
  running.add(child);
  void child.ended.then(() => running.delete(child));
  return child;
}

/** Spawns Node with the options and the environment that `raftchart start` gives its servers. */
export function spawnNode(args: readonly string[], logPath: string): ManagedProcess {
  const env = { ...process.env, NODE_ENV: 'production' };
  return spawnLogged([process.execPath, ...nodeOptions, ...args], logPath, env);
}

/** Spawns the `raftchart` command. */
export function spawnRaftchart(
  args: readonly string[],
  logPath: string,
  nodeArgs: readonly string[] = [],
): ManagedProcess {
  return spawnNode([...nodeArgs, compiledMainPath, ...args], logPath);
}

/** A new folder under `data/` of the working directory, removed when the bench ends. */
export function makeBenchFolder(prefix = 'bench-'): string {
  watchForTheEnd();
  const parent = join(process.cwd(), 'data');
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, prefix));
  folders.add(folder);
  return folder;
}

/** Has a folder stay when the bench ends: somebody is to look at it. */
export function keepBenchFolder(folder: string): void {
  folders.delete(folder);
}

function watchForTheEnd(): void {
  if (watching) return;
  watching = true;
  process.on('exit', removeAll);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => process.exit(130));
  }
}

/** Synchronous, as all that is done while a process exits. */
function removeAll(): void {
  for (const child of running) child.signal('SIGKILL');
  for (const folder of folders) {
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    removeIfEmpty(dirname(folder));
  }
}

/** The parent folder may be somebody's: it goes only when nothing is in it. */
function removeIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // Not empty, or gone already: both are as it should be.
  }
}
