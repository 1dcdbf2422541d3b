/** Writes the output files of commands, and turns write errors into one-line messages. */
import { writeFileSync } from 'node:fs';
import { CliError } from './cliError.js';

/** Writes a file. Throws a `CliError` with `exitCode` if the file cannot be written. */
export function writeOutputFile(
  file: string,
  content: string | Uint8Array,
  { exitCode = 2 } = {},
): void {
  try {
    writeFileSync(file, content);
  } catch (cause) {
    const { code = 'an error' } = cause as NodeJS.ErrnoException;
    const reason = { ENOENT: 'there is no such folder', EISDIR: 'it is a folder' }[code] ?? code;
    throw new CliError(`${file}: ${reason}; name a file that can be written`, { exitCode, cause });
  }
}
