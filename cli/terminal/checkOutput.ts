/** Makes a command fail if its standard output could not be written. */
import { fstatSync, writeFileSync } from 'node:fs';
import process from 'node:process';

/** The reader of a pipe or socket has gone, as `head` does once it has seen enough. */
const closedPipeCodes: ReadonlySet<string | undefined> = new Set(['EPIPE', 'ECONNRESET']);

/** A failed write ends nothing, so a server keeps running. Only the exit code tells of it. */
export function checkOutput(): void {
  const { stdout, stderr } = process;
  let failure: Error | undefined;
  const onError = (error: NodeJS.ErrnoException): void => {
    if (!closedPipeCodes.has(error.code)) failure ??= error;
  };
  stdout.on('error', onError);
  stderr.on('error', () => {});
  // Node ignores a short write to a file, which is how a disk first shows that it is full.
  if (fstatSync(stdout.fd).isFile()) {
    stdout._write = (bytes: Uint8Array, _encoding, done): void => {
      try {
        writeFileSync(stdout.fd, bytes);
      } catch (error) {
        onError(error as Error);
        return done(error as Error);
      }
      done();
    };
  }
  process.on('exit', (code) => {
    if (failure === undefined || code !== 0) return;
    process.exitCode = 1;
    stderr.write(`raftchart: cannot write the output: ${failure.message}\n`);
  });
}
