/** Displays `raftchart start`: a live table on a terminal, or else a line per leader change. */

import type { TerminalOutput } from '../../terminal/redrawLines.js';
import { type Display, ThrottledLines } from '../../terminal/throttledLines.js';
import { clusterTable, roleText, type ServerRow } from './clusterTable.js';

export type ClusterDisplay = Display<readonly ServerRow[]>;

export function createDisplay(output: TerminalOutput): ClusterDisplay {
  if (output.isTTY !== true) return new LeaderChangePrinter(output);
  const hasColor = output.hasColors?.() ?? false;
  return new ThrottledLines(output, (rows, width) => ['', ...clusterTable(rows, width, hasColor)]);
}

class LeaderChangePrinter implements ClusterDisplay {
  readonly #output: TerminalOutput;
  #hasAnnouncedStart = false;
  readonly #leaderLineByGroup = new Map<string, string>();

  constructor(output: TerminalOutput) {
    this.#output = output;
  }

  update(rows: readonly ServerRow[]): void {
    const leaders = describeLeaders(rows);
    const areAllUp = rows.every(({ state }) => state === 'up');
    if (leaders === undefined || (!this.#hasAnnouncedStart && !areAllUp)) return;
    const changes = [...leaders].filter(
      ([group, text]) => this.#leaderLineByGroup.get(group) !== text,
    );
    if (changes.length === 0) return;
    const leaderText = changes.map(([, text]) => text).join(', ');
    const processes = rows.map(({ id, pid }) => `${id} is process ${pid}`).join(', ');
    this.printLine(
      this.#hasAnnouncedStart ? leaderText : `all servers are up: ${processes}; ${leaderText}`,
    );
    this.#hasAnnouncedStart = true;
    for (const [group, text] of changes) this.#leaderLineByGroup.set(group, text);
  }

  printLine(line: string): void {
    this.#output.write(`${line}\n`);
  }

  close(): void {}
}

/** Returns the leader with the highest term. A deposed leader may still report itself as leader. */
export function leaderRow(rows: readonly ServerRow[]): ServerRow | undefined {
  const leaders = rows.filter((row) => roleText(row) === 'leader');
  return leaders.sort((a, b) => b.status!.term - a.status!.term)[0];
}

/** Describes the leader of each Raft group. Returns undefined while any group has no leader. */
function describeLeaders(rows: readonly ServerRow[]): ReadonlyMap<string, string> | undefined {
  const groupNames = [...new Set(rows.flatMap(({ groups = {} }) => Object.keys(groups)))];
  const leaders = new Map<string, string>();
  for (const group of groupNames.length > 1 ? groupNames : ['']) {
    const groupRows = rows.map((row) => ({ ...row, status: row.groups?.[group] ?? row.status }));
    const leader = leaderRow(group === '' ? rows : groupRows);
    if (leader === undefined) return undefined;
    const groupSuffix = group === '' ? '' : ` ${group}`;
    leaders.set(group, `${leader.id} leads${groupSuffix} in term ${leader.status!.term}`);
  }
  return leaders;
}
