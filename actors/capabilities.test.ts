import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { previousRelease } from '../bench/harness/release.js';
import { floorLevel, ownRelease } from './capabilities.js';
import { replayedCapabilities } from './replayedCapabilities.js';

it('a server names the version of the package', () => {
  const text = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
  expect(JSON.parse(text)).toMatchObject({ version: ownRelease });
});

it('the floor is the level of the previous release, and the highest one that is replayed', () => {
  const highestReplayed = Math.max(...Object.values(replayedCapabilities));
  expect([previousRelease.featureLevel, highestReplayed]).toEqual([floorLevel, floorLevel]);
});
