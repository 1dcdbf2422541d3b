/** The client operations of a run, as bars from call to return with their linearization points. */
import type { Operation } from '../run.js';
import type { Film } from './film.js';
import { inputWords, textOf } from './words.js';

export interface Bar {
  readonly client: number;
  /** The display row. Each client has one, or more if its operations overlap. */
  readonly row: number;
  readonly title: string;
  readonly output?: string;
  readonly from: number;
  /** Omitted if the operation is still pending. */
  readonly to?: number;
  readonly outcome: 'done' | 'notDone' | 'unknown';
  /** The linearization point, in virtual ms. */
  readonly moment?: number;
  /** Set if no linearization explains the result. */
  readonly isStuck?: true;
}

/** Returns one bar for each operation, in history order. */
export function barsOf({ run: { history }, linearization }: Film): Bar[] {
  const rows = rowsOf(history);
  return history.map((operation, place) => {
    const { client, input, called, returned, output, outcome } = operation;
    const moment = linearization?.moments.get(place);
    return {
      client,
      row: rows[place]!,
      title: inputWords(input),
      ...(output !== undefined && { output: textOf(output) }),
      from: called,
      ...(returned !== undefined && { to: returned }),
      outcome,
      ...(moment !== undefined && { moment }),
      ...(linearization?.stuckAt.includes(place) && { isStuck: true as const }),
    };
  });
}

/** Assigns each operation the first free row of its client. Clients are sorted by number. */
function rowsOf(history: readonly Operation[]): number[] {
  const free = new Map<number, number[]>();
  const inner = history.map(({ client, called, returned = Number.POSITIVE_INFINITY }) => {
    const ends = free.get(client) ?? [];
    free.set(client, ends);
    const at = ends.findIndex((end) => end <= called);
    const row = at < 0 ? ends.length : at;
    ends[row] = returned;
    return row;
  });
  const firsts = new Map<number, number>();
  let next = 0;
  for (const client of [...free.keys()].sort((a, b) => a - b)) {
    firsts.set(client, next);
    next += free.get(client)!.length;
  }
  return history.map(({ client }, place) => firsts.get(client)! + inner[place]!);
}
