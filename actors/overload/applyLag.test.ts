import { expect, it } from 'vitest';
import { playApplyLag } from '../../properties/testSupport/serverSearch/applyLagSearch.js';

it.each([
  ['a leader keeps the pace of a slow quorum', 'heavy', [40, 40]],
  ['a follower that is down does not count as keeping up', 'heavy', [40, 'down']],
  ['one slow follower does not slow down the others', 'heavy', [20, 100]],
  ['a light load passes, however far the followers are behind', 'light', [150, 150]],
  ['a burst passes at the speed of the leader', 'burst', [60, 60]],
] as const)('%s', async (_, load, followersMs) => {
  expect(await playApplyLag(1, { load, followersMs })).toBeUndefined();
});
