/** Runs CLI commands as processes in temporary folders, for end-to-end tests. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { hangTimeoutMs } from '../../testSupport/eventually.js';
import { ManagedProcess } from '../managedProcess.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
/** The compiled CLI, which the end-to-end tests build before they start. */
export const mainPath = path.join(root, 'dist', 'cli', 'main.js');

/** Returns this process's environment without the variables that the test runner sets. */
export function userEnvironment(): NodeJS.ProcessEnv {
  const { NODE_ENV: _, FORCE_COLOR: __, ...env } = process.env;
  return env;
}

/** A command that runs in its own process group, as if started from a terminal. */
export class CommandRun extends ManagedProcess {
  constructor(
    folder: string,
    args: readonly string[],
    program: readonly string[] = [process.execPath, mainPath],
    extraEnv: NodeJS.ProcessEnv = {},
  ) {
    const env = { ...userEnvironment(), ...extraEnv };
    super([...program, ...args], { cwd: folder, detached: true, env, stdin: 'pipe' });
  }

  /** Waits until stdout matches `pattern`, and returns the match. */
  printed(pattern: RegExp): Promise<RegExpExecArray> {
    return this.waitForOutput(pattern, hangTimeoutMs);
  }
}

/** Runs commands in a temporary folder. `remove` kills them all and deletes the folder. */
export class TempWorkspace {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
  readonly #runs: CommandRun[] = [];

  run(...args: readonly string[]): CommandRun {
    return this.#track(new CommandRun(this.folder, args));
  }

  runScript(script: string, ...args: readonly string[]): CommandRun {
    return this.#track(new CommandRun(this.folder, args, [process.execPath, script]));
  }

  /** Runs a shell command line. */
  runLine(line: string, env: NodeJS.ProcessEnv): CommandRun {
    return this.#track(new CommandRun(this.folder, [line], ['sh', '-c'], env));
  }

  #track(run: CommandRun): CommandRun {
    this.#runs.push(run);
    return run;
  }

  async remove(): Promise<void> {
    for (const run of this.#runs) run.signalGroup('SIGKILL');
    await Promise.all(this.#runs.map((run) => run.ended));
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
