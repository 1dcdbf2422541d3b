/** The output of `start`: a live table on a terminal, and otherwise a line per change of leader. */

import type { Output } from '../terminal/linesInPlace.js';
import { Redrawn } from '../terminal/redrawn.js';
import { clusterTable, roleText, type ServerRow } from './clusterTable.js';

export interface Display {
  /** Updates the displayed state of the servers. */
  show(rows: readonly ServerRow[]): void;
  /** Prints a permanent line. */
  say(line: string): void;
  /** Draws the final state and stops updating. */
  close(): void;
}

/** Returns the display that suits the output stream. */
export function displayOn(output: Output): Display {
  return output.isTTY === true ? new LiveTable(output) : new ChangeLines(output);
}

class LiveTable implements Display {
  readonly #redrawn: Redrawn;
  #rows: readonly ServerRow[] = [];

  constructor(output: Output) {
    const hasColor = output.hasColors?.() ?? false;
    this.#redrawn = new Redrawn(output, (width) =>
      this.#rows.length === 0 ? [] : ['', ...clusterTable(this.#rows, width, hasColor)],
    );
  }

  show(rows: readonly ServerRow[]): void {
    this.#rows = rows;
    this.#redrawn.changed();
  }

  say(line: string): void {
    this.#redrawn.say(line);
  }

  close(): void {
    this.#redrawn.close();
  }
}

class ChangeLines implements Display {
  readonly #output: Output;
  #isUp = false;
  /** The last line printed about each group's leader. */
  readonly #leaders = new Map<string, string>();

  constructor(output: Output) {
    this.#output = output;
  }

  show(rows: readonly ServerRow[]): void {
    const leaders = leadersOf(rows);
    if (!this.#isUp && (leaders === undefined || rows.some(({ state }) => state !== 'up'))) return;
    const news = [...(leaders ?? [])].filter(([group, text]) => this.#leaders.get(group) !== text);
    if (news.length === 0) return;
    const leads = news.map(([, text]) => text).join(', ');
    const processes = rows.map(({ id, pid }) => `${id} is process ${pid}`).join(', ');
    this.say(this.#isUp ? leads : `all servers are up: ${processes}; ${leads}`);
    this.#isUp = true;
    for (const [group, text] of news) this.#leaders.set(group, text);
  }

  say(line: string): void {
    this.#output.write(`${line}\n`);
  }

  close(): void {}
}

/** Returns the leader with the highest term. A deposed leader may still claim the role. */
export function leaderOf(rows: readonly ServerRow[]): ServerRow | undefined {
  const leaders = rows.filter((row) => roleText(row) === 'leader');
  return leaders.sort((a, b) => b.status!.term - a.status!.term)[0];
}

/** Describes the leader of each group. Returns undefined while any group has none. */
function leadersOf(rows: readonly ServerRow[]): ReadonlyMap<string, string> | undefined {
  const names = [...new Set(rows.flatMap(({ groups = {} }) => Object.keys(groups)))];
  const leaders = new Map<string, string>();
  for (const group of names.length > 1 ? names : ['']) {
    const inGroup = rows.map((row) => ({ ...row, status: row.groups?.[group] ?? row.status }));
    const leader = leaderOf(group === '' ? rows : inGroup);
    if (leader === undefined) return undefined;
    const what = group === '' ? '' : ` ${group}`;
    leaders.set(group, `${leader.id} leads${what} in term ${leader.status!.term}`);
  }
  return leaders;
}
