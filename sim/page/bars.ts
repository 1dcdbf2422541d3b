/** The client operations of a run, as bars from call to return with their linearization points. */
import type { Operation } from '../run.js';
import type { Film } from './film.js';
import { inputLabel, valueLabel } from './words.js';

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
  return history.map((operation, index) => {
    const { client, input, called, returned, output, outcome } = operation;
    const moment = linearization?.moments.get(index);
    return {
      client,
      row: rows[index]!,
      title: inputLabel(input),
      ...(output !== undefined && { output: valueLabel(output) }),
      from: called,
      ...(returned !== undefined && { to: returned }),
      outcome,
      ...(moment !== undefined && { moment }),
      ...(linearization?.stuckAt.includes(index) && { isStuck: true as const }),
    };
  });
}

/** Assigns each operation the first free row of its client. Clients are sorted by number. */
function rowsOf(history: readonly Operation[]): number[] {
  const rowEndsByClient = new Map<number, number[]>();
  const rowWithinClient = history.map(({ client, called, returned = Number.POSITIVE_INFINITY }) => {
    const ends = rowEndsByClient.get(client) ?? [];
    rowEndsByClient.set(client, ends);
    const freeRow = ends.findIndex((end) => end <= called);
    const row = freeRow < 0 ? ends.length : freeRow;
    ends[row] = returned;
    return row;
  });
  const firstRowByClient = new Map<number, number>();
  let nextRow = 0;
  for (const client of [...rowEndsByClient.keys()].sort((a, b) => a - b)) {
    firstRowByClient.set(client, nextRow);
    nextRow += rowEndsByClient.get(client)!.length;
  }
  return history.map(
    ({ client }, index) => firstRowByClient.get(client)! + rowWithinClient[index]!,
  );
}
