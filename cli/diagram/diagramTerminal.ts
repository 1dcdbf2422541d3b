/** The standard output and error of the commands that load a user's charts. */
import process from 'node:process';
import { oneLine } from '../../actors/basics/sanitizeText.js';

const noteCharsMax = 1000;

export function printNote(text: string): void {
  process.stderr.write(`raftchart: ${oneLine(text, noteCharsMax)}\n`);
}

/** Never rejects: `checkOutput` turns a failed write into the exit code. */
export function print(content: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => void process.stdout.write(content, () => resolve()));
}
