import { expect, it } from 'vitest';
import { CannotApply } from './stateMachine.js';

it('CannotApply has its own name, and leaves the outcome unknown', () => {
  const { name, outcome } = new CannotApply('RAFT_STOPPED', 'no');
  expect([name, outcome]).toEqual(['CannotApply', 'unknown']);
});
