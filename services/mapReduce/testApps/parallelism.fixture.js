/**
 * A test app whose map or reduce function (parameter `of`) takes a second and reports how many
 * workers were running it concurrently.
 */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';

const startedMs = Math.round(performance.timeOrigin);

/** Each running call marks itself with a file in `folder`. */
async function countConcurrentCalls(folder) {
  const markerFile = `${folder}/at-work-${process.pid}`;
  writeFileSync(markerFile, '');
  await pause(500);
  const count = readdirSync(folder).filter((name) => name.startsWith('at-work-')).length;
  await pause(500);
  rmSync(markerFile);
  return count;
}

export default function parallelism({ of, folder }) {
  return {
    async map() {
      if (of === 'reduce') return 'abcdefghij'.split('').map((key) => [key, 1]);
      return [[`worker-${process.pid}-${startedMs}`, await countConcurrentCalls(folder)]];
    },
    async reduce(_, values) {
      return of === 'reduce' ? countConcurrentCalls(folder) : Math.max(...values);
    },
  };
}
