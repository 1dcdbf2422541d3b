/** The files that make up the report of a failure. */

import type { Film } from '../../sim/analysis/runRecording.js';
import { sumHistoryText } from '../../sim/format/historyFormat.js';
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import { traceText } from '../../sim/format/traceFormat.js';
import type { PageOptions } from './runViewModel.js';
import { toHtml } from './toHtml.js';
import { toSvg } from './toSvg.js';

export interface ReportOptions extends PageOptions {
  /** Whether the run used the default counter state machine. Only then is its history saved. */
  readonly isSum: boolean;
}

export function failureReport(
  film: Film,
  { command, futures, isSum }: ReportOptions,
): ReadonlyMap<string, string> {
  const { schedule, seed, servers, trace, run } = film;
  // Only the page shows guards, so that the file equals the output of `replay --json`.
  const events = trace.map((event) => ({ ...event, guards: undefined }));
  const files = new Map<string, string>([
    ['schedule.json', scheduleText({ schedule, seed })],
    ['trace.jsonl', traceText({ seed, servers }, events)],
  ]);
  if (isSum) files.set('history.jsonl', sumHistoryText(run.history));
  files.set('page.html', toHtml(film, { command, futures }));
  files.set('run.svg', toSvg(film));
  return files;
}

/** Returns the name of the report's folder: the invariant, the seed and the run number. */
export function reportName(law: string, seed: number, run: number): string {
  return `${law.toLowerCase().replaceAll(/[^a-z]+/gu, '-')}-${seed}-${run}`;
}
