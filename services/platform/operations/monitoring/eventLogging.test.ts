import { describe, expect, it } from 'vitest';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import type { Status } from '../../../../actors/observing/status.js';
import { EventLogger, noticeIntervalMs } from './eventLogging.js';

function setUp() {
  const clock = { nowMs: 0 };
  const lines: string[] = [];
  const notices = new EventLogger(
    () => clock.nowMs,
    (line) => lines.push(line),
  );
  const linesFor = (...events: RaftEvent[]) => {
    for (const event of events) notices.onEvent(event);
    return lines.splice(0);
  };
  return { clock, linesFor };
}

const leaderChanged = (leaderId: string | undefined): RaftEvent => ({
  type: 'changed',
  status: { leaderId } as Status,
});
/** A membership event with members s1 and s2, and the given target members. */
const membersChanged = (...membersWanted: string[]): RaftEvent => ({
  type: 'membersChanged',
  status: { members: [{ id: 's1' }, { id: 's2' }], membersIndex: 9, membersWanted } as any,
});
const electionStarted = (term: number): RaftEvent => ({
  type: 'electionStarted',
  term,
  reason: 'leaderSilent',
});
const stalled: RaftEvent = { type: 'stalled', ms: 1_200 };

describe('a server event', () => {
  it.each<[RaftEvent, string]>([
    [stalled, 'stood still for about 1200 ms'],
    [{ type: 'diskChanged', disk: 'full' }, 'no room'],
    [{ type: 'diskChanged', disk: 'stalled' }, 'has not answered'],
    [{ type: 'diskChanged', disk: 'stalled', cause: 'threadPool' }, 'UV_THREADPOOL_SIZE'],
    [{ type: 'diskChanged', disk: 'ok' }, 'serves again'],
    [{ type: 'clockJumped', ms: -7_200_000 }, 'jumped by -7200000 ms'],
    [{ type: 'clockApart', ms: -7_200_000 }, 'is 7200000 ms behind the others'],
    [{ type: 'clockApart', ms: 7_200_000 }, 'is 7200000 ms ahead of the others'],
    [
      { type: 'snapshotFailed', during: 'taking', error: new Error('no room') },
      'taking a snapshot failed: no room',
    ],
    [{ type: 'snapshotInstalled', index: 12, bytes: 1 }, 'up to index 12'],
    [membersChanged(), 'the members are s1, s2'],
    [{ type: 'removed' }, 'was removed from its cluster'],
    [{ type: 'entriesForgotten', by: 's2', index: 7 }, 's2 has lost entries up to 7'],
    [{ type: 'transferStarted', to: 's2' }, 'hands leadership over to s2'],
    [{ type: 'transferAborted', to: 's2' }, 's2 did not take over'],
    [{ type: 'leadershipLost', term: 3, reason: 'noQuorum' }, 'lost leadership in term 3'],
  ])('is logged if an operator may need to act: %j', (event, words) => {
    const lines = setUp().linesFor(event);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toContain(words);
  });

  it('is not logged during normal operation', () => {
    const quiet: RaftEvent[] = [
      leaderChanged('s1'),
      membersChanged('s1'),
      { type: 'electionWon', term: 2 },
      { type: 'leadershipLost', term: 3, reason: 'newerTerm' },
      { type: 'snapshotTaken', index: 1, bytes: 1 },
      { type: 'snapshotSent', to: 's2', index: 1 },
    ];
    expect(setUp().linesFor(...quiet)).toEqual([]);
  });
});

describe('an election', () => {
  it('is lost when another server leads or another election starts', () => {
    const { clock, linesFor } = setUp();
    expect(linesFor(electionStarted(4), leaderChanged(undefined), leaderChanged('s2'))).toEqual([
      'was not elected in term 4',
    ]);
    clock.nowMs += noticeIntervalMs;
    expect(linesFor(electionStarted(5), electionStarted(6))).toEqual(['was not elected in term 5']);
  });

  it('is not lost when it is won', () => {
    const won: RaftEvent = { type: 'electionWon', term: 4 };
    expect(
      setUp().linesFor(electionStarted(4), won, leaderChanged('s1'), leaderChanged('s2')),
    ).toEqual([]);
  });
});

describe('lines of one kind', () => {
  it('are rate-limited, and report how many were suppressed', () => {
    const { clock, linesFor } = setUp();
    expect(linesFor(stalled, stalled, stalled)).toHaveLength(1);
    clock.nowMs = noticeIntervalMs - 1;
    expect(linesFor(stalled)).toEqual([]);
    clock.nowMs = noticeIntervalMs;
    expect(linesFor(stalled)[0]).toContain('and 3 more of this kind');
    clock.nowMs = 2 * noticeIntervalMs;
    expect(linesFor(stalled)[0]).not.toContain('more of this kind');
  });

  it('do not suppress other kinds, such as the recovery of the disk', () => {
    const { linesFor } = setUp();
    const disk = (condition: 'ok' | 'full'): RaftEvent => ({
      type: 'diskChanged',
      disk: condition,
    });
    expect(linesFor(stalled, disk('full'), disk('ok'))).toHaveLength(3);
  });
});
