/**
 * For tests: word count whose every map takes so many ms as its parameter `ms` says; that of the
 * last file does not end before there is a file at its parameter `gate`, and no reduce before there
 * is one at `reduceGate`.
 */
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

async function opened(gate) {
  while (gate !== undefined && !existsSync(gate)) await pause(50);
}

export default function slow({ ms, gate, reduceGate }) {
  return {
    async map(name, contents, emit) {
      await pause(Number(ms));
      if (name.startsWith('tom')) await opened(gate);
      for (const word of contents.match(/\p{L}+/gu) ?? []) emit(word, 1);
    },
    async reduce(_, values) {
      await opened(reduceGate);
      return [...values].length;
    },
  };
}
