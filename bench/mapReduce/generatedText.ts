/**
 * Generates a deterministic text file of any size, with a skewed word frequency like natural
 * language.
 */
import { appendFileSync, writeFileSync } from 'node:fs';

const wordsOfText = 50_000;
const wordsPerBlock = 8_000;
const wordsPerLine = 12;
const letters = 'etaoinshrdlucmfwypvbgkjqxz';

export class GeneratedText {
  readonly #path: string;
  readonly #words: readonly string[];
  #state = 1;
  #bytes = 0;

  constructor(path: string) {
    this.#path = path;
    this.#words = Array.from({ length: wordsOfText }, () => this.#word());
    writeFileSync(path, '');
  }

  /** Appends text until the file has at least `bytes`. It overshoots by at most about 100 kB. */
  growTo(bytes: number): void {
    while (this.#bytes < bytes) {
      const block = this.#block();
      appendFileSync(this.#path, block);
      this.#bytes += block.length;
    }
  }

  #block(): string {
    let block = '';
    for (let at = 1; at <= wordsPerBlock; at++) {
      block += this.#words[Math.floor(this.#next() ** 4 * wordsOfText)]!;
      block += at % wordsPerLine === 0 ? '\n' : ' ';
    }
    return block;
  }

  #word(): string {
    const length = 2 + Math.floor(this.#next() * 8);
    const of = () => letters[Math.floor(this.#next() ** 2 * letters.length)]!;
    return Array.from({ length }, of).join('');
  }

  /** Returns a pseudo-random number in [0, 1). */
  #next(): number {
    this.#state = (Math.imul(this.#state, 1_103_515_245) + 12_345) >>> 0;
    return this.#state / 2 ** 32;
  }
}
