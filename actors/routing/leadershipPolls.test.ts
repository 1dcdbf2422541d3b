import { expect, it, vi } from 'vitest';
import { defaultSettings } from '../../machines/state/settings.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { leadershipTag } from '../membersFormat.js';
import { LeadershipPolls } from './leadershipPolls.js';

/** Starts a poll at the leader `a`, whose followers have last responded at these times. */
function start(b: number, c: number) {
  const progress = { b: { contactMs: b }, c: { contactMs: c } };
  const pace = { pauseMs: 0, crowdMs: 0, silenceMs: 0 };
  const context = { settings: defaultSettings, pace, leadership: { progress } };
  const actor = { leaderId: 'a', term: 1, isLeader: true, snapshot: { context } };
  const [clock, onNews] = [new ManualClock(), vi.fn()];
  const polls = new LeadershipPolls(actor as never, clock);
  polls.add(leadershipTag(polls.current!), onNews);
  return { actor, clock, polls, onNews };
}

it('reports a follower that is overdue at two checks', () => {
  const { clock, polls, onNews } = start(0, Infinity);
  clock.advance(599);
  expect(onNews).not.toHaveBeenCalled();
  clock.advance(1);
  expect([onNews.mock.calls.length, polls.current]).toEqual([1, { term: 1, silent: ['b'] }]);
});

it('reports nothing at a leader that is cut off, until it knows its successor', () => {
  const { actor, clock, polls, onNews } = start(0, 0);
  clock.advance(1_000);
  const counts = [undefined, 'b', 'b'].map((leaderId) => {
    Object.assign(actor, { leaderId, term: 2, isLeader: false });
    polls.onChange();
    return onNews.mock.calls.length;
  });
  expect(counts).toEqual([0, 1, 1]);
});
