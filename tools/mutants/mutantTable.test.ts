import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { removalSection } from './mutantTable.js';

it('docs/internals/mutants.md lists each redundant part of a chart, with the reason', () => {
  const page = readFileSync(new URL('../../docs/internals/mutants.md', import.meta.url), 'utf8');
  // The formatter pads table cells to align the columns.
  const unpadded = page.replaceAll(/ +/gu, ' ').replaceAll(/-{3,}/gu, '---');
  expect(unpadded).toContain(removalSection());
});
