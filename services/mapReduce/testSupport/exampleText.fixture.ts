/** Deterministic input texts for tests. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';

const names = ['being_ernest', 'dorian', 'frankenstein', 'grimm', 'huckleberry', 'metamorphosis'];
/** Eight file names, as in the MIT 6.5840 MapReduce lab. */
export const exampleNames = [...names, 'sherlock', 'tom_sawyer'].map((name) => `${name}.txt`);

/** The file size at which the total equals that of the lab's input: 3,301,104 bytes. */
export const labBytesEach = 412_638;

/** Writes the files into a folder, each with `bytesEach` bytes of whole lines. */
export function writeExampleTexts(folder: string, { bytesEach = 4_350 } = {}): void {
  let state = 1;
  const randomBelow = (bound: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const letters = 'etaoinshrdlu';
  // A skewed distribution: a few words are frequent and most are rare.
  const word = () => {
    const rank = Math.min(randomBelow(400), randomBelow(400));
    return [rank % 12, Math.floor(rank / 12) % 12, rank % 7]
      .map((index) => letters[index])
      .join('');
  };
  for (const name of exampleNames) {
    const lines: string[] = [];
    for (let length = 0; length < bytesEach; length += lines.at(-1)!.length) {
      lines.push(`${Array.from({ length: 3 + randomBelow(9) }, word).join(' ')}.\n`);
    }
    writeFileSync(path.join(folder, name), `${lines.join('').slice(0, bytesEach - 1)}\n`);
  }
}
