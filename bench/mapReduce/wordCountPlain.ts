/** The baseline: one process streams the file given as its argument, and counts words in a Map. */
import { createReadStream } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';

const counts = new Map<string, number>();
const lines = createInterface({ input: createReadStream(process.argv[2]!), crlfDelay: 1_000 });
lines.on('line', (line) => {
  for (const word of line.match(/[a-zA-Z]+/gu) ?? []) {
    counts.set(word, (counts.get(word) ?? 0) + 1);
  }
});
lines.on('close', () => {
  const sorted = [...counts].sort(([a], [b]) => (a < b ? -1 : 1));
  process.stdout.write(sorted.map(([word, count]) => `${word} ${count}\n`).join(''));
});
