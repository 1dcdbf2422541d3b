import { expect, it } from 'vitest';
import { ScriptCosts } from './scriptCosts.js';

it('remembers the costs of at most 1,024 scripts', () => {
  const costs = new ScriptCosts({ monotonicMs: () => 0 });
  costs.onAdmitted(0);
  for (let id = 1; id < 1_024; id++) costs.onAdmitted(id)(1);
  expect(costs.backlogMsOf(0)).toBe(10);
  costs.onAdmitted(1_024);
  expect([costs.backlogMsOf(0), costs.backlogMsOf(1_024)]).toEqual([0, 10]);
});
