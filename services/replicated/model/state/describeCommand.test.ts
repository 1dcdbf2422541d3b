import { expect, it } from 'vitest';
import { describeInstanceCommand } from './describeCommand.js';

const target = { machine: 'order', key: '17' };
const pay = { ...target, event: { type: 'pay' } };

it.each([
  [pay, 'event pay for instance 17 of order'],
  [{ duty: 'send', ...target, events: [pay.event] }, 'event pay for instance 17 of order'],
  [{ duty: 'batch', commands: [pay] }, 'batch of 1: event pay for instance 17 of order'],
  [{ duty: 'retry', ...target }, 'retry for instance 17 of order'],
  [{ duty: 'flush' }, 'flush'],
])('describes the command %j', (command, text) => {
  expect(describeInstanceCommand(command)).toBe(text);
});
