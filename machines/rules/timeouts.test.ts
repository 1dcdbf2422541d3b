import { expect, it } from 'vitest';
import { start } from '../../testSupport/charts/cases.js';
import { appendEntries, requestPreVote, timeoutNow } from '../../testSupport/charts/script.js';
import { restartElectionTimer } from './terms.js';
import { longestSilenceMs } from './timeouts.js';

it('a candidate that skips the pre-vote has the usual timeout', () => {
  const { timers } = start().receives(timeoutNow({ term: 1 }));
  expect(timers).toMatchObject([{ minMs: 200, maxMs: 400 }]);
});

it.each([
  ['S2', undefined, 400],
  ['S2', 'S2', 200],
  [undefined, undefined, 200],
])('with a slow disk, the vote %s and the leader %s give %i ms', (votedFor, leaderId, minMs) => {
  const context = { ...start().isSlow(100).context, votedFor, leaderId };
  expect(restartElectionTimer(context).effects).toMatchObject([{ minMs }]);
});

it('a voter delays its campaign only if an election takes longer than the shortest retry', () => {
  const voter = (syncMs: number) =>
    start()
      .isSlow(syncMs)
      .receives(requestPreVote({ term: 2 }));
  expect([10, 11].map((syncMs) => voter(syncMs).timers.length)).toEqual([0, 1]);
});

it('a silence counts only if it exceeds half of the shortest timeout', () => {
  const { context } = start().receives(appendEntries({ term: 1 }));
  expect([100, 101].map((nowMs) => longestSilenceMs(context, nowMs))).toEqual([0, 101]);
});

it.each([
  [39, [{ minMs: 11 }]],
  [40, []],
])('entries at %i ms replace a commit notice only by a later heartbeat', (nowMs, timers) => {
  const s1 = start().asServing();
  s1.nowMs = nowMs;
  expect(s1.receivesCommands(1).timers).toMatchObject(timers);
});

it('a follower remembers a long silence, which decays by 1 ms in 8 ms', () => {
  const s1 = start();
  const silences = [0, 160, 240].map((nowMs) => {
    s1.nowMs = nowMs;
    return s1.receives(appendEntries({ term: 1 })).context.pace.silenceMs;
  });
  expect(silences).toEqual([0, 160, 150]);
});
