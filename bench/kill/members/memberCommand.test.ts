import { expect, it } from 'vitest';
import { memberWords } from './memberCommand.js';

const typed = (joining: readonly number[], leaving?: number) =>
  memberWords({ joining, leaving }, (server) => `h:${server}`).join(' ');

it('a membership change maps to the documented command', () => {
  expect(typed([3, 4])).toBe('member add s4=h:3,s5=h:4');
  expect(typed([], 0)).toBe('member remove s1');
  expect(typed([3], 0)).toBe('member replace s1 s4=h:3');
});
