import { expect, it, onTestFinished, vi } from 'vitest';
import { Dice } from '../../../testSupport/runs/dice.js';
import { slow } from '../../../testSupport/sampling.js';
import { playSandbox } from './sandbox.fuzz.js';
import { inSandbox } from './sandbox.js';
import { parseAsUtc } from './utcDates.js';

it('a step in any time zone computes as plain Node does in UTC', slow, () => {
  for (let seed = 0; seed < 100; seed++) playSandbox(new Dice(seed));
});

it('the time of a date counts after a nested comment', () => {
  expect(parseAsUtc('Jan 2 2030 (a (b) c) 03:04')).toBe(Date.UTC(2030, 0, 2, 3, 4));
});

it('Temporal.Now gives log time in a step, in UTC by default', () => {
  const read = () =>
    [
      Temporal.Now.instant(),
      Temporal.Now.zonedDateTimeISO(),
      Temporal.Now.plainDateTimeISO(),
      Temporal.Now.plainDateISO('America/New_York'),
      Temporal.Now.plainTimeISO(),
    ].map(String);
  expect(inSandbox({ at: 7, seed: 1 }, '', read)).toEqual([
    '1970-01-01T00:00:00.007Z',
    '1970-01-01T00:00:00.007+00:00[UTC]',
    '1970-01-01T00:00:00.007',
    '1969-12-31',
    '00:00:00.007',
  ]);
  expect(read()[0]).not.toContain('1970');
});

it('a step formats a Temporal instant like a date, whatever the zone of the server', () => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.unstubAllEnvs());
  const read = () => Temporal.Now.instant().toLocaleString();
  expect(inSandbox({ at: 7, seed: 1 }, '', read)).toMatch(/^1\/1\/1970, 12:00:00\sAM$/u);
});
