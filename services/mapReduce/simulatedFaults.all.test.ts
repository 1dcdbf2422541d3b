/**
 * MapReduce under simulated faults. Whatever happens to workers and coordinators, a job finishes,
 * each task counts once, and the output equals that of the sequential program.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Fault } from '../../sim/faults/fault.js';
import { jobSchedules, withBadRecords } from '../../testSupport/runs/jobSchedules.js';
import { checkJob, type SimulatedEnd, simulateJob } from './testSupport/simulatedJob.fixture.js';

const mapTasks = 6;
const reduceTasks = 3;

function isLeaderKilled(fault: Fault): boolean {
  return fault.kind === 'crash' && fault.server === 'leader';
}

/** Returns the job's phase at time `ms`. */
function phaseAt({ since }: SimulatedEnd, ms: number): string | undefined {
  return since.findLast(([, begin]) => begin <= ms)?.[0];
}

describe('a job', () => {
  const seen = { reissued: 0, doneTwice: 0, leaderDied: 0, allDied: 0, leftOut: 0, failed: 0 };

  it('finishes with the output of the sequential program, under any faults', async () => {
    await fc.assert(
      fc.property(jobSchedules, async (jobSchedule) => {
        const end = await simulateJob(jobSchedule);
        expect(checkJob(end)).toBeUndefined();
        const { context, done } = end;
        seen.reissued += context.reissues;
        seen.doneTwice += done.mapping - mapTasks + done.reducing - reduceTasks;
        const effective = jobSchedule.windows.filter(
          ({ at: begin }) => phaseAt(end, begin) !== 'done',
        );
        seen.leaderDied += effective.filter(({ fault }) => isLeaderKilled(fault)).length;
        seen.allDied += effective.filter(({ fault }) => fault.kind === 'crashAll').length;
      }),
      { seed: 1, numRuns: 20 },
    );
  });

  it('skips exactly the bad records, or fails if skipping is off', async () => {
    await fc.assert(
      fc.property(withBadRecords, async (jobSchedule) => {
        const end = await simulateJob(jobSchedule, { untilMs: 120_000 });
        expect(checkJob(end, jobSchedule)).toBeUndefined();
        seen.leftOut += end.context.skipped.length;
        seen.failed += Number(end.state === 'failed');
      }),
      { seed: 1, numRuns: 12 },
    );
  });

  it('has exercised every situation in the tests above', () => {
    for (const [situation, count] of Object.entries(seen))
      expect(count, situation).toBeGreaterThan(0);
  });

  describe('whose leader crashes, and then its whole cluster', () => {
    const faultFree = { seed: 1, windows: [], mishaps: [], workMs: [900] };

    it.each<[string, 'mapping' | 'reducing', number]>([
      ['while it maps', 'mapping', 200],
      ['between its maps and its reduces', 'reducing', 0],
      ['while it reduces', 'reducing', 300],
    ])('%s, still finishes', async (_, phase, afterMs) => {
      // Both runs are identical until the first fault.
      const phaseStarts = new Map((await simulateJob(faultFree)).since);
      const at = phaseStarts.get(phase)! + afterMs;
      const outage = { at: at + 300, dur: 800, fault: { kind: 'crashAll', everyMs: 0 } } as const;
      const leader = { at, dur: 200, fault: { kind: 'crash', server: 'leader' } } as const;
      const end = await simulateJob({ ...faultFree, windows: [leader, outage] });
      expect(checkJob(end)).toBeUndefined();
      const times = [at, outage.at, outage.at + outage.dur];
      expect(times.map((ms) => phaseAt(end, ms))).toEqual([phase, phase, phase]);
    });
  });
});
