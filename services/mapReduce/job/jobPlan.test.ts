import { describe, expect, it } from 'vitest';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { mapTaskCount, planLimits, splitOf, validateJobPlan } from './jobPlan.js';

describe('a plan', () => {
  const files = [
    { name: 'empty', bytes: 0 },
    { name: 'small', bytes: 10 },
    { name: 'large', bytes: 25 },
  ];
  const plan = { ...examplePlan({ splitBytes: 10 }), files };

  it('has a task for each file, and more for a large one', () => {
    expect(mapTaskCount(plan)).toBe(5);
    expect([0, 1, 2, 3, 4].map((task) => splitOf(plan, task))).toEqual([
      { name: 'empty', from: 0, to: 0 },
      { name: 'small', from: 0, to: 10 },
      { name: 'large', from: 0, to: 10 },
      { name: 'large', from: 10, to: 20 },
      { name: 'large', from: 20, to: 25 },
    ]);
    expect(() => splitOf(plan, 5)).toThrow('out of range (5 tasks)');
  });

  it.each([
    [{ files: 0 }, 'no input'],
    [{ reduceCount: 0 }, 'reduceCount'],
    [{ reduceCount: planLimits.reduceCountMax + 1 }, 'at most'],
    [{ attemptsMax: 0.5 }, 'attemptsMax'],
    [{ files: planLimits.mapTasksMax + 1 }, 'too many'],
    [{ files: 100_000 }, 'characters'],
  ])('is rejected with %o', (overrides, reason) => {
    expect(validateJobPlan(examplePlan(overrides))).toContain(reason);
  });

  it('is valid with the defaults', () => {
    expect(validateJobPlan(examplePlan())).toBeUndefined();
  });
});
