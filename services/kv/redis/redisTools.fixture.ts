/** The programs that come with Redis, for tests that want clients which others have written. */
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
    // One that is asked for its version is gone before it has read anything.
    child.stdin?.on('error', () => {});
    child.stdin?.end(input);
  });

const isInstalled = async (program: string) =>
  (await run(program, ['--version'])).error?.code !== 'ENOENT';

export const withoutTools =
  !(await isInstalled('redis-cli')) || !(await isInstalled('redis-benchmark'));
if (withoutTools) {
  console.warn('redis-cli or redis-benchmark is not installed: their tests are left out.');
}
