/** Tests of the schedule generator's options. */
import { describe, expect, it } from 'vitest';
import type { FaultKind } from '../../sim/faults/fault.js';
import { sample } from './fastCheckRuns.js';
import { schedules } from './schedules.js';

describe('the schedule generator', () => {
  it('accepts a single cluster size as a number', () => {
    const sampleSchedules = (servers: number | readonly number[]) =>
      sample(schedules({ servers }), { seed: 1, numRuns: 5 });
    expect(sampleSchedules(4).map(({ servers }) => servers)).toEqual([4, 4, 4, 4, 4]);
    expect(sampleSchedules(4)).toEqual(sampleSchedules([4]));
  });

  it('rejects an unknown fault kind by name', () => {
    const wrong = ['crash', 'rain'] as readonly string[] as readonly FaultKind[];
    expect(() => schedules({ faults: wrong })).toThrow(TypeError);
    expect(() => schedules({ faults: wrong })).toThrow('unknown fault kind "rain"; the kinds are');
  });
});
