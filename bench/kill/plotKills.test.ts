import { describe, expect, it } from 'vitest';
import { slow } from '../../properties/evidence/testSupport/sampling.js';
import { themes } from '../plotTheme.js';
import { killRows, plotKills } from './plotKills.js';
import type { ProcessFault, Round } from './rounds.js';
import { gapsOfRounds } from './rounds.js';

const roundMs = 2_000;

function round(number: number, fault: ProcessFault = 'kill leader'): Round {
  const beganMs = number * roundMs;
  const observations = {
    leaderBefore: 's1 in 2',
    leaderAfter: 's2 in 3',
    recoveredMs: beganMs + 700,
    stallMs: 1,
  };
  const plan = { fault, number, quietMs: 0, follower: 0 };
  return { ...plan, ...observations, beganMs, endedMs: beganMs + roundMs };
}

/** Plots three acknowledgements per ms, with a gap of 300 ms after each kill. */
function plotOf(rounds: readonly Round[], theme = themes.light): string {
  const times = Array.from({ length: (rounds.length + 2) * roundMs * 3 }, (_, i) => i / 3);
  const isGap = (ms: number) => ms % roundMs > 0 && ms % roundMs < 300;
  const acknowledgedMs = times.filter((ms) => !isGap(ms));
  return plotKills(killRows(acknowledgedMs, gapsOfRounds(rounds, acknowledgedMs)), theme);
}

const twentyRounds = Array.from({ length: 20 }, (_, i) => round(i + 1));

describe('the plot', () => {
  it('has one labelled row with its gap for each leader kill', slow, () => {
    const text = plotOf([...twentyRounds, round(21, 'stop leader')]);
    expect(text.match(/>kill \d+</gu)).toHaveLength(20);
    expect(text.match(/>300 ms</gu)).toHaveLength(20);
    expect(text.match(/class="ink"/gu)).toHaveLength(20);
  });

  it('is deterministic, small and self-contained', slow, () => {
    const text = plotOf(twentyRounds);
    expect(plotOf(twentyRounds)).toBe(text);
    expect(text.length).toBeLessThan(100_000);
    expect(text).not.toMatch(/<script|href|url\(|@import|NaN|undefined/u);
  });

  it('has a text alternative for screen readers', () => {
    const text = plotOf(twentyRounds);
    expect(text).toMatch(/<title id="title">kill -9 of the leader, 20 times: .*median 300 ms/u);
    expect(text).toContain('Kill 7: nothing acknowledged for 300 ms.');
    expect(text).toContain('role="img" aria-labelledby="title description"');
  });

  it('differs between light and dark only in its colours', slow, () => {
    const withoutColours = (text: string) => text.replaceAll(/#[0-9a-f]{6}/gu, '');
    const [light, dark] = [plotOf(twentyRounds), plotOf(twentyRounds, themes.dark)];
    expect(light).not.toBe(dark);
    expect(withoutColours(light)).toBe(withoutColours(dark));
  });

  it('handles a single kill, and a run without acknowledgements', () => {
    const onlyRound = round(1);
    expect(plotOf([onlyRound])).toContain('kill -9 of the leader, once');
    expect(plotKills(killRows([], gapsOfRounds([onlyRound], [])), themes.light)).not.toMatch(
      /NaN|Infinity/u,
    );
  });

  it('ends a row at the next kill', () => {
    const [first, second] = [round(1), { ...round(2), beganMs: 3_000, endedMs: 5_000 }];
    const text = plotOf([{ ...first, endedMs: 3_000 }, second]);
    const widths = [...text.matchAll(/ d="M0 0([^"]*)z"/gu)].map(([, path = '']) =>
      [...path.matchAll(/h(\d+)/gu)].reduce((sum, [, run]) => sum + Number(run), 0),
    );
    expect(widths).toEqual([125, 175]);
  });
});
