import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { benign } from '../../../../sim/schedule.js';
import { GuidedCases } from './guidedCases.js';

it('mutates only cases that reached something new, and leaves lasting faults alone', () => {
  const lasting = { at: 1, dur: 9_000, fault: { kind: 'crash', server: 0 } } as const;
  const brief = { ...lasting, at: 500, dur: 10 };
  const schedules = fc.nat().map((command) => ({
    ...benign(3, 1_000),
    windows: [lasting, brief],
    load: [{ at: 100, client: 0, command }],
  }));
  const cases = new GuidedCases(schedules, 1);
  const first = cases.next();
  const others = Array.from({ length: 59 }, (_, n) => {
    const testCase = n === 0 ? first : cases.next();
    cases.record(testCase, ['the same situation']);
    return testCase;
  }).slice(1);
  const mutations = others.filter(({ schedule }) => schedule.load === first.schedule.load);
  expect(mutations).toHaveLength(19);
  expect(mutations.some(({ schedule }) => schedule.windows.length === 3)).toBe(true);
  for (const { schedule } of mutations)
    expect(schedule.windows.filter(({ dur }) => dur > 10)).toEqual([lasting]);
});
