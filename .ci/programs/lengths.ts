/** A MapReduce app in TypeScript, which counts words by their length. */
import { wordsOf } from './wordsOf.ts';
export function map(_: string, contents: string, emit: (key: string, value: number) => void): void {
  for (const word of wordsOf(contents)) emit(`${word.length}`, 1);
}
export const reduce = (_: string, values: Iterable<number>): number => [...values].length;
