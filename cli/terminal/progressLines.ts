/**
 * Prints the progress of a long operation: in place on a terminal, and otherwise a line per stage.
 */
import process from 'node:process';
import { LinesInPlace } from './linesInPlace.js';

/** Without a terminal, consecutive lines that differ only in their numbers are printed once. */
export function progressLines(): (text: string) => void {
  const { stdout } = process;
  const place = stdout.isTTY ? new LinesInPlace(stdout) : undefined;
  let last = '';
  return (text) => {
    if (place !== undefined) return place.draw([text.slice(0, place.width)]);
    const what = text.replaceAll(/[\d.,]+/gu, '');
    if (what !== last) console.log(text);
    last = what;
  };
}
