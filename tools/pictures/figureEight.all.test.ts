import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { figureEight, figureEightPath } from './figureEight.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const committed = readFileSync(path.join(root, figureEightPath), 'utf8');
const page = readFileSync(path.join(root, 'docs/2-guides/testing/simulator.md'), 'utf8');

describe('the picture of Figure 8', () => {
  it('is embedded in the manual', () => {
    expect(page).toContain('](../../pictures/figure-eight.svg)');
  });

  it('is what the search finds (if not: build, and run .build/tools/pictures/figureEight.js)', () =>
    expect(figureEight().svg).toBe(committed));
});
