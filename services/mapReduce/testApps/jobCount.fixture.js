/** A test app that counts its map calls, by creating a file for each. */
import { randomUUID } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

export default function jobCount({ folder }) {
  return {
    async map() {
      writeFileSync(`${folder}/called-${randomUUID()}`, '');
      await pause(2_000 + Math.random() * 3_000);
      return [['a', 'x']];
    },
    reduce: () => readdirSync(folder).filter((name) => name.startsWith('called-')).length,
  };
}
