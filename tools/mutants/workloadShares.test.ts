import { expect, it } from 'vitest';
import { workloadShares } from './workloadShares.js';

it('divides the time among the searches first, and then among their workloads', () => {
  const executions = { raft: 100, 'clients/web': 36, 'clients/lease': 64 };
  expect(Object.fromEntries(workloadShares(new Map(Object.entries(executions))))).toEqual({
    raft: 1 / 2,
    'clients/web': 3 / 14,
    'clients/lease': 4 / 14,
  });
});

it('components get a quarter of the time, unless nothing else executes the branch', () => {
  const component = ['components/a', 1e9] as const;
  expect([...workloadShares(new Map([component, ['layers/moves', 1]])).values()]).toEqual([
    0.25, 0.75,
  ]);
  expect([...workloadShares(new Map([component])).values()]).toEqual([1]);
});
