/**
 * Shows the progress of `mapreduce run`. On a terminal the display is redrawn in place. Otherwise
 * it prints one line per stage.
 */

import { oneLine } from '../../actors/basics/sanitizeText.js';
import { formatLocation, type JobPlan } from '../../services/mapReduce/job/jobPlan.js';
import type {
  JobProgress,
  LeftOut,
  StageProgress,
} from '../../services/mapReduce/job/jobProgress.js';
import { countText } from '../terminal/formatCount.js';
import type { TerminalOutput } from '../terminal/redrawLines.js';
import { type Display, ThrottledLines } from '../terminal/throttledLines.js';

const barLength = 24;
const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
/** If no task has started after this many ms, the display suggests starting workers. */
const noWorkerHintMs = 5_000;
const skippedFilesShownMax = 20;

function sizeText(bytes: number): string {
  if (bytes < kibibyte) return `${Math.round(bytes)} bytes`;
  return bytes < mebibyte
    ? `${(bytes / kibibyte).toFixed(1)} KiB`
    : `${(bytes / mebibyte).toFixed(1)} MiB`;
}

function rateText(bytes: number, seconds: number): string {
  return `${sizeText(seconds > 0 ? bytes / seconds : 0)}/s`;
}

/** Describes skipped input in one line. Line breaks in the reason are removed. */
export function skippedLine({ name, from, to, reason }: LeftOut): string {
  return `skipped: ${formatLocation({ name, from, to })}: ${oneLine(reason)}`;
}

/** Names the entries of input folders that a job does not read. */
export function skippedFileLines(names: readonly string[]): string[] {
  if (names.length === 0) return [];
  const moreCount = names.length - skippedFilesShownMax;
  return [
    ...names.slice(0, skippedFilesShownMax).map((name) => `skipped: ${oneLine(name)}`),
    ...(moreCount > 0 ? [`skipped: ${moreCount} more`] : []),
    'to read a file or folder whose name starts with . or _, give it as an argument',
  ];
}

export function jobProgressLines(progress: JobProgress): string[] {
  const { stages, reissues, mappedBytes, inputBytes, elapsedMs } = progress;
  const seconds = elapsedMs / 1_000;
  return [
    ...stages.map(stageLine),
    [
      `${sizeText(mappedBytes)} of ${sizeText(inputBytes)} mapped`,
      rateText(mappedBytes, seconds),
      `${seconds.toFixed(0)} s`,
      ...timeLeftLines(progress),
      `${reissues} reassigned`,
    ].join(', '),
  ];
}

function stageLine({ stage, waiting, running, done }: StageProgress): string {
  const total = waiting + running + done;
  const filledLength = total === 0 ? 0 : Math.floor((barLength * done) / total);
  const bar = `${'#'.repeat(filledLength)}${'.'.repeat(barLength - filledLength)}`;
  const counts = `${done} done, ${running} running, ${waiting} waiting`;
  return `${stage.padEnd(8)} [${bar}] ${counts}`;
}

/** Estimates the time left, assuming that all tasks take equally long. Empty for an ended job. */
function timeLeftLines({ state, stages, elapsedMs }: JobProgress): string[] {
  if (state === 'done' || state === 'failed' || state === 'cancelled') return [];
  const done = stages.reduce((sum, stage) => sum + stage.done, 0);
  const remaining = stages.reduce((sum, stage) => sum + stage.running + stage.waiting, 0);
  if (done === 0) return ['time left unknown'];
  return [`about ${Math.ceil((elapsedMs * remaining) / done / 1_000)} s left`];
}

export function jobSummaryLines(progress: JobProgress, plan: JobPlan): string[] {
  const { stages, reissues, skipped, inputBytes, elapsedMs } = progress;
  const seconds = elapsedMs / 1_000;
  const counts = stages.map(({ stage, done }) => `${countText(done, 'task')} ${stage}`).join(', ');
  const size = sizeText(inputBytes);
  const rate = rateText(inputBytes, seconds);
  const skippedParts = skipped === 1 ? 'part of the input was' : 'parts of the input were';
  const lastOutput = plan.reduceCount > 1 ? ` to mr-out-${plan.reduceCount - 1}` : '';
  return [
    `done: ${size} in ${seconds.toFixed(1)} s (${rate}); ${counts}; ${reissues} reassigned`,
    ...(skipped > 0 ? [`${skipped} ${skippedParts} skipped`] : []),
    `outputs: ${plan.outFolder}/mr-out-0${lastOutput}`,
  ];
}

/** Returns a hint to start workers if a job has waited too long for its first worker. */
export function noWorkerLine(
  { stages, elapsedMs }: JobProgress,
  addresses: string,
): string | undefined {
  const hasStarted = stages.some(({ running, done }) => running + done > 0);
  if (hasStarted || elapsedMs < noWorkerHintMs) return undefined;
  const remedy = `raftchart mapreduce worker --cluster ${addresses}`;
  return `no task has started yet: if there are no workers, start some with "${remedy}"`;
}

export type ProgressDisplay = Display<JobProgress>;

/** Creates a display that redraws in place on a terminal, and prints plain lines otherwise. */
export function progressDisplay(output: TerminalOutput): ProgressDisplay {
  if (output.isTTY !== true) return new StageChangePrinter(output);
  return new ThrottledLines(output, (progress, width) =>
    jobProgressLines(progress).map((line) => line.slice(0, width)),
  );
}

class StageChangePrinter implements ProgressDisplay {
  readonly #output: TerminalOutput;
  #lastJobState: unknown;

  constructor(output: TerminalOutput) {
    this.#output = output;
  }

  update({ state, stages }: JobProgress): void {
    if (state === this.#lastJobState) return;
    this.#lastJobState = state;
    const counts = stages.map(({ stage, waiting, running, done }) => {
      return `${stage} ${done} of ${waiting + running + done}`;
    });
    this.printLine(`${state}: ${counts.join(', ')}`);
  }

  printLine(line: string): void {
    this.#output.write(`${line}\n`);
  }

  close(): void {}
}
