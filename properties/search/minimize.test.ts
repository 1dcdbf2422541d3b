import { expect, it } from 'vitest';
import { benignGroups } from '../../sim/groups/groupsSchedule.js';
import { minimize } from './minimize.js';

it('returns a failing schedule even if the failure depends on the length of the run', () => {
  const violation = { law: 'Any', sentence: '', detail: '', at: 100, server: 's1' };
  const smallest = minimize(benignGroups(['west'], 1, 500), ({ forMs }) =>
    forMs === 500 ? violation : undefined,
  );
  expect(smallest.forMs).toBe(500);
});
