/** Checks that the MapReduce invariant detects each mutant of the job machine. */
import { describe, expect, it } from 'vitest';
import type { Job } from './job/job.js';
import { mapReduceMutants } from './testSupport/mapReduceMutants.fixture.js';
import { checkJob, type JobSchedule, simulateJob } from './testSupport/simulatedJob.fixture.js';

/** Short jobs whose workers crash, stall and send duplicate reports. */
const withWorkerFaults: readonly JobSchedule[] = [1, 2].map((seed) => ({
  seed,
  windows: [{ at: 2_600, dur: 500, fault: { kind: 'crash', server: 'leader' } }],
  mishaps: [
    // In the middle of the worker's first task.
    { kind: 'dies', worker: 1, at: 600 },
    { kind: 'stands', worker: 0, at: 900 + 100 * seed, dur: 2_500 },
    { kind: 'repeats', worker: 1, at: 1_200 },
    { kind: 'repeats', worker: 2, at: 1_300 },
    { kind: 'dies', worker: 2, at: 1_400 + 150 * seed },
    { kind: 'repeats', worker: 1, at: 2_500 },
  ],
  workMs: [600, 1_200, 800],
}));

/** Two records that always make the map function fail, and one that fails only once. */
const bad: JobSchedule['bad'] = [
  { file: 0, line: 1, kind: 'throws' },
  { file: 3, line: 1, kind: 'ends' },
  { file: 1, line: 0, kind: 'throwsOnce' },
];
const withBadRecords: readonly JobSchedule[] = [true, false].map((isSkipping) => ({
  seed: 3,
  windows: [],
  mishaps: [],
  workMs: [100, 200],
  bad,
  isSkipping,
}));

async function firstViolation(machine?: Job): Promise<string | undefined> {
  for (const schedule of [...withWorkerFaults, ...withBadRecords]) {
    const untilMs = schedule.bad === undefined ? 30_000 : 10_000;
    const end = await simulateJob(schedule, { untilMs, ...(machine && { machine }) });
    const violation = checkJob(end, schedule);
    if (violation !== undefined) return violation;
  }
  return undefined;
}

describe('the invariant of a job', () => {
  it('holds for the unmodified machine', async () => {
    expect(await firstViolation()).toBeUndefined();
  });

  it.each(Object.entries(mapReduceMutants))('detects that %s', async (_, machine) => {
    expect(await firstViolation(machine)).toBeDefined();
  });
});
