/** Tests how a server finds the outcome of a forwarded command whose response is lost. */

import { Subject } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { type Entry, proposal } from '../../machines/state/entry.js';
import { Log } from '../../machines/state/log.js';
import {
  lost,
  requested,
  startRouter,
  timeoutMs,
} from '../../testSupport/harnesses/routerHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { ForwardAnswer } from '../transport/transport.js';
import { ForwardedCommands } from './forwardedCommands.js';

/** Returns a router that has applied entry 1, and has forwarded the commands 1 to 3 to `b`. */
function startForwarding() {
  const stage = startRouter({ random: () => 0.5 });
  stage.follow('b', 2);
  for (const name of [1, 2, 3]) stage.ask(name);
  const tags = stage.sent.map(({ sequence }) => sequence);
  const loseResponses = () => stage.sent.forEach((request) => request.answer(lost));
  const electNextLeader = (index: number) => {
    stage.follow('c', 3);
    stage.apply({ index, sequence: 0 }, undefined);
  };
  return { ...stage, tags, loseResponses, electNextLeader };
}

describe('a forwarded command whose response is lost', () => {
  it.each(['before', 'after'])('gets the result of its entry, applied %s the loss', (when) => {
    const { router, follow, sent, apply } = startRouter({ random: () => 0.5 });
    const responses: ForwardAnswer[] = [];
    const bytes = Uint8Array.of(42);
    follow('b');
    router.request(requested('command', 1), (response) => responses.push(response));
    if (when === 'after') sent[0]!.answer(lost);
    apply({ index: 2, sequence: sent[0]!.sequence }, bytes);
    sent[0]!.answer(lost);
    expect(responses).toEqual([{ type: 'done', index: 2, bytes }]);
  });

  it('is sent again, ahead of later commands, once an entry of a later term is applied', () => {
    const { tags, loseResponses, ask, follow, apply, names, ended } = startForwarding();
    loseResponses();
    ask(4);
    follow('c', 3);
    apply({ index: 2, term: 2, sequence: tags[0]! }, Uint8Array.of());
    // Another server has forwarded this entry.
    apply({ index: 3, term: 2, sequence: 2 }, Uint8Array.of());
    expect(names('c')).toEqual([]);
    apply({ index: 4, sequence: 0 }, undefined);
    expect(names('c')).toEqual(['2', '3', '4']);
    expect(ended).toEqual({ 1: ['done'], 2: [], 3: [], 4: [] });
  });

  it('is sent again if the next leader is established before the old stream is closed', () => {
    const { electNextLeader, clock, names } = startForwarding();
    electNextLeader(2);
    clock.advance(100);
    expect(names('c')).toEqual(['1', '2', '3']);
  });

  it('is unknown if a snapshot may have covered its entry', () => {
    const { loseResponses, electNextLeader, names, ended } = startForwarding();
    loseResponses();
    electNextLeader(9);
    expect(names('c')).toEqual([]);
    expect(ended).toEqual({ 1: ['unknown'], 2: ['unknown'], 3: ['unknown'] });
  });

  it('is unknown, and stops delaying others, if its leader stays in contact', () => {
    const { loseResponses, ask, now, clock, names, ended } = startForwarding();
    loseResponses();
    ask(4);
    clock.advance(1_000);
    expect(ended[1]).toEqual([]);
    now.leaderContactMs = 1_000;
    clock.advance(300);
    expect(ended[1]).toEqual(['unknown']);
    expect(names('b')).toEqual(['1', '2', '3', '4']);
  });

  it('is sent again after each of two leaders that fail in quick succession', () => {
    const { loseResponses, electNextLeader, sent, follow, apply, now, clock, names } =
      startForwarding();
    loseResponses();
    clock.advance(300);
    electNextLeader(2);
    now.leaderContactMs = 300;
    for (const request of sent.slice(3)) request.answer(lost);
    clock.advance(300);
    follow('d', 4);
    apply({ index: 3, sequence: 0 }, undefined);
    expect(names('d')).toEqual(['1', '2', '3']);
  });

  it.each(['times out', 'is stopped'])('is unknown if the router %s', (cause) => {
    const { loseResponses, electNextLeader, router, clock, names, ended } = startForwarding();
    loseResponses();
    if (cause === 'is stopped') router.stop();
    else clock.advance(timeoutMs + 300);
    expect(clock.timers).toBe(0);
    electNextLeader(2);
    expect(ended).toEqual({ 1: ['unknown'], 2: ['unknown'], 3: ['unknown'] });
    expect(names('c')).toEqual([]);
  });
});

describe('a lost response on a server that lags', () => {
  /** The log holds command 1, a command of another server, and the next leader's first entry. */
  function start(baseIndex: number, kind: Entry['kind'] = 'noOp') {
    const stage = startForwarding();
    const fields = [{ sequence: stage.tags[0]! }, { sequence: 2 }, { term: 3, kind }];
    const entries = fields.map((own, n) => ({
      ...proposal('command'),
      index: baseIndex + 1 + n,
      term: 2,
      stampMs: 0,
      ...own,
    }));
    const log = Log.empty({ index: baseIndex, term: 2, stampMs: 0 }).append(entries);
    stage.loseResponses();
    stage.ask(4);
    stage.follow('c', 3);
    const commit = (count: number) => {
      Object.assign(stage.now, { log, commitIndex: baseIndex + count });
      stage.clock.advance(300);
    };
    return { ...stage, entries, commit };
  }

  it('delays later commands only until an entry of a later term is committed', () => {
    const { commit, names, ended, apply, entries } = start(1);
    commit(2);
    expect(names('c')).toEqual([]);
    commit(3);
    expect([names('c'), ended[1]]).toEqual([['2', '3', '4'], []]);
    for (const entry of entries) apply(entry, Uint8Array.of());
    expect(ended).toEqual({ 1: ['done'], 2: [], 3: [], 4: [] });
  });

  it.each([
    ['a snapshot that is being restored', 2, 'noOp'],
    ['a recovery', 1, 'recovery'],
  ] as const)('is not sent again after %s', (_, baseIndex, kind) => {
    const { commit, names, ended } = start(baseIndex, kind);
    commit(3);
    expect(names('c')).toEqual(['4']);
    expect(ended).toEqual({ 1: [], 2: ['unknown'], 3: ['unknown'], 4: [] });
  });
});

describe('the recovery of a response', () => {
  function start() {
    const [applied$, events$, clock] = [new Subject(), new Subject(), new ManualClock()];
    const snapshot = { context: { commitIndex: 0, log: { termAt: () => 3 } } };
    const actor = { applied$, events$, lastApplied: 1, snapshot };
    const commands = new ForwardedCommands({ actor, clock, random: () => 0 } as never);
    const lose = (id: number, term: number) => {
      const [{ sequence }, done] = [commands.tag(id, requested('command', id), term, 1), vi.fn()];
      commands.recover(id, done);
      return { sequence, responses: done.mock.calls };
    };
    const apply = (index: number, term: number, sequence = 0) =>
      applied$.next({
        entry: { index, term, sessionId: 0, sequence },
        outcome: { type: 'threw', error: new Error('no') },
      });
    return { applied$, events$, clock, lose, apply };
  }

  it('ends as unknown at a snapshot of a later term, which affects no later command', () => {
    const { events$, lose, apply } = start();
    const first = lose(1, 2);
    events$.next({ type: 'snapshotInstalled', index: 9 });
    expect(first.responses).toMatchObject([[{ type: 'unknown' }]]);
    const second = lose(2, 3);
    apply(10, 4);
    expect(second.responses).toMatchObject([[{ type: 'notDone' }]]);
  });

  it('reports the error of its entry at once, and then leaves nothing running', () => {
    const { applied$, clock, lose, apply } = start();
    for (const index of [2, 4]) {
      const { sequence, responses } = lose(index, 2);
      apply(index, 2, sequence);
      expect([responses, clock.timers]).toEqual([[[{ type: 'threw', message: 'no' }]], 1]);
      apply(index + 1, 2);
      clock.advance(300);
      expect([applied$.observed, clock.timers]).toEqual([false, 0]);
    }
  });
});

describe('a forwarded request that has ended', () => {
  it.each(['command', 'openSession'] as const)('leaves no subscription: %s', (kind) => {
    const { follow, ask, sent, apply, actor } = startRouter({ random: () => 0.5 });
    follow('b');
    ask(1, kind);
    expect(sent[0]!.sequence > 0).toBe(kind === 'command');
    sent[0]!.answer({ type: 'threw', message: 'no' });
    apply({ index: 2, sequence: 0 }, undefined);
    expect(actor.applied$).toHaveProperty('observed', false);
  });

  it.each(['applied', 'committed'])('is not recovered when a later term is %s', (progress) => {
    const [applied$, events$, clock] = [new Subject(), new Subject(), new ManualClock()];
    const entry = { ...proposal('noOp'), index: 1, term: 3, stampMs: 0 };
    const context = { commitIndex: 1, log: Log.empty().append([entry]) };
    const actor = { applied$, events$, lastApplied: 0, snapshot: { context } };
    const commands = new ForwardedCommands({ actor, clock, random: () => 0 } as never);
    const done = vi.fn(() => commands.forget(2));
    for (const id of [1, 2]) {
      commands.tag(id, requested('command', id), 2, 1);
      commands.recover(id, done);
    }
    if (progress === 'applied') applied$.next({ entry });
    else clock.advance(300);
    expect([done.mock.calls, commands.isRecoverable(1)]).toMatchObject([
      [[{ type: 'notDone' }]],
      false,
    ]);
  });
});
