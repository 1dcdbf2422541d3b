/**
 * Prints the progress of a long operation. On a terminal, the progress line is updated in place.
 * Without a terminal, one line is printed per stage.
 */
import process from 'node:process';
import { LinesInPlace } from './redrawLines.js';

/**
 * Returns a function that prints progress. Without a terminal, the function skips any line that
 * differs from the previous line only in its numbers.
 */
export function createProgressPrinter(): (text: string) => void {
  const { stdout } = process;
  const liveLines = stdout.isTTY ? new LinesInPlace(stdout) : undefined;
  let lastStage = '';
  return (text) => {
    if (liveLines !== undefined) return liveLines.draw([text.slice(0, liveLines.width)]);
    const stage = text.replaceAll(/[\d.,]+/gu, '');
    if (stage !== lastStage) console.log(text);
    lastStage = stage;
  };
}
