/** `raftchart replay`: runs one schedule and shows its trace. */
import process from 'node:process';
import { playForTrace } from '../../properties/search/play.js';
import { parseSchedule } from '../../sim/format/scheduleFormat.js';
import { traceText } from '../../sim/format/traceFormat.js';
import type { Run } from '../../sim/run.js';
import { spaceTime } from '../../sim/spaceTime.js';
import { inputName, inputText, understood } from '../inputFile.js';
import { runLines, runResult, verdictCode } from './campaignReport.js';
import { type PageFilesOptions, writePageFiles } from './pageFiles.js';

export interface ReplayOptions extends PageFilesOptions {
  /** Prints the trace as JSON lines, with the result as the last line. */
  readonly json?: boolean;
  /** Maximum number of lines in the diagram. */
  readonly lines: number;
  /** Whether the trace includes the result of each guard. */
  readonly guards?: boolean;
}

export async function replay(file: string, options: ReplayOptions): Promise<void> {
  const text = inputText(file);
  const testCase = understood(() => parseSchedule(text, inputName(file)));
  const { until, guards = false } = options;
  await writePageFiles(testCase, `npx raftchart replay ${file}`, options);
  const { run, trace, servers } = playForTrace(testCase, { until, guards });
  if (options.json === true) {
    process.stdout.write(traceText({ seed: testCase.seed, servers }, trace));
    console.log(JSON.stringify({ type: 'result', ...runResult(testCase.seed, run) }));
  } else {
    for (const line of spaceTime(servers, trace, { linesMax: options.lines })) console.log(line);
    for (const line of ['', ...runLines(run)]) console.log(line);
  }
  process.exitCode = verdictCode(violatedLaws(run));
}

function violatedLaws({ violations }: Run): string[] {
  return violations.map(({ law }) => law);
}
