/** `raftchart explore`: searches a small cluster's states for the shortest path to a violation. */
import process from 'node:process';
import type { Bounds } from '../../sim/explore/bounds.js';
import { type Exploration, PrefixError, explore as search } from '../../sim/explore/explore.js';
import { badInput } from '../cliError.js';
import { inputText } from '../inputFile.js';
import { type JsonOption, printResult } from '../terminal/printResult.js';
import { LinesInPlace } from '../terminal/redrawLines.js';
import { formatNumber } from './simulationReport.js';

const endReasons: Readonly<Record<Exploration['end'], string>> = {
  exhausted: 'the search is complete within its bounds',
  depth: 'stopped at the depth limit',
  states: 'stopped at the state limit',
  milliseconds: 'stopped at the time limit',
  broken: '',
};

export function explorationLines(exploration: Exploration): string[] {
  const statistics = [searchSizeLine(exploration), ...coverageLines(exploration)];
  return [...verdictLines(exploration), ...prunedLines(exploration), ...statistics];
}

export function explorationDocument(exploration: Exploration): object {
  const { milliseconds, ...rest } = exploration;
  return { ok: exploration.violation === undefined, ...rest, wallMs: Math.round(milliseconds) };
}

function verdictLines({ end, states, violation }: Exploration): string[] {
  if (violation === undefined) {
    return [`No invariant was violated in ${formatNumber(states)} states: ${endReasons[end]}.`];
  }
  const { law, detail, trace } = violation;
  const width = String(trace.length).length;
  const steps = trace.map((line, i) => `  ${String(i + 1).padStart(width)} ${line}`);
  return [`${law} is violated: ${detail}.`, ...steps];
}

function prunedLines({ cuts }: Exploration): string[] {
  const parts = Object.entries(cuts).map(([bound, count]) => `${formatNumber(count)} by ${bound}`);
  return parts.length === 0 ? [] : [`Pruned by bounds: ${parts.join(', ')}.`];
}

function searchSizeLine(exploration: Exploration): string {
  const { states, steps, depth, serverStates, messages, milliseconds } = exploration;
  const { statesPerSecond, tableBytes, frontierBytes } = exploration;
  const megabytes = Math.ceil((tableBytes + frontierBytes) / 2 ** 20);
  return (
    `${formatNumber(states)} cluster states from ${formatNumber(serverStates)} server states and ` +
    `${formatNumber(messages)} messages, ${formatNumber(steps)} actions, depth ${depth}; ` +
    `${(milliseconds / 1_000).toFixed(1)} s, ${formatNumber(statesPerSecond)} states/s, ` +
    `${Math.round(tableBytes / states)} bytes per state, ${megabytes} MiB in total.`
  );
}

function coverageLines({ sometimes }: Exploration): string[] {
  const missed = Object.entries(sometimes).flatMap(([name, count]) => (count === 0 ? name : []));
  return missed.length === 0 ? [] : [`Never seen: ${missed.join('; ')}.`];
}

/** The initial state and the limits of the search; see {@link Bounds}. */
export interface ExploreOptions extends Partial<Omit<Bounds, 'milliseconds'>>, JsonOption {
  readonly servers: number;
  /** A file of actions to take before the search, one per line as in a printed trace. */
  readonly prefix?: string;
  /** Whether disk writes complete in a separate, later step of the search instead of at once. */
  readonly slowDisk?: boolean;
  /** Time limit, in seconds. */
  readonly seconds: number;
}

/** Runs the search and prints the result. A violation sets exit code 1. */
export async function explore(options: ExploreOptions): Promise<void> {
  const exploration = runExploration(options);
  printResult(options, explorationDocument(exploration), explorationLines(exploration));
  process.exitCode = exploration.violation === undefined ? 0 : 1;
}

function runExploration(options: ExploreOptions): Exploration {
  const { servers, prefix: file, slowDisk, seconds, json: _, ...bounds } = options;
  const prefix = file === undefined ? [] : inputText(file).split('\n');
  const statusLine = process.stderr.isTTY ? new LinesInPlace(process.stderr) : undefined;
  try {
    return search({
      servers,
      prefix,
      disk: slowDisk === true ? 'slow' : 'instant',
      bounds: { ...bounds, milliseconds: seconds * 1_000 },
      nowMs: () => performance.now(),
      onDepth: ({ depth, states }) =>
        statusLine?.draw([`depth ${depth}, ${formatNumber(states)} states`]),
    });
  } catch (error) {
    if (!(error instanceof PrefixError)) throw error;
    throw badInput(`${file}: ${error.message}`, error);
  } finally {
    statusLine?.draw([]);
  }
}
