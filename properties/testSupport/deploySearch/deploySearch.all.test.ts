/** For a longer search, run `npm run search -- --only actors`. */
import { expect, it } from 'vitest';
import { playDeploys } from './deploySearch.js';
import { playHandOvers } from './handOvers.js';

const payloadKinds = [
  'event',
  'start input',
  'message',
  'bounce',
  'timer',
  'child',
  'child event',
  'activity input',
  'activity output',
  'activity error',
];
const situations = [
  ...payloadKinds.map((kind) => `converted: ${kind}`),
  'the check has refused an edit',
  'a rollback has finished',
  'an unknown event was sent again',
  'all work has ended',
];

it('gives work in flight to the right code, through random deploys and rollbacks', async () => {
  const reached = new Set<string>();
  const missed = () => situations.filter((situation) => !reached.has(situation));
  for (let seed = 1; seed <= 100 && missed().length > 0; seed++)
    expect(await playDeploys(seed, reached), `seed ${seed}`).toBeUndefined();
  expect(missed()).toEqual([]);
});

it('refuses a rollback with which one group would skip a conversion', async () => {
  const reached = new Set<string>();
  expect(await playDeploys(602_980_052, reached)).toBeUndefined();
  expect(reached).toContain('the check has refused to skip a conversion');
});

it('moves the leaders away from processes whose steps were interrupted', async () => {
  // With the last seed, the balancer sees an idle process that has other charts.
  for (const seed of [1, 2, 3, 568_951_999])
    expect(await playHandOvers(seed), `seed ${seed}`).toBeUndefined();
});

it('an interrupted process may lead at once after its restart', async () => {
  expect(await playHandOvers(688_055_581)).toBeUndefined();
});
