/** Writes the HTML page and the SVG diagram of a run, for `replay`. */
import { writeFileSync } from 'node:fs';
import { filmCase } from '../../properties/search/filmCase.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import { toHtml } from '../../sim/page/toHtml.js';
import { toSvg } from '../../sim/page/toSvg.js';
import { Refusal } from '../refusal.js';
import { verdictCodes } from './campaignReport.js';
import { runFutures } from './triedFutures.js';

export interface PageFilesOptions {
  /** The path of the HTML page. */
  readonly html?: string;
  /** The path of the SVG diagram. */
  readonly svg?: string;
  /** The number of forks to run from each of 60 points in time. The page shows how many fail. */
  readonly futures?: number;
  /** Stops at this virtual time, in ms. */
  readonly until?: number;
}

/**
 * Runs a case and writes the requested files. `command` is the replay command that the page shows.
 * @throws Refusal if a file cannot be written, or `futures` is set without `html`
 */
export async function writePageFiles(
  testCase: Case,
  command: string,
  options: PageFilesOptions,
): Promise<void> {
  const { html, svg, futures: count, until } = options;
  if (count !== undefined && html === undefined) {
    const message = '--futures are shown on the page: name a file for it with --html';
    throw new Refusal(message, { exitCode: verdictCodes.badInput });
  }
  if (html === undefined && svg === undefined) return;
  const film = filmCase(testCase, { until, guards: true });
  const futures = count === undefined ? undefined : await runFutures(film, count);
  if (html !== undefined) writeOrRefuse(html, toHtml(film, { command, futures }));
  if (svg !== undefined) writeOrRefuse(svg, toSvg(film));
}

function writeOrRefuse(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    const { code = 'an error' } = error as NodeJS.ErrnoException;
    const reason = { ENOENT: 'there is no such folder', EISDIR: 'it is a folder' }[code] ?? code;
    const message = `${file}: ${reason}; name a file that can be written`;
    throw new Refusal(message, { exitCode: verdictCodes.badInput, cause: error });
  }
}
