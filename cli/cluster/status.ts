/**
 * `raftchart status`: prints the status of each server as a table or as JSON, once or repeatedly.
 */
import process from 'node:process';
import { repeatUntilAborted } from '../polling.js';
import { LinesInPlace } from '../terminal/linesInPlace.js';
import { StopSignals } from '../terminal/stopSignals.js';
import { answersOf, refusalAmong, type ServerAnswer, type ServersOptions } from './serverAnswer.js';
import { statusDocument, statusTable } from './statusTable.js';

export interface StatusOptions extends ServersOptions {
  /** Prints one JSON document instead of a table. */
  readonly json?: boolean;
  /** Repeats every second, until a signal arrives or stdout is closed. */
  readonly watch?: boolean;
}

/** Poll interval of `--watch`. A server that takes longer to respond is shown as down. */
const watchMs = 1_000;

/**
 * Prints a line per server. Rejects with a Refusal if a server does not respond, except with
 * `--watch`.
 */
export async function status(options: StatusOptions): Promise<void> {
  if (options.watch === true) return watch(options);
  const answers = await answersOf(options);
  for (const line of linesOf(options, answers)) console.log(line);
  const refusal = refusalAmong(answers);
  if (refusal !== undefined) throw refusal;
}

async function watch(options: StatusOptions): Promise<void> {
  const { stdout } = process;
  const place = stdout.isTTY && options.json !== true ? new LinesInPlace(stdout) : undefined;
  const stop = new StopSignals();
  const unread = new AbortController();
  stdout.once('error', () => unread.abort());
  await repeatUntilAborted(
    watchMs,
    AbortSignal.any([stop.signal, unread.signal]),
    async (round) => {
      const answers = await answersOf(options, watchMs);
      const lines = linesOf(options, answers);
      if (place !== undefined) return place.draw(lines.map((line) => line.slice(0, place.width)));
      // Without a terminal, the header is printed only once.
      const isHeaded = round > 0 && options.json !== true;
      for (const line of lines.slice(isHeaded ? 1 : 0)) console.log(line);
    },
  );
  stop.forget();
}

function linesOf({ json }: StatusOptions, answers: readonly ServerAnswer[]): string[] {
  return json === true ? [JSON.stringify(statusDocument(answers))] : statusTable(answers);
}
