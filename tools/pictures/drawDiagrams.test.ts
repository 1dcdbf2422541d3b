import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { drawDiagrams, layoutsPath, ownLayoutsText } from './drawDiagrams.js';

const project = new URL('../../', import.meta.url);
const folder = new URL('docs/diagrams/', project);

describe('the pictures of the statecharts', () => {
  it('are up to date (if not: npm run diagrams)', slow, async () => {
    for (const [name, svg] of await drawDiagrams()) {
      expect(readFileSync(new URL(name, folder), 'utf8'), name).toBe(svg);
    }
  });

  it('have layouts that are up to date (if not: npm run diagrams)', slow, async () => {
    const text = await ownLayoutsText();
    expect(readFileSync(new URL(layoutsPath.replaceAll('\\', '/'), project), 'utf8')).toBe(text);
  });

  it('are all explained in the manual, and the folder has no others', async () => {
    const names = [...(await drawDiagrams()).keys()];
    const page = readFileSync(new URL('../internals/statecharts.md', folder), 'utf8');
    for (const name of names) expect(page).toContain(`](../diagrams/${name})`);
    expect(names.toSorted()).toEqual(readdirSync(folder).sort());
  });

  it('show only the roles that a role can reach', async () => {
    const leader = (await drawDiagrams()).get('leader.svg')!;
    expect(leader).toContain('>follower<');
    expect(leader).not.toContain('>candidate<');
  });
});
