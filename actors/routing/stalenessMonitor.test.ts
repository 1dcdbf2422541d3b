import { expect, it } from 'vitest';
import { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { StalenessMonitor } from './stalenessMonitor.js';

it.each([
  ['lags', [1_500, 3_000, 4_500], {}, Infinity],
  ['hears from no leader', [5_000], {}, -Infinity],
  ['has caught up', [], { lastApplied: 1 }, Infinity],
  ['applies a long entry', [], { isCatchingUp: false }, Infinity],
  ['leads', [], { isLeader: true }, -Infinity],
])('a server that %s ends remote watches at %j ms', (_, expectedMs, state, leaderContactMs) => {
  const [clock, endedMs] = [new ManualClock(), [] as number[]];
  const snapshot = { context: { ...new ServerHarness({}).context, leaderContactMs } };
  const lagging = { isCatchingUp: true, lastApplied: 0, knownCommitIndex: 1 };
  const actor = { requestClock: clock, snapshot, ...lagging, ...state };
  const watches = { size: 2, rejectRemote: () => endedMs.push(clock.monotonicMs()) > 0 };
  const monitor = new StalenessMonitor(actor as never, clock, watches as never);
  monitor.onWatch();
  monitor.onWatch();
  clock.advance(5_000);
  watches.size = 0;
  clock.advance(500);
  expect([endedMs, clock.timers]).toEqual([expectedMs, 0]);
});
