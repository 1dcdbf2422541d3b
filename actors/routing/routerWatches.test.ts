/** Tests that the router serves watches locally. */
import type { Subject } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { defaultSettings } from '../../machines/state/settings.js';
import {
  done,
  requested,
  startRouter,
  timeoutMs,
} from '../../testSupport/harnesses/routerHarness.js';
import type { ForwardAnswer, Forwarded } from '../transport/transport.js';
import { withCancellation } from '../transport/watchCancellation.js';

describe('a watch', () => {
  it('from a client is served locally, with or without a leader', () => {
    const { clients$, follow, sent, watched: watchers } = startWatching();
    const first = watch(clients$);
    follow('b');
    const later = watch(clients$);
    for (const notify of watchers) notify(Uint8Array.of(8));
    const done = { type: 'done', index: 1, bytes: Uint8Array.of(8) };
    expect([first.responses, later.responses, sent]).toEqual([[done], [done], []]);
  });

  it('from another server is served locally, whatever its term', () => {
    const { forwarded$, watched: watchers } = startWatching();
    const first = watch(forwarded$, 99);
    for (const notify of watchers) notify(Uint8Array.of(8));
    expect(first.responses).toMatchObject([{ type: 'done' }]);
  });

  it('is cancelled when its connection closes', () => {
    const { clients$, watched: watchers } = startWatching();
    const { end } = watch(clients$);
    expect(watchers.size).toBe(1);
    end();
    expect(watchers.size).toBe(0);
  });

  it('ends as notDone when the server stops, and leaves no timer', () => {
    const { clients$, router, watched: watchers, clock } = startWatching();
    const first = watch(clients$);
    expect(clock.timers).toBeGreaterThan(0);
    router.stop();
    const stopped = { type: 'notDone', reason: 'the server stopped' };
    const afterStop = watch(clients$);
    expect([first.responses, afterStop.responses]).toEqual([[stopped], [stopped]]);
    expect([watchers.size, clock.timers]).toEqual([0, 0]);
  });

  it('has no request timeout, and does not block other requests', () => {
    const { clients$, ask, follow, sent, clock, ended } = startWatching();
    const first = watch(clients$);
    clock.advance(2 * timeoutMs);
    follow('a');
    ask(1);
    sent[0]!.answer(done());
    expect([first.responses, ended]).toEqual([[], { 1: ['done'] }]);
  });

  const lagging = { knownCommitIndex: 9, isCatchingUp: true };
  const leaderless = { leaderContactMs: -Infinity };

  it.each([
    ['a follower that lags', 10, lagging, {}],
    ['a leader that lags', 0, { ...lagging, isLeader: true }, leaderless],
    ['a follower that waits for a decision', 0, { knownCommitIndex: 9 }, {}],
    ['a server without a leader', 3, {}, leaderless],
    ['a server that lags and has no leader', 3, lagging, leaderless],
  ])('at %s is rejected %i times in 15 s, unless it is local', (_, count, state, context) => {
    const { clients$, actor, now, clock, ask, ended } = startWatching();
    Object.assign(actor, state);
    Object.assign(now, context);
    ask(1, 'watch');
    const polls = [watch(clients$)];
    for (let ms = 0; ms < 15_000; ms += 100) {
      clock.advance(100);
      if (polls.at(-1)!.responses[0]?.type === 'notDone') polls.push(watch(clients$));
    }
    expect([polls.length - 1, ended]).toEqual([count, { 1: [] }]);
  });

  it('stays at a follower that is always a little behind, and leaves no timer', () => {
    const { clients$, actor, clock } = startWatching();
    const { responses, end } = watch(clients$);
    for (let index = 0; index < 150; index++) {
      Object.assign(actor, lagging, { lastApplied: index, knownCommitIndex: index + 10 });
      clock.advance(100);
    }
    end();
    clock.advance(1_000);
    expect([responses, clock.timers]).toEqual([[], 0]);
  });

  it('from this process can be cancelled while it is pending', () => {
    const { router, watched: watchers } = startWatching();
    const register = vi.fn((cancel: () => void) => cancel());
    const request = withCancellation(requested('watch', 1), register);
    router.request(request, () => {});
    expect(watchers.size).toBe(0);
    router.stop();
    router.request(request, () => {});
    expect(register).toHaveBeenCalledOnce();
  });

  it('leaves a lagging server even if it was between two polls at earlier checks', () => {
    const { clients$, actor, clock } = startWatching();
    Object.assign(actor, lagging);
    for (let check = 0; check < 2; check++) {
      watch(clients$).end();
      clock.advance(500);
    }
    const { responses } = watch(clients$);
    clock.advance(500);
    expect(responses).toMatchObject([{ type: 'notDone' }]);
  });

  /** Returns a router over a state machine whose changes the test triggers. */
  function startWatching() {
    const watchers = new Set<(value: unknown) => void>();
    const stage = startRouter({
      watch: (_query, answer) => {
        watchers.add(answer);
        return () => void watchers.delete(answer);
      },
    });
    const pace = { pauseMs: 0, crowdMs: 0, silenceMs: 0 };
    Object.assign(stage.now, { settings: defaultSettings, pace, leaderContactMs: Infinity });
    return { ...stage, watched: watchers };
  }

  function watch(requests$: Subject<Forwarded>, term?: number) {
    const responses: ForwardAnswer[] = [];
    let end = () => {};
    requests$.next({
      ...requested('watch', 1),
      term,
      answer: (answer) => responses.push(answer),
      whenGone: (run) => (end = run),
    });
    return { responses, end: () => end() };
  }
});
