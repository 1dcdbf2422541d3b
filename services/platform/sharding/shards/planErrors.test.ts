import { describe, expect, it } from 'vitest';
import { type PlanErrorCode, planErrorCodeOf, planErrors } from './planErrors.js';

/** The texts of 0.3.0, for the arguments `east` and `west`. */
const releasedTexts: Readonly<Record<PlanErrorCode, string>> = {
  alreadyJoined: 'east has joined already',
  plannerUnreachable: 'cannot reach east, which holds the plan: west',
  notPlanner: 'group east has the plan: ask there',
  noPlan: 'this group is not the planner and knows no plan',
  planChanged: 'cancel: the plan has changed meanwhile',
  planNotCompared: 'east was recovered, and has not yet compared its plan with west',
  needsUpgrade: 'east has a server that is down or older than 0.3.0; start and upgrade all of them',
  groupUnreachable: 'east does not answer: west',
};

describe('an error of a plan change', () => {
  it.each(Object.keys(planErrors) as PlanErrorCode[])('keeps the text and code %s', (code) => {
    expect(planErrors[code]('east', 'west')).toBe(releasedTexts[code]);
    expect(planErrorCodeOf(releasedTexts[code])).toBe(code);
  });

  it('has its own code, and not that of an error which it quotes', () => {
    const text = planErrors.plannerUnreachable('east', planErrors.groupUnreachable('east'));
    expect(planErrorCodeOf(text)).toBe('plannerUnreachable');
  });

  it('has no code if no client acts on it', () => {
    expect(planErrorCodeOf('lose: no group would be left')).toBeUndefined();
  });
});
