/**
 * Prints the progress of a long operation: in place on a terminal, and otherwise a line per stage.
 */
import process from 'node:process';
import { LinesInPlace } from './linesInPlace.js';

/** Without a terminal, consecutive lines that differ only in their numbers are printed once. */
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
