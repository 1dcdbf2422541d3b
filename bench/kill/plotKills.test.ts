import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { killRows, rowsOf, rowsText } from './killRows.js';
import { plotKills } from './plotKills.js';
import { themes } from './plotTheme.js';
import { gapsOfRounds } from './roundGaps.js';
import type { Fault, Round } from './rounds.js';

const roundMs = 2_000;

function round(number: number, fault: Fault = 'kill leader'): Round {
  const beganMs = number * roundMs;
  const noted = { before: 's1 in 2', after: 's2 in 3', wholeMs: beganMs + 700, stallMs: 1 };
  const plan = { fault, number, quietMs: 0, follower: 0 };
  return { ...plan, ...noted, beganMs, endedMs: beganMs + roundMs };
}

/** Plots three acknowledgements per ms, with a gap of 300 ms after each kill. */
function plotted(rounds: readonly Round[], theme = themes.light): string {
  const times = Array.from({ length: (rounds.length + 2) * roundMs * 3 }, (_, i) => i / 3);
  const isGap = (ms: number) => ms % roundMs > 0 && ms % roundMs < 300;
  const acknowledgedMs = times.filter((ms) => !isGap(ms));
  return plotKills(killRows(acknowledgedMs, gapsOfRounds(rounds, acknowledgedMs)), theme);
}

const twenty = Array.from({ length: 20 }, (_, i) => round(i + 1));

describe('the plot', () => {
  it('has one labelled row with its gap for each leader kill', () => {
    const text = plotted([...twenty, round(21, 'stop leader')]);
    expect(text.match(/>kill \d+</gu)).toHaveLength(20);
    expect(text.match(/>300 ms</gu)).toHaveLength(20);
    expect(text.match(/class="ink"/gu)).toHaveLength(20);
  });

  it('is deterministic, small and self-contained', () => {
    const text = plotted(twenty);
    expect(plotted(twenty)).toBe(text);
    expect(text.length).toBeLessThan(100_000);
    expect(text).not.toMatch(/<script|href|url\(|@import|NaN|undefined/u);
  });

  it('has a text alternative for screen readers', () => {
    const text = plotted(twenty);
    expect(text).toMatch(/<title id="title">kill -9 of the leader, 20 times: .*median 300 ms/u);
    expect(text).toContain('Kill 7: nothing acknowledged for 300 ms.');
    expect(text).toContain('role="img" aria-labelledby="title description"');
  });

  it('differs between light and dark only in its colours', () => {
    const withoutColours = (text: string) => text.replaceAll(/#[0-9a-f]{6}/gu, '');
    const [light, dark] = [plotted(twenty), plotted(twenty, themes.dark)];
    expect(light).not.toBe(dark);
    expect(withoutColours(light)).toBe(withoutColours(dark));
  });

  it('handles a single kill, and a run without acknowledgements', () => {
    const one = round(1);
    expect(plotted([one])).toContain('kill -9 of the leader, once');
    expect(plotKills(killRows([], gapsOfRounds([one], [])), themes.light)).not.toMatch(
      /NaN|Infinity/u,
    );
  });

  it('ends a row at the next kill', () => {
    const [first, second] = [round(1), { ...round(2), beganMs: 3_000, endedMs: 5_000 }];
    const text = plotted([{ ...first, endedMs: 3_000 }, second]);
    const widths = [...text.matchAll(/ d="M0 0([^"]*)z"/gu)].map(([, path = '']) =>
      [...path.matchAll(/h(\d+)/gu)].reduce((sum, [, run]) => sum + Number(run), 0),
    );
    expect(widths).toEqual([125, 175]);
  });

  it('in the docs matches the measurements stored beside it', () => {
    const at = (name: string) =>
      readFileSync(new URL(`../../docs/pictures/${name}`, import.meta.url), 'utf8');
    const rows = rowsOf(at('kill.jsonl'));
    expect(rowsText(rows)).toBe(at('kill.jsonl'));
    expect(rows).toHaveLength(20);
    for (const [name, theme] of Object.entries(themes)) {
      expect(at(`kill-${name}.svg`), name).toBe(plotKills(rows, theme));
    }
  });
});
