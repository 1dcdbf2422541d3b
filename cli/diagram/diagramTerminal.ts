/** The standard output and error of the commands that load a user's charts. */
import process from 'node:process';
import { oneLine } from '../../actors/basics/sanitizeText.js';

const noteCharsMax = 1000;

export function printNote(text: string): void {
  process.stderr.write(`raftchart: ${oneLine(text, noteCharsMax)}\n`);
}

/** Ignores write errors: the program that reads the output may have closed the pipe. */
export function print(content: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => void process.stdout.write(content, () => resolve()));
}
