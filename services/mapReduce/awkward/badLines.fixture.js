/**
 * For tests: an app that counts lines, with some that it does not stand: at one it throws, at one
 * it ends its process, and at one it kills it.
 */
import process from 'node:process';

export const reads = 'lines';

export function* map(_, lines) {
  for (const line of lines) {
    if (line === 'throws') throw new Error('what a line');
    if (line === 'exits ') process.exit(3);
    if (line === 'kills ') process.kill(process.pid, 'SIGKILL');
    yield [line, 1];
  }
}

export const reduce = (_, values) => [...values].length;
