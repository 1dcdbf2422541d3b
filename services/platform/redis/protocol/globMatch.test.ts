import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { finishSteps } from '../../../../actors/applying/slicing.js';
import { sample } from '../../../../properties/search/fastCheckRuns.js';
import { slow } from '../../../../testSupport/sampling.js';
import { filterByGlobs, Glob, mayBeSlowGlob } from './globMatch.js';
import { workMeter } from './workMeter.js';

const globMatch = (pattern: string, text: string) => new Glob(pattern).matches(text);

describe('globMatch', () => {
  const matching: readonly (readonly [string, string])[] = [
    ['*', ''],
    ['*', 'anything'],
    ['max*', 'maxclients'],
    ['*clients', 'maxclients'],
    ['m*x*s', 'maxclients'],
    ['m?x', 'max'],
    ['[abc]x', 'bx'],
    ['[a-c]x', 'cx'],
    ['[^a]x', 'bx'],
    ['\\*', '*'],
    ['[\\]]', ']'],
  ];
  it.each(matching)('%s matches %s', (pattern, text) => {
    expect(globMatch(pattern, text)).toBe(true);
  });

  const nonMatching: readonly (readonly [string, string])[] = [
    ['', 'a'],
    ['save', 'saved'],
    ['save', 'SAVE'],
    ['m?x', 'mx'],
    ['[abc]', 'd'],
    ['[^a]', 'a'],
    ['\\*', 'a'],
    ['*a*b', 'ba'],
  ];
  it.each(nonMatching)('%s does not match %s', (pattern, text) => {
    expect(globMatch(pattern, text)).toBe(false);
  });

  it('does not take exponential time on a pattern with many stars', () => {
    expect(globMatch(`${'*a'.repeat(500)}b`, 'a'.repeat(2000))).toBe(false);
  });
});

describe('Glob', () => {
  /** Each part of a pattern, with the regular expression that means the same. */
  const parts = Object.entries({
    a: 'a',
    b: 'b',
    '*': '.*',
    '?': '.',
    '[^a]': '[^a]',
    '[b-a]': '[ab]',
    '[]': '[]',
    '\\*': '\\*',
  });

  it('agrees with a regular expression, also if it pauses at every position', slow, () => {
    const part = fc.constantFrom(...parts, ...parts.slice(0, 3), ...parts.slice(0, 3));
    const text = fc.string({ unit: fc.constantFrom('a', 'a', 'b', '*'), maxLength: 9 });
    const cases = sample(fc.tuple(fc.array(part, { maxLength: 7 }), text), {
      seed: 1,
      numRuns: 5_000,
    });
    let matchCount = 0;
    try {
      workMeter.pauseAt = 0;
      for (const [chosen, subject] of cases) {
        const [pattern, source] = [0, 1].map((side) => chosen.map((pair) => pair[side]).join(''));
        const glob = new Glob(pattern!);
        const isMatch = glob.start(subject) ?? finishSteps(glob.finish());
        expect(isMatch, `${pattern} ${subject}`).toBe(new RegExp(`^${source}$`).test(subject));
        matchCount += Number(isMatch);
      }
    } finally {
      workMeter.pauseAt = Infinity;
    }
    expect(matchCount).toBeGreaterThan(100);
  });

  it('finds a plain segment that overlaps itself', () => {
    expect(new Glob('*aabaaac*').matches('aabaaabaaac')).toBe(true);
  });

  const run = 'a'.repeat(10_000);
  it.each([`*${run}b`, `*${run}b*`, `${'*a'.repeat(5_000)}*b*`, `*?${run}b`])(
    'takes linear work unless a wildcard lies between two stars: %#',
    (pattern) => {
      const { steps } = workMeter;
      expect([mayBeSlowGlob(pattern), new Glob(pattern).matches(run + run)]).toEqual([
        false,
        false,
      ]);
      expect(workMeter.steps - steps).toBeLessThan(50_000);
    },
  );
});

it('filters names by patterns, unless that is too expensive', () => {
  const filter = (names: string[], patterns: string[]) =>
    filterByGlobs(names, (name) => name, patterns);
  expect(filter(['Save', 'timeout', 'x'], ['s*', '*OUT'])).toEqual(['Save', 'timeout']);
  expect(filter(['a'], ['?'.repeat(20_000)])).toBeUndefined();
  const longNames = Array.from({ length: 1_000 }, () => 'a'.repeat(4_096));
  expect(filter(longNames, [`*${'?'.repeat(100)}b*`])).toBeUndefined();
});
