import { expect, it } from 'vitest';
import { Dice } from '../../../testSupport/runs/dice.js';
import { slow } from '../../../testSupport/sampling.js';
import { playSandbox } from './sandbox.fuzz.js';
import { parseAsUtc } from './utcDates.js';

it('a step in any time zone computes as plain Node does in UTC', slow, () => {
  for (let seed = 0; seed < 100; seed++) playSandbox(new Dice(seed));
});

it('the time of a date counts after a nested comment', () => {
  expect(parseAsUtc('Jan 2 2030 (a (b) c) 03:04')).toBe(Date.UTC(2030, 0, 2, 3, 4));
});
