/**
 * A test app whose input says how many megabytes of pairs to emit. Its reduce function reports the
 * peak memory of the worker process, which has also run the map task.
 */
import process from 'node:process';

const value = 'x'.repeat(1_000);

export function map(_, contents, emit) {
  const count = 1_000 * Number(contents);
  for (let index = 0; index < count; index++) emit(`k${index % 1_000}`, value);
}

let length = 0;

export function reduce(key, values) {
  for (const text of values) length += text.length;
  return key === 'k999'
    ? [`length ${length}`, `megabytes ${process.resourceUsage().maxRSS / 1_000}`]
    : undefined;
}
