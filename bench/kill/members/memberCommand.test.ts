import { expect, it } from 'vitest';
import { memberArgs } from './memberCommand.js';

const commandFor = (joining: readonly number[], leaving?: number) =>
  memberArgs({ joining, leaving }, (server) => `h:${server}`).join(' ');

it('a membership change maps to the documented command', () => {
  expect(commandFor([3, 4])).toBe('member add s4=h:3,s5=h:4');
  expect(commandFor([], 0)).toBe('member remove s1');
  expect(commandFor([3], 0)).toBe('member replace s1 s4=h:3');
});
