/** Tests when a leader that cannot commit refuses proposals. */

import { expect, it, vi } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import { appended } from '../../testSupport/charts/script.js';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import { AdmissionControl } from './admissionControl.js';

/** Lets time pass, in which a follower responds but stores nothing. */
function stall(s1: ActorHarness, ms: number) {
  for (let passedMs = 0; passedMs < ms; passedMs += 100) {
    s1.clock.advance(100);
    s1.receives(appended({ term: s1.actor.term, match: s1.actor.commitIndex, round: s1.round }));
  }
}

it('refuses after 5 s without a commit, not counting idle time, until the next commit', () => {
  const s1 = new ActorHarness().asServing();
  stall(s1, 1_000);
  s1.proposes(1);
  stall(s1, 4_900);
  expect(s1.refusal(2)).toBeUndefined();
  stall(s1, 100);
  expect(s1.refusal(3)).toEqual({
    refusal: 'RAFT_OVERLOADED',
    reason: expect.stringContaining('cannot commit'),
  });
  expect(s1.isReplicated().refusal(4)).toBeUndefined();
});

it('gives the state machine an allowance of its own, which each commit restores', () => {
  const s1 = new ActorHarness({ settings: { uncommittedBytesMax: 2 } }).asServing();
  const settle = vi.fn();
  const accepts = (isOwn: boolean) =>
    'index' in s1.actor.propose(proposal('command', Uint8Array.of(1, 2)), settle, isOwn);
  for (let round = 0; round < 2; round++) {
    expect([false, false, true, true].map(accepts)).toEqual([true, false, true, false]);
    s1.clock.settle();
    s1.isReplicated();
  }
  expect(settle).toHaveBeenCalledTimes(4);
});

it.each([
  [0, 600, false],
  [1, 500, false],
  [1, 600, true],
])(
  'with 4 MiB and %i bytes in flight for %i ms, replication is behind: %s',
  (bytes, ms, isBehind) => {
    const s1 = new ActorHarness().asServing();
    s1.actor.propose(proposal('command', new Uint8Array(4 * 2 ** 20 + bytes)), () => {});
    stall(s1, ms);
    expect(s1.actor.isReplicationBehind).toBe(isBehind);
  },
);

it('replication is behind above the budget, unless nothing commits at all', () => {
  const control = new AdmissionControl('s1', 99);
  const isBehind = (budgetBytes: number) =>
    control.isReplicationBehind({} as never, {} as never, budgetBytes);
  control.onProposed(10);
  expect([10, 9].map(isBehind)).toEqual([false, true]);
  control.isCommitStalled = true;
  expect(isBehind(9)).toBe(false);
});

it.each([
  ['RAFT_OVERLOADED', {}],
  ['RAFT_NOT_LEADER', { transfer: { to: 's2' } }],
])('the refusal %s names a full disk', (refusal, leadership) => {
  const rejection = new AdmissionControl('s1', 99).check(leadership as never, 'the disk is full');
  expect(rejection).toEqual({ refusal, reason: expect.stringContaining('the disk is full') });
});
