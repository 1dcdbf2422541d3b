import { expect, it } from 'vitest';
import { playRollbacks } from './rollbackPrograms.js';

it('a lost group that holds a plan which the planner has missed stops serving', () => {
  expect(playRollbacks(30_316_662)).toBeUndefined();
});
