/**
 * `raftchart explore`: visits every state that a small cluster can reach within bounds, and prints
 * a shortest counterexample if one violates an invariant.
 */
import process from 'node:process';
import type { Bounds } from '../../sim/explore/bounds.js';
import { type Exploration, explore as search } from '../../sim/explore/explore.js';
import { PrefixError } from '../../sim/explore/prefix.js';
import { inputText } from '../inputFile.js';
import { Refusal } from '../refusal.js';
import { LinesInPlace } from '../terminal/linesInPlace.js';
import { depthLine, explorationDocument, explorationLines } from './explorationReport.js';

/** The initial state and the limits of the search; see {@link Bounds}. */
export interface ExploreOptions extends Partial<Omit<Bounds, 'milliseconds'>> {
  readonly servers: number;
  /** A file of actions to take first, one per line, in the format of a trace. */
  readonly prefix?: string;
  /** Makes writes durable in a separate action. */
  readonly slowDisk?: boolean;
  /** Time limit, in seconds. */
  readonly seconds: number;
  readonly json?: boolean;
}

/**
 * Prints the result, with exit code 1 for a violation. Rejects with a `Refusal` for a bad prefix.
 */
export async function explore(options: ExploreOptions): Promise<void> {
  const exploration = runExploration(options);
  if (options.json === true) console.log(JSON.stringify(explorationDocument(exploration)));
  else for (const line of explorationLines(exploration)) console.log(line);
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
      onDepth: (progress) => statusLine?.draw([depthLine(progress)]),
    });
  } catch (error) {
    if (!(error instanceof PrefixError)) throw error;
    throw new Refusal(`${file}: ${error.message}`, { exitCode: 2, cause: error });
  } finally {
    statusLine?.draw([]);
  }
}
