/** For tests: texts that are long enough to have something to count, the same each time. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';

const names = ['being_ernest', 'dorian', 'frankenstein', 'grimm', 'huckleberry', 'metamorphosis'];
/** As many as the lab has. */
export const exampleNames = [...names, 'sherlock', 'tom_sawyer'].map((name) => `${name}.txt`);

/** What each of them has where all of them have what the lab's have, 3,301,104 bytes. */
export const labBytesEach = 412_638;

/** Writes the files into a folder; each has so many bytes, in whole lines. */
export function writeExampleTexts(folder: string, { bytesEach = 4_350 } = {}): void {
  let state = 1;
  const draw = (below: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
  const letters = 'etaoinshrdlu';
  // Some are frequent, and most are not.
  const word = () => {
    const rank = Math.min(draw(400), draw(400));
    return [rank % 12, Math.floor(rank / 12) % 12, rank % 7].map((at) => letters[at]).join('');
  };
  for (const name of exampleNames) {
    const lines: string[] = [];
    for (let length = 0; length < bytesEach; length += lines.at(-1)!.length) {
      lines.push(`${Array.from({ length: 3 + draw(9) }, word).join(' ')}.\n`);
    }
    writeFileSync(path.join(folder, name), `${lines.join('').slice(0, bytesEach - 1)}\n`);
  }
}
