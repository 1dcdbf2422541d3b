/** Runs redis-cli and redis-benchmark, for tests with third-party clients. */
import { type ExecFileException, execFile } from 'node:child_process';

export interface ToolResult {
  readonly stdout: string;
  readonly error: ExecFileException | null;
}

export const runTool = (program: string, args: readonly string[], input = '') =>
  new Promise<ToolResult>((resolve) => {
    const child = execFile(program, args, { maxBuffer: 2 ** 26 }, (error, stdout) =>
      resolve({ stdout, error }),
    );
    // With `--version`, the program exits without reading its input.
    child.stdin?.on('error', () => {});
    child.stdin?.end(input);
  });
