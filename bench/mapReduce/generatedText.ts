/** Generates a deterministic text file of any size, with word frequencies like natural text. */
import { appendFileSync, writeFileSync } from 'node:fs';

const vocabularySize = 50_000;
const wordsPerBlock = 8_000;
const wordsPerLine = 12;
const letters = 'etaoinshrdlucmfwypvbgkjqxz';

export class GeneratedText {
  readonly #path: string;
  readonly #words: readonly string[];
  #randomState = 1;
  #byteCount = 0;

  constructor(path: string) {
    this.#path = path;
    this.#words = Array.from({ length: vocabularySize }, () => this.#randomWord());
    writeFileSync(path, '');
  }

  /** Appends text until the file has at least `bytes` bytes, and at most about 100 kB more. */
  growTo(bytes: number): void {
    while (this.#byteCount < bytes) {
      const block = this.#randomBlock();
      appendFileSync(this.#path, block);
      this.#byteCount += block.length;
    }
  }

  #randomBlock(): string {
    let block = '';
    for (let position = 1; position <= wordsPerBlock; position++) {
      block += this.#words[Math.floor(this.#nextRandom() ** 4 * vocabularySize)]!;
      block += position % wordsPerLine === 0 ? '\n' : ' ';
    }
    return block;
  }

  #randomWord(): string {
    const length = 2 + Math.floor(this.#nextRandom() * 8);
    const randomLetter = () => letters[Math.floor(this.#nextRandom() ** 2 * letters.length)]!;
    return Array.from({ length }, randomLetter).join('');
  }

  #nextRandom(): number {
    this.#randomState = (Math.imul(this.#randomState, 1_103_515_245) + 12_345) >>> 0;
    return this.#randomState / 2 ** 32;
  }
}
