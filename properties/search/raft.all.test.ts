import { readdirSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseSchedule } from '../../sim/format/scheduleFormat.js';
import { requiredSituations } from '../laws/requiredSituations.js';
import { assertLaws, type Case, play } from './assertLaws.js';
import { drawn } from './campaign.js';
import { sample } from './fastCheckRuns.js';
import { faultKinds, schedules } from './schedules.js';

const counterexamples = new URL('../evidence/counterexamples/', import.meta.url);

/** Runs that reach many situations. They go first, which only saves time. */
const richRuns = [
  22, 58, 61, 75, 100, 107, 118, 136, 149, 154, 171, 175, 179, 184, 223, 226, 228, 237, 264,
];

describe('the Raft invariants', () => {
  it('hold under random faults', () => {
    const { missed } = assertLaws({ runs: 12, seed: 1 });
    // A short campaign misses the rare situations.
    expect(missed.length).toBeLessThan(requiredSituations.length / 2);
  });

  it('are all exercised by the 300 runs of a default search', () => {
    const missed = new Set<string>([...requiredSituations, ...faultKinds]);
    for (const run of new Set([...richRuns, ...Array(300).keys()])) {
      if (missed.size === 0) break;
      const { violations, sometimes, faults } = play(drawn(schedules(), 1, run));
      expect(violations, `run ${run}`).toEqual([]);
      for (const name of missed) if (sometimes[name]! > 0 || name in faults) missed.delete(name);
    }
    expect([...missed]).toEqual([]);
  });

  it('are exercised by every kind of fault: each has an effect on its own', () => {
    for (const kind of faultKinds) {
      const singleKind = schedules({ faults: [kind], servers: [5], forMs: 1_500, windowsMax: 12 });
      const cases = sample(fc.record({ schedule: singleKind, seed: fc.nat(2 ** 30) }), {
        seed: 1,
        numRuns: 30,
      });
      const hasEffect = (testCase: Case) =>
        (play(testCase, { laws: [] }).faults[kind]?.mattered ?? 0) > 0;
      expect(cases.some(hasEffect), kind).toBe(true);
    }
  });

  it('hold for a single server, for two, and for seven', () => {
    assertLaws({ runs: 60, seed: 2, servers: [1, 2, 7] });
  });

  it('hold with thrifty leaders, whose runs differ', () => {
    const arbitraryCase = fc.record({ schedule: schedules(), seed: fc.nat(2 ** 30) });
    let differingCount = 0;
    for (const { schedule, seed } of sample(arbitraryCase, { seed: 3, numRuns: 30 })) {
      const settings = { ...schedule.settings, thrifty: true };
      const { violations, digest } = play({ schedule: { ...schedule, settings }, seed });
      expect(violations, `seed ${seed}`).toEqual([]);
      if (differingCount < 10 && digest !== play({ schedule, seed }, { laws: [] }).digest)
        differingCount++;
    }
    expect(differingCount).toBe(10);
  });

  for (const file of readdirSync(counterexamples).filter((name) => name.endsWith('.json'))) {
    it(`hold in the saved run ${file}`, () => {
      const text = readFileSync(new URL(file, counterexamples), 'utf8');
      expect(play(parseSchedule(text, file)).violations).toEqual([]);
    });
  }
});

describe('a run', () => {
  it('is identical for the same schedule and seed', () => {
    const digests = () => {
      const seen: string[] = [];
      for (let seed = 0; seed < 20; seed++) {
        const schedule = {
          servers: 5,
          forMs: 2_000,
          windows: [
            { at: 500, dur: 200, fault: { kind: 'crash', server: 'leader' } as const },
            { at: 900, dur: 300, fault: { kind: 'loss', percent: 20 } as const },
          ],
          load: Array.from({ length: 20 }, (_, n) => ({
            at: 400 + 60 * n,
            client: n % 3,
            command: n,
          })),
          deviations: [],
        };
        seen.push(play({ schedule, seed }).digest);
      }
      return seen;
    };
    const once = digests();
    expect(digests()).toEqual(once);
    expect(new Set(once).size).toBe(once.length);
  });
});
