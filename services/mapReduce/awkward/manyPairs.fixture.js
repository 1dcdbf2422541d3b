/**
 * Its map makes many megabytes of pairs out of a line that says how many, and its reduce tells what
 * its process, which has been at the map too, has had of memory at most.
 */
import process from 'node:process';

const value = 'x'.repeat(1_000);

export function map(_, contents, emit) {
  const count = 1_000 * Number(contents);
  for (let at = 0; at < count; at++) emit(`k${at % 1_000}`, value);
}

let length = 0;

export function reduce(key, values) {
  for (const one of values) length += one.length;
  return key === 'k999'
    ? [`length ${length}`, `megabytes ${process.resourceUsage().maxRSS / 1_000}`]
    : undefined;
}
