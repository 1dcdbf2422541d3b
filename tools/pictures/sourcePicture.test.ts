import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { sourcePicture, sourcePicturePath } from './sourcePicture.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

describe('the picture of a chart beside its source', () => {
  it('is up to date (if not: npm run diagrams)', slow, async () => {
    const committed = readFileSync(path.join(root, sourcePicturePath), 'utf8');
    expect(committed).toBe(await sourcePicture(root));
  });

  it('colours the names in the source as in the chart', async () => {
    const svg = await sourcePicture(root);
    for (const word of ['hasMajority', 'isGranted', 'mayGrantPreVote']) {
      expect(svg.split(`<tspan class="guard">${word}</tspan>`).length).toBeGreaterThan(1);
    }
    expect(svg).toContain('<tspan class="event">RequestVoteResponse</tspan>');
    expect(svg).toContain('<tspan class="target">follower</tspan>');
  });
});
