import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { expectedFailures } from './expectedFailures.js';
import { judge, missingSteps } from './judge.js';

const changelog = '# Changelog\n## 2.0\n### Steps\n- Call `sum`\n  instead.\n## 1.0\n- Call `add`.';
const expected = [{ step: 'Call `sum` instead.', programs: ['a.md:1'] }];
const failed = (name: string) => ({ name, hasPassed: false });

it('accepts a listed failure, and prints its step', () => {
  const outcomes = [failed('a.md:1: node a.js'), { name: 'node b.js', hasPassed: true }];
  expect(judge(outcomes, expected, changelog)).toEqual({
    lines: ['Call `sum` instead.', '  a.md:1', '1 of 2 earlier programs pass.'],
    isOk: true,
  });
});

it.each([
  [[failed('a.md:1: node a.js'), failed('node b.js')], 'BREAK node b.js'],
  [[{ name: 'a.md:1: node a.js', hasPassed: true }], 'STALE a.md:1'],
  [[failed('a.md:1: node a.js'), failed('a.md:1: node b.js')], 'STALE a.md:1'],
])('fails unless each failure has a line of its own (%#)', (outcomes, line) => {
  const { lines, isOk } = judge(outcomes, expected, changelog);
  expect([isOk, lines.at(-2)]).toEqual([false, expect.stringContaining(line)]);
});

it.each([true, false])('accepts either result of a program that may pass (%s)', (hasPassed) => {
  const lucky = [{ ...expected[0]!, mayPass: true } as const];
  expect(judge([{ name: 'a.md:1', hasPassed }], lucky, changelog).isOk).toBe(true);
});

it.each(['Call `total`.', 'Call `add`.', ''])('refuses "%s" as a step of this release', (step) => {
  const { lines, isOk } = judge([failed('a.md:1')], [{ step, programs: ['a.md:1'] }], changelog);
  expect([isOk, lines.at(-2)]).toEqual([false, `NO STEP in the changelog: ${step}`]);
});

it('the changelog has the step of every expected failure', () => {
  const text = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8');
  expect(missingSteps(expectedFailures, text)).toEqual([]);
});
