/** Checks the rules that keep the README and the user's part of the manual short and current. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { manualPages } from './documentBlocks.fixture.js';

const textOf = (page: string) => readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8');
const userPages = manualPages().filter((page) => !page.startsWith('docs/internals/'));

it('the README has at most 120 lines', () => {
  expect(textOf('README.md').trimEnd().split('\n').length).toBeLessThanOrEqual(120);
});

describe('the user’s part of the manual', () => {
  it('names earlier releases and their levels only on the page about compatibility', () => {
    const namesOne = (page: string) => /\b0\.[1-3]\.0\b|feature level \d/u.test(textOf(page));
    expect(['README.md', ...userPages].filter(namesOne)).toEqual([
      'docs/3-reference/compatibility.md',
    ]);
  });
});

it('the comments of the manual hold only directives for its tests, and no code', () => {
  const comments = ['README.md', ...manualPages()].flatMap(
    (page) =>
      textOf(page)
        .replaceAll(/^```[^]*?^```$/gmu, '')
        .match(/<!--[^]*?-->/gu) ?? [],
  );
  const directive = /^<!-- (?:file: \S+|checked only: [\w ]+) -->$/u;
  expect(comments.filter((comment) => !directive.test(comment))).toEqual([]);
});
