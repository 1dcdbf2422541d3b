/** What the law of a job finds, were the job otherwise. */
import { describe, expect, it } from 'vitest';
import type { Job } from '../services/mapReduce/job/job.js';
import { mapReduceMutants } from '../services/mapReduce/mapReduceMutants.fixture.js';
import {
  type JobSchedule,
  jobFlaw,
  simulateJob,
} from '../services/mapReduce/simulatedJob.fixture.js';

/** Workers that die, come back late and repeat themselves, all in one short job. */
const troubled: readonly JobSchedule[] = [1, 2].map((seed) => ({
  seed,
  windows: [{ at: 2_600, dur: 500, fault: { kind: 'crash', server: 'leader' } }],
  mishaps: [
    // In the middle of its first task.
    { kind: 'dies', worker: 1, at: 600 },
    { kind: 'stands', worker: 0, at: 900 + 100 * seed, dur: 2_500 },
    { kind: 'repeats', worker: 1, at: 1_200 },
    { kind: 'repeats', worker: 2, at: 1_300 },
    { kind: 'dies', worker: 2, at: 1_400 + 150 * seed },
    { kind: 'repeats', worker: 1, at: 2_500 },
  ],
  workMs: [600, 1_200, 800],
}));

/** Records that no map can stand, and one that is only bad by chance. */
const bad: JobSchedule['bad'] = [
  { file: 0, line: 1, kind: 'throws' },
  { file: 3, line: 1, kind: 'ends' },
  { file: 1, line: 0, kind: 'throwsOnce' },
];
const spoilt: readonly JobSchedule[] = [true, false].map((isSkipping) => ({
  seed: 3,
  windows: [],
  mishaps: [],
  workMs: [100, 200],
  bad,
  isSkipping,
}));

async function flawOf(machine?: Job): Promise<string | undefined> {
  for (const schedule of [...troubled, ...spoilt]) {
    const untilMs = schedule.bad === undefined ? 30_000 : 10_000;
    const end = await simulateJob(schedule, { untilMs, ...(machine && { machine }) });
    const flaw = jobFlaw(end, schedule);
    if (flaw !== undefined) return flaw;
  }
  return undefined;
}

describe('the law of a job', () => {
  it('holds', async () => {
    expect(await flawOf()).toBeUndefined();
  });

  it.each(Object.entries(mapReduceMutants))('finds that %s', async (_, machine) => {
    expect(await flawOf(machine)).toBeDefined();
  });
});
