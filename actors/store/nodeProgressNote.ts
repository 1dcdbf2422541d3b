/**
 * The progress note as a file with one line. It is never synced: the page cache outlives the
 * process. Errors are ignored, because a server must also run without the note.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { ProgressNote } from './progressNote.js';

export const progressFileName = 'progress';

export function nodeProgressNote(folder: string, warn?: (line: string) => void): ProgressNote {
  const path = join(folder, progressFileName);
  let descriptor: number | undefined;
  let fileBytes = Number.POSITIVE_INFINITY;
  return {
    // A line is written over the previous one, so the rest of a longer line may follow it.
    read: () => ignoringErrors(() => fs.readFileSync(path, 'utf8').split('\n', 1)[0]),
    write(line) {
      ignoringErrors(() => {
        descriptor ??= fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_CREAT, 0o600);
        const lineBytes = fs.writeSync(descriptor, `${line}\n`, 0);
        // The rest may name an instance that is erased later.
        if (lineBytes < fileBytes) fs.ftruncateSync(descriptor, lineBytes);
        fileBytes = lineBytes;
      });
    },
    remove() {
      ignoringErrors(() => descriptor === undefined || fs.closeSync(descriptor));
      descriptor = undefined;
      ignoringErrors(() => fs.unlinkSync(path));
    },
    report: (line) => warn?.(`${folder}: ${line}`),
  };
}

function ignoringErrors<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
