import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { chartOf } from '../chart.js';
import { toPlantUml } from './toPlantUml.js';

it('escapes the event *, which would be a bullet at the start of a line', () => {
  const states = { a: { on: { '*': { actions: 'ignore' } } } };
  const text = toPlantUml(chartOf(createMachine({ id: 'm', initial: 'a', states })));
  expect(text).toContain('m_a : <U+002a> / ignore\n');
});
