/** Tests that the first change of the members waits until every remaining server can read it. */
import { expect, it } from 'vitest';
import { ActorHarness } from '../../properties/testSupport/harnesses/actorHarness.js';

it.each([
  [{ S2: 2, S3: 3 }, 'S2 runs an older release'],
  [{ S3: 3 }, 'S2 has not connected yet'],
  [{ S2: 3, S3: 2 }, 'started'],
])('the removal of S3 with the feature levels %j: %s', (levels, expected) => {
  const { actor, clock } = new ActorHarness().asServing();
  const value = new Map(Object.entries(levels));
  Object.defineProperty(actor.dependencies.transport, 'featureLevels', { value });
  let result = '';
  actor.changeMembers({ remove: ['S3'] }, (rejection = 'started') => (result = rejection));
  clock.settle();
  expect(result).toContain(expected);
});
