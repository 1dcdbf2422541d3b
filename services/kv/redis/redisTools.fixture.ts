/** Runs redis-cli and redis-benchmark, for tests with third-party clients. */
import { type ExecFileException, execFile } from 'node:child_process';

export interface Ran {
  readonly stdout: string;
  readonly error: ExecFileException | null;
}

export const run = (program: string, args: readonly string[], input = '') =>
  new Promise<Ran>((resolve) => {
    const child = execFile(program, args, { maxBuffer: 2 ** 26 }, (error, stdout) =>
      resolve({ stdout, error }),
    );
    // With `--version`, the program exits without reading its input.
    child.stdin?.on('error', () => {});
    child.stdin?.end(input);
  });

const isInstalled = async (program: string) =>
  (await run(program, ['--version'])).error?.code !== 'ENOENT';

export const withoutTools =
  !(await isInstalled('redis-cli')) || !(await isInstalled('redis-benchmark'));
if (withoutTools) {
  console.warn('redis-cli or redis-benchmark is not installed: skipping their tests.');
}
