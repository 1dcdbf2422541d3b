/**
 * Skips the tests that need a program which is not installed. Every run of the tests, and
 * `.ci/run`, lists such tests at its end, so that a missing program does not go unnoticed.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { TestContext, TestOptions } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    /** The names of the programs for whose lack the test was skipped. */
    missingPrograms?: string;
  }
}

/** The name of a command on the `PATH`, or the result of another check. */
export type Program = string | { readonly name: string; readonly isInstalled: boolean };

/** Returns a program that is installed if `commandLine` succeeds and its stdout matches. */
export function probe(name: string, commandLine: readonly string[], output = /^/u): Program {
  const { status, stdout } = spawnSync(commandLine[0]!, commandLine.slice(1), { encoding: 'utf8' });
  return { name, isInstalled: status === 0 && output.test(stdout) };
}

/**
 * Returns the options of a test or suite that needs these programs.
 * @example
 * it('works behind a proxy', needs('nginx'), async () => {});
 */
export function needs(...programs: readonly Program[]): Pick<TestOptions, 'skip' | 'meta'> {
  const missing = programs
    .map((item) => (typeof item === 'string' ? { name: item, isInstalled: isOnPath(item) } : item))
    .filter(({ isInstalled }) => !isInstalled);
  if (missing.length === 0) return {};
  return { skip: true, meta: { missingPrograms: missing.map(({ name }) => name).join(', ') } };
}

/** Skips the rest of a running test, unless these programs are installed. */
export function skipRestWithout(test: TestContext, ...programs: readonly Program[]): void {
  const { skip = false, meta } = needs(...programs);
  Object.assign(test.task.meta, meta);
  test.skip(skip);
}

function isOnPath(command: string): boolean {
  const folders = (process.env['PATH'] ?? '').split(path.delimiter);
  return folders.some((folder) => existsSync(path.join(folder, command)));
}
