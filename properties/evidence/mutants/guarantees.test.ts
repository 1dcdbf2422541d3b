/** Checks that every guarantee of the manual has an invariant, and a mutant that breaks it. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { allMutants } from './allMutants.js';

const page = (path: string) =>
  readFileSync(new URL(`../../../docs/${path}`, import.meta.url), 'utf8');

function rowsOf(path: string): string[][] {
  const lines = page(path).match(/^\| (?!guarantee |-).*/gmu)!;
  return lines.map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

const checks = rowsOf('internals/guarantee-checks.md');

it('each of the eleven main guarantees has exactly one row', () => {
  const [promises] = page('3-reference/guarantees.md').split('## What is missing');
  const plain = promises!.replaceAll('\n  ', ' ').replaceAll(/\[([^\]]*)\]\([^)]*\)/gu, '$1');
  const guarantees = plain.match(/^- .*/gmu)!.map((item) => /\*\*(.*?)\.?\*\*/u.exec(item)?.[1]);
  expect(guarantees).toHaveLength(11);
  const checked = checks.map(([guarantee]) => guarantee);
  expect(checked).toEqual(expect.arrayContaining(guarantees));
  expect(checked).toEqual([...new Set(checked)]);
});

it('the mutant of each row names the invariant of that row', () => {
  const unproved = checks.filter(
    ([, law, id]) => allMutants.find((mutant) => mutant.id === id)?.breaks.includes(law!) !== true,
  );
  expect(unproved).toEqual([]);
});
