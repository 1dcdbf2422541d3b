import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { mutantPage } from './mutantTable.js';

const page = readFileSync(new URL('../../docs/internals/mutants.md', import.meta.url), 'utf8');

it('docs/internals/mutants.md has every mutant and every redundant part of a chart', () => {
  const wordsOf = (text: string) => text.split(/[\s*_-]+/u);
  const remedy = 'run `npm run test:mutants -- --write --ids <the changed mutants>`';
  expect(wordsOf(page), remedy).toEqual(wordsOf(mutantPage(new Map(), page)));
});

it('a verdict changes only its own row and the summary', () => {
  const before = mutantPage(new Map(), page).split('\n');
  const after = mutantPage(new Map([['B8', { by: undefined, why: 'missed' }]]), page).split('\n');
  expect(after.filter((line) => !before.includes(line))).toEqual([
    expect.stringMatching(/Not found: 1\.$/u),
    expect.stringMatching(/^\| B8 .*not found\*\*: missed/u),
  ]);
});
