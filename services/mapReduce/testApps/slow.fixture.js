/**
 * A word count for tests, whose map calls each take `ms` milliseconds. The last file's map call
 * waits until the file `gate` exists, and all reduce calls wait for the file `reduceGate`.
 */
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

async function waitForGate(gate) {
  while (gate !== undefined && !existsSync(gate)) await pause(50);
}

export default function slow({ ms, gate, reduceGate }) {
  return {
    async map(name, contents, emit) {
      await pause(Number(ms));
      if (name.startsWith('tom')) await waitForGate(gate);
      for (const word of contents.match(/\p{L}+/gu) ?? []) emit(word, 1);
    },
    async reduce(_, values) {
      await waitForGate(reduceGate);
      return [...values].length;
    },
  };
}
