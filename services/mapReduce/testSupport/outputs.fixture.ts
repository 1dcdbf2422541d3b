/** Reads a job's outputs in tests. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** Returns the lines of all outputs, sorted. */
export function readOutputs(folder: string): string[] {
  const names = readdirSync(folder).filter((name) => name.startsWith('mr-out-'));
  const texts = names.map((name) => readFileSync(path.join(folder, name), 'utf8'));
  return texts.flatMap((text) => text.split('\n').slice(0, -1)).sort();
}
