/** The standard output and error of the commands that load a user's charts. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { oneLine } from '../../actors/sanitizeText.js';

const noteCharsMax = 1000;

export function printNote(text: string): void {
  process.stderr.write(`raftchart: ${oneLine(text, noteCharsMax)}\n`);
}

/** Ignores write errors: the program that reads the output may have closed the pipe. */
export function print(content: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => void process.stdout.write(content, () => resolve()));
}

/** Calls `run`, and sends what a user's module prints meanwhile to standard error. */
export async function withModuleOutput<T>(run: () => Promise<T>): Promise<T> {
  const { stdout, stderr } = process;
  const original = Reflect.get(stdout, 'write');
  stdout.write = stderr.write.bind(stderr);
  // A module's own start-up may fail long after its machines exist.
  const ignore = () => {};
  process.on('unhandledRejection', ignore);
  try {
    return await run();
  } finally {
    // Node reports a rejection only after the current callbacks.
    await sleep(0);
    process.off('unhandledRejection', ignore);
    stdout.write = original;
  }
}
