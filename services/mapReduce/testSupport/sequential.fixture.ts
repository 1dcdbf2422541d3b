/** A sequential reference implementation of MapReduce, for comparison in tests. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { type Json, linesOf, type MapReduceApp } from '../job/app.js';

/** Returns the lines of all outputs, sorted. */
export async function runSequentially(
  app: MapReduceApp,
  folder: string,
  names: readonly string[],
): Promise<string[]> {
  const groups = new Map<string, Json[]>();
  const emit = (key: string, value: Json): void => {
    const values = groups.get(key);
    if (values === undefined) groups.set(key, [value]);
    else values.push(value);
  };
  for (const name of names) {
    const contents = readFileSync(path.join(folder, name), 'utf8');
    const pending =
      app.reads === 'lines'
        ? app.map(name, linesOf(contents), emit)
        : app.map(name, contents, emit);
    const pairs = await pending;
    if (pairs !== undefined) {
      for await (const [key, value] of pairs) emit(key, value as Json);
    }
  }
  const lines: string[] = [];
  for (const [key, values] of groups) {
    const output = await app.reduce(key, values);
    for (const line of [output].flat()) {
      if (line !== undefined) lines.push(line === '' ? key : `${key} ${line as string}`);
    }
  }
  return lines.sort();
}
