import { expect, it } from 'vitest';
import { playApplyLag } from '../../properties/evidence/searches/embeddedServers/applyLagSearch.js';
import { appended, entriesAfter, fiveServers, logBase } from '../../testSupport/charts/script.js';
import { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { slow } from '../../testSupport/sampling.js';
import { ApplyLagThrottle, measureApplyLagMs } from './applyLag.js';

it.each([
  ['a leader keeps the pace of a slow quorum', 'heavy', [40, 40]],
  ['a follower that is down does not count as keeping up', 'heavy', [40, 'down']],
  ['one slow follower does not slow down the others', 'heavy', [20, 100]],
  ['a light load passes, however far the followers are behind', 'light', [150, 150]],
  ['a burst passes at the speed of the leader', 'burst', [60, 60]],
] as const)('%s', slow, async (_, load, followersMs) => {
  expect(await playApplyLag(1, { load, followersMs })).toBeUndefined();
});

it.each([
  [4, 1_000],
  [5, 2],
])('a follower with a snapshot at 5 that has applied %i reports %i ms', (lastApplied, lagMs) => {
  const { context } = new ServerHarness({
    base: logBase(5, 1),
    entries: entriesAfter(5, [1, 1, 1]),
  });
  expect(measureApplyLagMs({ ...context, commitIndex: 8 }, lastApplied)).toBe(lagMs);
});

it('only a report of lag begins the throttling, and the loss of leadership ends it', () => {
  const { context } = new ServerHarness({ voters: fiveServers }).asServing();
  const throttle = new ApplyLagThrottle({ id: 'S1', workMs: 0 });
  const heartbeat = { type: 'timer.heartbeat', atMs: 0 } as const;
  const report = appended({ term: 2, match: 2 });
  for (const event of [heartbeat, report]) throttle.onStep(event, context);
  expect(throttle.backlogMsMax).toBe(Infinity);
  throttle.onStep({ ...report, applyLagMs: 200 }, context);
  expect(throttle.backlogMsMax).toBeLessThan(Infinity);
  throttle.onStep(heartbeat, { ...context, leadership: undefined });
  expect(throttle.backlogMsMax).toBe(Infinity);
});

it.each([
  [200, 199, 1_001, 'S3'],
  [199, 0, 1_001, undefined],
  [200, 200, 1_001, undefined],
  [200, 0, 1_000, undefined],
])('with lags of %i and %i ms, and S3 at %i, prefers %s', (usualMs, otherMs, match, successor) => {
  const { context } = new ServerHarness({}).asServing();
  const throttle = new ApplyLagThrottle({ id: 'S1', workMs: 0 });
  for (const [from, conflictTerm] of Object.entries({ S2: usualMs, S3: otherMs }))
    throttle.onStep({ ...appended({ term: 2, match }), from, conflictTerm }, context);
  const progress = {
    S2: { matchIndex: 2_000, contactMs: 0 },
    S3: { matchIndex: match, contactMs: 0 },
  };
  const later = { ...context, commitIndex: 2_000, leadership: { progress } };
  expect(throttle.betterSuccessor(later as never, 0)).toBe(successor);
});
