import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Status } from '../../../actors/observing/status.js';
import type { TerminalOutput } from '../../terminal/redrawLines.js';
import type { ServerRow } from './clusterTable.js';
import { createDisplay } from './display.js';

/** A fake terminal that supports moving the cursor up and clearing the rest of the screen. */
class Screen implements TerminalOutput {
  readonly isTTY = true;
  readonly columns = 80;
  lines: string[] = [''];
  #row = 0;
  writes = 0;

  write(text: string): void {
    this.writes++;
    const escape = String.fromCodePoint(27);
    for (const part of text.split(new RegExp(`(\\n|\\r|${escape}\\[\\d*[AJ])`, 'u'))) {
      if (part === '\n') this.lines[++this.#row] ??= '';
      else if (part.startsWith(`${escape}[`) && part.endsWith('A'))
        this.#row -= Number(part.slice(2, -1));
      else if (part.endsWith('J')) this.lines.splice(this.#row, Infinity, '');
      else if (part !== '\r') this.lines[this.#row] += part;
    }
  }
}

function rows(leader: number, term: number, state: ServerRow['state'] = 'up'): ServerRow[] {
  return [1, 2, 3].map((i) => {
    const role = i === leader ? 'leader' : 'follower';
    const status = { role, term, commitIndex: 0, lastApplied: 0 } as Status;
    return {
      id: `s${i}`,
      pid: i,
      address: `127.0.0.1:700${i}`,
      folder: `data/s${i}`,
      state,
      status,
    };
  });
}

describe('the output of start on a terminal', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it('is one table that is redrawn in place, below the permanent lines', () => {
    const screen = new Screen();
    const display = createDisplay(screen);
    display.printLine('welcome');
    display.update(rows(1, 2));
    vi.advanceTimersByTime(1_000);
    display.printLine('s3 is down');
    display.update(rows(2, 3));
    vi.advanceTimersByTime(1_000);
    const text = screen.lines.map((line) => line.replaceAll(/ +/gu, ' '));
    expect(text).toEqual([
      'welcome',
      's3 is down',
      '',
      'SERVER PROCESS REDIS CLIENTS ROLE TERM COMMIT APPLIED FOLDER',
      's1 1 127.0.0.1:7001 follower 3 0 0 data/s1',
      's2 2 127.0.0.1:7002 leader 3 0 0 data/s2',
      's3 3 127.0.0.1:7003 follower 3 0 0 data/s3',
      '',
    ]);
  });

  it('is redrawn at most a few times per second, and only on change', () => {
    const screen = new Screen();
    const display = createDisplay(screen);
    for (let ms = 0; ms < 1_000; ms++) {
      display.update(rows(1, ms));
      vi.advanceTimersByTime(1);
    }
    expect(screen.writes).toBeLessThanOrEqual(5);
    display.update(rows(1, 1_000));
    vi.advanceTimersByTime(1_000);
    const { writes } = screen;
    display.update(rows(1, 1_000));
    vi.advanceTimersByTime(1_000);
    expect(screen.writes).toBe(writes);
  });

  it('shows the latest state when closed, and leaves no timer', () => {
    const screen = new Screen();
    const display = createDisplay(screen);
    display.update(rows(1, 2));
    display.close();
    expect(screen.lines.join('\n')).toContain('leader');
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe('the output of start without a terminal', () => {
  it('is a line when all servers are up with a leader, and a line for each new leader', () => {
    const lines: string[] = [];
    const display = createDisplay({ write: (text) => lines.push(text) });
    display.update(rows(0, 0, 'starting'));
    display.update(rows(0, 1));
    display.update(rows(1, 2));
    display.update(rows(1, 2));
    display.update(rows(0, 2));
    display.update(rows(3, 4));
    expect(lines).toEqual([
      'all servers are up: s1 is process 1, s2 is process 2, s3 is process 3; s1 leads in term 2\n',
      's3 leads in term 4\n',
    ]);
  });

  it('names the leader of each group if there are several', () => {
    const lines: string[] = [];
    const display = createDisplay({ write: (text) => lines.push(text) });
    const rowsWithLeaders = (firstLeader: number, secondLeader: number): ServerRow[] => {
      const second = rows(secondLeader, 5);
      return rows(firstLeader, 2).map((row, i) => {
        const groups = { main: row.status!, 'main/2': second[i]!.status! };
        return { ...row, groups };
      });
    };
    display.update(rowsWithLeaders(1, 0));
    display.update(rowsWithLeaders(1, 2));
    display.update(rowsWithLeaders(1, 3));
    expect(lines).toEqual([
      'all servers are up: s1 is process 1, s2 is process 2, s3 is process 3; ' +
        's1 leads main in term 2, s2 leads main/2 in term 5\n',
      's3 leads main/2 in term 5\n',
    ]);
  });

  it('prefers the leader with the highest term to a deposed one', () => {
    const lines: string[] = [];
    const display = createDisplay({ write: (text) => lines.push(text) });
    display.update([...rows(1, 2), ...rows(3, 3)]);
    expect(lines[0]).toContain('s3 leads in term 3');
  });
});
