/** Tests that the router serves watches locally. */
import type { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import {
  done,
  requested,
  startRouter,
  timeoutMs,
} from '../../properties/testSupport/harnesses/routerHarness.js';
import type { ForwardAnswer, Forwarded } from '../transport/transport.js';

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
    expect(clock.timers).toBe(1);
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

  /** Returns a router over a state machine whose changes the test triggers. */
  function startWatching() {
    const watchers = new Set<(value: unknown) => void>();
    const stage = startRouter({
      watch: (_query, answer) => {
        watchers.add(answer);
        return () => void watchers.delete(answer);
      },
    });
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
