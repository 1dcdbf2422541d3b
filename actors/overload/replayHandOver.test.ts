import { expect, it } from 'vitest';
import { ReplayHandOver } from './replayHandOver.js';

const usual = { lastApplied: 1, isCatchingUp: true, commitIndex: 9, matchIndex: 9, lagMs: 0 };

/** Returns when the leader starts transfers, in 4 s with a response every 100 ms. */
function transferTimesMs(changesAt: (ms: number) => Partial<typeof usual>) {
  const timesMs: number[] = [];
  let atMs = 0;
  const server = { ...usual, transferLeadership: () => void timesMs.push(atMs) };
  const handOver = new ReplayHandOver(server);
  for (; atMs < 4_000; atMs += 100) {
    const { commitIndex, matchIndex, lagMs } = Object.assign(server, usual, changesAt(atMs));
    handOver.onResponse(
      { from: 'b', success: true, applyLagMs: lagMs, atMs } as never,
      { commitIndex, leadership: { noOpIndex: 9, progress: { b: { matchIndex } } } } as never,
    );
  }
  return timesMs;
}

it('a replaying leader hands over, and waits longer after each attempt', () => {
  expect(transferTimesMs(() => ({}))).toEqual([500, 1_600, 3_700]);
});

it('a leader that has applied its no-op stays, however busy it is', () => {
  expect(transferTimesMs(() => ({ lastApplied: 9 }))).toEqual([]);
});

it.each([{ lagMs: 1 }, { matchIndex: 8 }, { commitIndex: 8 }, { isCatchingUp: false }])(
  'a replaying leader stays if it sees %j every 400 ms',
  (changes) => expect(transferTimesMs((ms) => (ms % 400 === 0 ? changes : {}))).toEqual([]),
);
