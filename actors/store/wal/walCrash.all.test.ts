import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CrashTest, commands } from './walCrash.fuzz.js';

const unlimited = Number.POSITIVE_INFINITY;

describe('a store that crashes repeatedly', () => {
  const variants: readonly [variant: string, segmentRecordsMax: readonly number[], runs: number][] =
    [
      ['small segments', [unlimited], 600],
      ['one-record segments', [1], 200],
      ['varying record limits', [1, unlimited, 2], 200],
    ];
  for (const [variant, segmentRecordsMax, runs] of variants)
    it(`neither loses durable writes nor invents data: ${variant}`, async () => {
      const totals = { opened: 0, torn: 0, durable: 0, inPlace: 0, dropped: 0, restarted: 0 };
      await fc.assert(
        fc.property(commands, (sequence) => {
          const crashTest = new CrashTest(segmentRecordsMax);
          for (const command of sequence) crashTest.perform(command);
          crashTest.end();
          for (const [key, count] of Object.entries(crashTest.counts))
            totals[key as keyof typeof totals] += count;
        }),
        { seed: 1, numRuns: runs },
      );
      // The test is vacuous unless the runs included torn, durable and compacted writes.
      expect(totals.opened).toBeGreaterThan((runs * 5) / 6);
      expect(totals.torn).toBeGreaterThan(runs / 12);
      expect(totals.durable).toBeGreaterThan(runs / 2);
      expect(totals.inPlace).toBeGreaterThan(runs / 3);
      expect(totals.dropped).toBeGreaterThan(runs / 6);
      expect(totals.restarted).toBeGreaterThan(runs / 12);
    });
});
