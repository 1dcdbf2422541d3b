/**
 * A test app that counts lines and fails on three of them: it throws, exits its process, or kills
 * its process with SIGKILL.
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
