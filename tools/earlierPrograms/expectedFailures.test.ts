import { expect, it } from 'vitest';
import { judge } from './expectedFailures.js';

const expected = [{ reason: 'The sum was wrong.', programs: ['a.test.ts: adds'] }];
const failed = (name: string) => ({ name, hasPassed: false });

it('accepts a listed failure, and prints its reason', () => {
  const outcomes = [failed('a.test.ts: adds numbers'), { name: 'node b.js', hasPassed: true }];
  expect(judge(outcomes, expected)).toEqual({
    lines: ['The sum was wrong.', '  a.test.ts: adds', '1 of 2 earlier programs pass.'],
    isOk: true,
  });
});

it.each([
  [[failed('a.test.ts: adds numbers'), failed('node b.js')], 'BREAK node b.js'],
  [[{ name: 'a.test.ts: adds numbers', hasPassed: true }], 'STALE a.test.ts: adds'],
  [[failed('a.test.ts: adds numbers'), failed('a.test.ts: adds dates')], 'STALE a.test.ts: adds'],
])('fails unless each failure has a line of its own (%#)', (outcomes, line) => {
  const { lines, isOk } = judge(outcomes, expected);
  expect([isOk, lines.at(-2)]).toEqual([false, expect.stringContaining(line)]);
});
