import { expect, it, vi } from 'vitest';
import { floorLevel, ownFeatureLevel } from '../capabilities.js';
import { FeatureLevels } from './featureLevels.js';

it.each([undefined, 99])('a server announces no level above its own (hold: %s)', (holdLevel) => {
  const options = { transport: {}, peerIds: () => [], loggedLevel: () => 99, announce() {} };
  expect(new FeatureLevels({ ...options, holdLevel }).announced).toBe(ownFeatureLevel);
});

it('a held level is announced until the log is above it, or the upgrade is finalized', () => {
  const [announce, loggedLevel] = [vi.fn(), vi.fn<() => number | undefined>()];
  const options = {
    transport: { featureLevels: new Map([['b', ownFeatureLevel]]) },
    peerIds: () => ['b'],
    loggedLevel,
    announce,
  };
  for (const holdLevel of [floorLevel - 1, floorLevel + 0.5])
    expect(() => new FeatureLevels({ ...options, holdLevel })).toThrow(RangeError);
  const levels = new FeatureLevels({ ...options, holdLevel: floorLevel });
  expect(levels.status()).toEqual({
    active: floorLevel,
    held: floorLevel,
    supported: ownFeatureLevel,
  });
  loggedLevel.mockReturnValue(floorLevel + 1);
  expect(levels.announced).toBe(floorLevel + 1);
  levels.finalize();
  expect(levels.status()).toEqual({
    active: ownFeatureLevel,
    logged: floorLevel + 1,
    supported: ownFeatureLevel,
  });
  expect(announce).toHaveBeenCalledOnce();
});

it('a member that has not connected counts as being at the floor', () => {
  const featureLevels = new Map([['b', ownFeatureLevel]]);
  const levels = new FeatureLevels({
    holdLevel: undefined,
    transport: { featureLevels },
    peerIds: () => ['b', 'c'],
    loggedLevel: () => undefined,
    announce() {},
  });
  expect(levels.lowest).toBe(floorLevel);
  featureLevels.set('c', ownFeatureLevel);
  expect(levels.lowest).toBe(ownFeatureLevel);
});
