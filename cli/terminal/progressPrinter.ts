/** Prints progress: in place on a terminal, and otherwise as one line per stage. */
import process from 'node:process';
import { LinesInPlace } from './redrawLines.js';

/** Returns a progress printer. If stdout is not a terminal, only new stages are printed. */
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
