/** Tests that the first change of the members waits until every remaining server can read it. */
import { expect, it, vi } from 'vitest';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { holdLevelMin, ownFeatureLevel } from '../capabilities.js';
import { FeatureLevels } from './featureLevels.js';
import { pollVersions } from './pollVersions.js';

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

it('a held level is announced until the log is above it, or the upgrade is finalized', () => {
  const [announce, loggedLevel] = [vi.fn(), vi.fn<() => number | undefined>()];
  const options = {
    transport: { featureLevels: new Map([['b', ownFeatureLevel]]) },
    peerIds: () => ['b'],
    loggedLevel,
    announce,
  };
  for (const holdLevel of [holdLevelMin - 1, holdLevelMin + 0.5])
    expect(() => new FeatureLevels({ ...options, holdLevel })).toThrow(RangeError);
  const levels = new FeatureLevels({ ...options, holdLevel: holdLevelMin });
  expect(levels.status()).toEqual({
    active: holdLevelMin,
    held: holdLevelMin,
    supported: ownFeatureLevel,
  });
  loggedLevel.mockReturnValue(holdLevelMin + 1);
  expect(levels.announced).toBe(holdLevelMin + 1);
  levels.finalize();
  expect(levels.status()).toEqual({
    active: ownFeatureLevel,
    logged: holdLevelMin + 1,
    supported: ownFeatureLevel,
  });
  expect(announce).toHaveBeenCalledOnce();
});

it.each([0, 1_000])(
  'a poll that gets its response after %i ms ends once, and spares the first release',
  (ms) => {
    const [clock, done] = [new ManualClock(), vi.fn()];
    const stream = { request: vi.fn(), close: vi.fn() };
    const transport = {
      featureLevels: new Map([
        ['old', 0],
        ['new', ownFeatureLevel],
      ]),
      forward: vi.fn(() => stream),
    };
    pollVersions(
      {
        transport: transport as never,
        clock,
        term: 2,
        peerIds: ['old', 'new'],
        own: () => ['own', undefined],
      },
      done,
    );
    clock.advance(ms);
    expect(done).toHaveBeenCalledTimes(ms === 0 ? 0 : 1);
    stream.request.mock.calls[0]![1]({ type: 'done', bytes: Uint8Array.of(255) });
    expect(done.mock.calls).toEqual([
      [new Map(['own', 'old', 'new'].map((id) => [id, undefined]))],
    ]);
    expect([transport.forward.mock.calls, stream.close.mock.calls, clock.timers]).toEqual([
      [['new', 2]],
      [[]],
      0,
    ]);
  },
);
