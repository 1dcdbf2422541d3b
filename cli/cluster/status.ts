/** `raftchart status`: what servers say of themselves, once or again and again. */
import process from 'node:process';
import { repeatUntilAborted } from '../polling.js';
import { LinesInPlace } from '../terminal/linesInPlace.js';
import { StopSignals } from '../terminal/stopSignals.js';
import { answersOf, refusalAmong, type ServerAnswer, type ServersOptions } from './serverAnswer.js';
import { statusDocument, statusTable } from './statusTable.js';

/** Which servers are asked, and how it is shown. */
export interface StatusOptions extends ServersOptions {
  /** One JSON document instead of a table. */
  readonly json?: boolean;
  /** Every second, until a signal comes or nobody reads it any more. */
  readonly watch?: boolean;
}

/** So often `--watch` asks, ms; a server that takes longer to answer is shown as down. */
const watchMs = 1_000;

/**
 * Prints a line for each server. Rejects with a Refusal if one does not answer, unless it watches:
 * then it ends well, with a signal, or when whoever has read its output is gone.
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
      // Whoever reads lines wants the header once.
      const isHeaded = round > 0 && options.json !== true;
      for (const line of lines.slice(isHeaded ? 1 : 0)) console.log(line);
    },
  );
  stop.forget();
}

function linesOf({ json }: StatusOptions, answers: readonly ServerAnswer[]): string[] {
  return json === true ? [JSON.stringify(statusDocument(answers))] : statusTable(answers);
}
