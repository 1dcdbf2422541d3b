/**
 * What the tests of the command line build on: commands as processes, in folders of their own.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { eventually } from '../properties/support/eventually.js';

const root = fileURLToPath(new URL('..', import.meta.url));
/** What is compiled: tests of processes build it before they begin. */
export const mainPath = path.join(root, 'dist', 'cli', 'main.js');

/** A command that runs in a process group of its own, as a terminal would start it. */
export class CommandRun {
  stdout = '';
  stderr = '';
  readonly ended: Promise<number | NodeJS.Signals>;
  readonly #child: ChildProcess;

  constructor(
    folder: string,
    words: readonly string[],
    program: readonly string[] = [process.execPath, mainPath],
    more: NodeJS.ProcessEnv = {},
  ) {
    // Without the variables that test runners set.
    const { NODE_ENV: _, FORCE_COLOR: __, ...rest } = process.env;
    const [name, ...first] = program as [string, ...string[]];
    const env = { ...rest, ...more };
    const child = spawn(name, [...first, ...words], { cwd: folder, detached: true, env });
    this.#child = child;
    child.stdout.setEncoding('utf8').on('data', (text: string) => (this.stdout += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (this.stderr += text));
    this.ended = new Promise((resolve) => {
      child.once('close', (code, signal) => resolve(code ?? signal!));
    });
  }

  /** To this process alone. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** To this process and all that it started, as a terminal's Ctrl-C does. */
  signalGroup(signal: NodeJS.Signals): void {
    try {
      process.kill(-this.#child.pid!, signal);
    } catch {
      // All of them have ended.
    }
  }

  /** Waits until stdout holds a match, and answers it. */
  printed(pattern: RegExp): Promise<RegExpExecArray> {
    return eventually(() => {
      const match = pattern.exec(this.stdout);
      if (match !== null) return match;
      throw new Error(`no ${pattern} in ${this.stdout}${this.stderr}`);
    });
  }
}

/** Runs commands in a new folder; `remove` leaves none of them, and nothing of the folder. */
export class Workplace {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
  readonly #runs: CommandRun[] = [];

  run(...words: readonly string[]): CommandRun {
    return this.#begun(new CommandRun(this.folder, words));
  }

  runScript(script: string, ...words: readonly string[]): CommandRun {
    return this.#begun(new CommandRun(this.folder, words, [process.execPath, script]));
  }

  /** A line as a shell has it. */
  runLine(line: string, env: NodeJS.ProcessEnv): CommandRun {
    return this.#begun(new CommandRun(this.folder, [line], ['sh', '-c'], env));
  }

  #begun(run: CommandRun): CommandRun {
    this.#runs.push(run);
    return run;
  }

  async remove(): Promise<void> {
    for (const run of this.#runs) run.signalGroup('SIGKILL');
    await Promise.all(this.#runs.map((run) => run.ended));
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
