/** `raftchart replay`: runs one schedule and shows its trace. */

import process from 'node:process';
import { playForTrace } from '../../properties/search/play.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import { traceText } from '../../sim/format/traceFormat.js';
import { spaceTime } from '../../sim/spaceTimeDiagram.js';
import { toHtml } from '../../ui/runPage/toHtml.js';
import { toSvg } from '../../ui/runPage/toSvg.js';
import { badInput } from '../cliError.js';
import { writeOutputFile } from '../outputFile.js';
import { isLink } from './playgroundLink.js';
import { runForks } from './runForks.js';
import { isKvCase, readCase, recordRun } from './simulatedSystem.js';
import { runLines, runResult, verdictExitCode } from './simulationReport.js';

export interface ReplayOptions extends PageFilesOptions {
  /** Prints the trace as JSON lines, with the result as the last line. */
  readonly json?: boolean;
  /** Maximum number of lines in the diagram. */
  readonly lines: number;
  /** Whether the trace includes the result of each guard. */
  readonly guards?: boolean;
}

export async function replay(file: string, options: ReplayOptions): Promise<void> {
  const testCase = readCase(file);
  const { until, guards = false } = options;
  const command = `npx raftchart replay ${isLink(file) ? `'${file}'` : file}`;
  await writePageFiles(testCase, command, options);
  const record = isKvCase(testCase) ? recordRun : playForTrace;
  const { run, trace, servers } = record(testCase, { until, guards });
  if (options.json === true) {
    process.stdout.write(traceText({ seed: testCase.seed, servers }, trace));
    console.log(JSON.stringify({ type: 'result', ...runResult(testCase.seed, run) }));
  } else {
    for (const line of spaceTime(servers, trace, { linesMax: options.lines })) console.log(line);
    for (const line of ['', ...runLines(run)]) console.log(line);
  }
  const violatedLaws = run.violations.map(({ law }) => law);
  process.exitCode = verdictExitCode(violatedLaws);
}

export interface PageFilesOptions {
  readonly html?: string;
  readonly svg?: string;
  /**
   * The number of forks (alternative continuations of the run) that the HTML page shows for each of
   * 60 points in time.
   */
  readonly futures?: number;
  /** Stops at this virtual time, in ms. */
  readonly until?: number;
}

/**
 * Simulates `testCase`, and writes the HTML page and the SVG diagram that the options ask for.
 * `command` is the replay command that the page shows.
 * @throws CliError if a file cannot be written, or `futures` is set without `html`
 */
export async function writePageFiles(
  testCase: Case,
  command: string,
  options: PageFilesOptions,
): Promise<void> {
  const { html, svg, futures: count, until } = options;
  if (count !== undefined && html === undefined)
    throw badInput('--futures are shown on the page: name a file for it with --html');
  if (html === undefined && svg === undefined) return;
  const recording = recordRun(testCase, { until, guards: true });
  const futures = count === undefined ? undefined : await runForks(recording, count);
  if (html !== undefined) writeOutputFile(html, toHtml(recording, { command, futures }));
  if (svg !== undefined) writeOutputFile(svg, toSvg(recording));
}
