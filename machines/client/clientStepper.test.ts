import { expect, it } from 'vitest';
import { rule } from '../xstate/rule.js';
import { clientMachine } from './client.js';
import { createClientStepper } from './clientStepper.js';

it('a step throws the error of its rule', () => {
  const keepTime = rule(() => {
    throw new Error('broken rule');
  });
  const stepper = createClientStepper({}, clientMachine.provide({ actions: { keepTime } }));
  expect(() => stepper.step({ type: 'wake', atMs: 0 })).toThrow('broken rule');
});
