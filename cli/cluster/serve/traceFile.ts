/** The file that receives the protocol traces of a process's servers. */
import { appendFileSync, openSync } from 'node:fs';
import { CliError } from '../../cliError.js';

/**
 * Opens `path` for appending, and returns a function that writes one line synchronously. After a
 * failed write the trace ends, and the server continues.
 * @throws CliError if the file cannot be opened
 */
export function traceFile(path: string, warn: (message: string) => void): (line: string) => void {
  let descriptor: number;
  try {
    descriptor = openSync(path, 'a');
  } catch (error) {
    throw new CliError(`--protocol-trace: ${(error as Error).message}`);
  }
  // A killed process may have left half a line.
  let separator = '\n';
  let hasFailed = false;
  return (line) => {
    if (hasFailed) return;
    try {
      appendFileSync(descriptor, `${separator}${line}\n`);
      separator = '';
    } catch (error) {
      hasFailed = true;
      warn(`the protocol trace in ${path} ends here: ${(error as Error).message}`);
    }
  };
}
