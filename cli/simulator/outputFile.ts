/** Writes the output files of the simulator's commands. */
import { writeFileSync } from 'node:fs';
import { CliError } from '../cliError.js';

const badUsageCode = 2;

/** Writes a text file. Throws a `CliError` if the file cannot be written. */
export function writeOutputFile(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    const { code = 'an error' } = error as NodeJS.ErrnoException;
    const reason = { ENOENT: 'there is no such folder', EISDIR: 'it is a folder' }[code] ?? code;
    const message = `${file}: ${reason}; name a file that can be written`;
    throw new CliError(message, { exitCode: badUsageCode, cause: error });
  }
}
