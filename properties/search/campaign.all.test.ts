import { describe, expect, it } from 'vitest';
import type { Law } from '../../sim/law.js';
import type { Run } from '../../sim/run.js';
import { search } from './assertLaws.js';
import { type Campaign, type Case, campaign, clearest, drawn, merged } from './campaign.js';
import { play } from './play.js';
import { schedules } from './schedules.js';

const smallSchedules = schedules({ forMs: 900, windowsMax: 8, loadMax: 20 });

function runCampaign(options: Partial<Parameters<typeof campaign<number>>[0]>): Campaign {
  const steps = campaign({ schedules: smallSchedules, play, runs: 9, seed: 5, ...options });
  let last: Campaign | undefined;
  for (const partial of steps) last = partial;
  return last!;
}

const passedRun = play(drawn(smallSchedules, 5, 0));

/** Reports a violation if a client sends an odd number. That needs no simulation of the case. */
function playOdd(testCase: Case): Run {
  const run = { ...passedRun, ...testCase };
  const odd = testCase.schedule.load.find(({ command = 0 }) => command % 2 === 1);
  const sentence = 'No client sends an odd number.';
  if (odd === undefined) return run;
  const violation = { law: 'Evenness', sentence, detail: 'odd', at: odd.at, server: 's1' };
  return { ...run, ok: false, violations: [violation] };
}

describe('a campaign', () => {
  it('is determined by its seed', () => {
    const once = runCampaign({ runs: 6 });
    expect(runCampaign({ runs: 6 })).toEqual(once);
    expect(once).toMatchObject({ ok: true, seed: 5, runs: 6, failures: [], broken: {} });
    expect(runCampaign({ runs: 6, seed: 6 }).digest).not.toBe(once.digest);
    expect(once.events).toBeGreaterThan(1_000);
  });

  it('gives exactly the same result when split across machines', () => {
    // A small budget, because partly shrunk failures must match too.
    const shrinkRunsMax = 12;
    for (const player of [play, playOdd]) {
      const whole = runCampaign({ play: player, shrinkRunsMax });
      const shards = [0, 1, 2].map((index) =>
        runCampaign({ play: player, shrinkRunsMax, shard: { index, of: 3 } }),
      );
      expect(shards.map(({ runs }) => runs)).toEqual([3, 3, 3]);
      expect(merged(shards)).toEqual(whole);
      expect(merged([shards[2]!, merged([shards[1]!, shards[0]!])])).toEqual(whole);
    }
  });

  it('generates each run from the seed and the run number alone', () => {
    expect(drawn(smallSchedules, 5, 3)).toEqual(drawn(smallSchedules, 5, 3));
    const seeds = Array.from({ length: 200 }, (_, number) => drawn(smallSchedules, 5, number).seed);
    expect(new Set(seeds).size).toBe(200);
  });

  it('keeps the first failures, each shrunk, and shows the shortest', () => {
    const { ok, broken, failures } = runCampaign({ play: playOdd });
    expect(ok).toBe(false);
    expect(broken.Evenness).toBeGreaterThan(3);
    expect(failures.map(({ run }) => run)).toEqual(
      failures.map(({ run }) => run).toSorted((a, b) => a - b),
    );
    expect(failures).toHaveLength(3);
    for (const failure of failures) {
      const { schedule } = failure.case;
      expect([schedule.windows, schedule.load.length, failure.violation.law]).toEqual([
        [],
        1,
        'Evenness',
      ]);
    }
    const long = { ...failures[0]!, case: drawn(smallSchedules, 5, 0) };
    expect(clearest({ ...runCampaign({ runs: 1 }), failures: [long, failures[1]!] })).toBe(
      failures[1],
    );
    expect(clearest(runCampaign({ runs: 1 }))).toBeUndefined();
  });
});

describe('a search', () => {
  it('stops after three failures, and reports the one with the shortest schedule', () => {
    const alwaysViolated: Law = {
      name: 'Silence',
      sentence: 'No server starts.',
      watch: () => ({ sometimes: {}, started: () => 'a server started' }),
    };
    const { runs, found } = search({ laws: [alwaysViolated], runs: 9, seed: 3, shrinkRunsMax: 0 });
    expect(runs).toBe(3);
    const sizes = [0, 1, 2].map((number) => {
      const { windows, load } = drawn(schedules(), 3, number).schedule;
      return windows.length + load.length;
    });
    expect(sizes.indexOf(Math.min(...sizes))).toBeGreaterThan(0);
    expect(found!.run).toBe(sizes.indexOf(Math.min(...sizes)));
  });
});
