import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { pagePictures } from './pagePictures.js';

const docs = new URL('../../docs/', import.meta.url);

describe('the pictures of runs', () => {
  const pictures = pagePictures(fileURLToPath(new URL('pictures', docs)));

  it('are up to date (if not: npm run build && node .build/tools/pictures/pagePictures.js)', () => {
    for (const [name, svg] of pictures) {
      expect(readFileSync(new URL(`pictures/${name}`, docs), 'utf8'), name).toBe(svg);
    }
  });

  it('are embedded in the manual', () => {
    const page = readFileSync(new URL('2-guides/testing/simulator.md', docs), 'utf8');
    for (const name of pictures.keys()) expect(page).toContain(`](../../pictures/${name})`);
  });
});
