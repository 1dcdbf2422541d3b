/** Tests the outcome that the caller of a change gets if no leader confirms its start. */

import { getEventListeners } from 'node:events';
import { Subject } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { RaftEvent } from '../observing/raftEvents.js';
import { mostAdvancedLog, requestMembersChange } from './changeMembers.js';

/** Asks to remove `b`. Every request gets a response of this type. */
function request(type: 'notDone' | 'unknown', ids: readonly string[], signal?: AbortSignal) {
  const [clock, events$] = [new ManualClock(), new Subject<RaftEvent>()];
  const members = ids.map((id) => ({ id, address: id, role: 'voter' as const }));
  const view = { members, index: 1, wanted: [], isCommitted: true };
  const result = requestMembersChange(
    {
      log: { members: () => view, term: 1, committedTerm: 1 },
      port: { request: (_, done) => clock.defer(() => done({ type, reason: 'no leader' })) },
      events$,
      clock,
      timeoutMs: 100,
      id: 'a',
    },
    { remove: ['b'] },
    { signal },
  );
  return { clock, events$, result };
}

it.each([
  ['notDone', 'RAFT_CHANGE_REFUSED'],
  ['unknown', 'RAFT_TIMEOUT'],
] as const)('a change stays %s after its timeout', async (outcome, code) => {
  const { clock, result } = request(outcome, ['a', 'b']);
  clock.advance(200);
  await expect(result).rejects.toMatchObject({ code, outcome });
});

it('a change whose response is lost succeeds if the log shows it', async () => {
  const { clock, result } = request('unknown', ['a']);
  clock.settle();
  await expect(result).resolves.toBeUndefined();
});

it.each<[RaftEvent, string]>([
  [{ type: 'removed' }, 'was removed'],
  [{ type: 'failed', error: new Error('the disk failed') }, 'the disk failed'],
])('the wait fails if its server ends for another reason: %j', async (event, message) => {
  const { events$, result } = request('unknown', ['a', 'b']);
  events$.next(event);
  await expect(result).rejects.toThrow(message);
});

it.each(['request', 'poll'])('an abort during a %s leaves nothing running', async (stage) => {
  const controller = new AbortController();
  const { signal } = controller;
  const { clock, events$, result } = request('unknown', ['a', 'b'], signal);
  if (stage === 'poll') clock.settle();
  controller.abort(new Error('too late'));
  clock.settle();
  await expect(result).rejects.toMatchObject({ code: 'RAFT_ABORTED', outcome: 'unknown' });
  expect([clock.timers, events$.observed]).toEqual([0, false]);
  await expect(request('unknown', ['a'], signal).result).rejects.toThrow('too late');
});

it('a completed change leaves no timer or listener', async () => {
  const { signal } = new AbortController();
  const { clock, events$, result } = request('unknown', ['a'], signal);
  clock.settle();
  await result;
  expect([clock.timers, events$.observed, getEventListeners(signal, 'abort')]).toEqual([
    0,
    false,
    [],
  ]);
});

/** Asks to remove `b` from outside the cluster. The test responds, and commits configurations. */
function scriptedRequest(wanted: readonly string[] = []) {
  const [clock, events$, send] = [new ManualClock(), new Subject<RaftEvent>(), vi.fn()];
  const voters = (ids: string[]) => ids.map((id) => ({ id, address: id, role: 'voter' as const }));
  const view = { members: voters(['a', 'b']), index: 1, wanted, isCommitted: true };
  const log = { members: () => view, term: 1, committedTerm: 1 };
  const options = { log, port: { request: send }, events$, clock, timeoutMs: 100 };
  const result = requestMembersChange(options, { remove: ['b'] });
  const respond = (response: object): void => send.mock.lastCall![1](response);
  const commit = (membersIndex: number, ids: string[]) => {
    const status = { members: voters(ids), membersIndex, membersWanted: [] };
    events$.next({ type: 'membersChanged', status } as never);
  };
  return { clock, events$, log, result, respond, commit };
}

it('a change that has started outlasts its timeout, and the end of any one server', async () => {
  const { clock, events$, result, respond, commit } = scriptedRequest(['a']);
  respond({ type: 'unknown', reason: 'lost' });
  clock.advance(200);
  events$.next({ type: 'removed' });
  commit(3, ['a']);
  events$.complete();
  await expect(result).resolves.toBeUndefined();
});

it('a resent change does not take another change at its old index for a cancellation', async () => {
  const { clock, log, result, respond, commit } = scriptedRequest();
  respond({ type: 'done', index: 5 });
  log.term = log.committedTerm = 2;
  clock.advance(20);
  commit(5, ['a', 'b']);
  respond({ type: 'done', index: 6 });
  commit(7, ['a']);
  await expect(result).resolves.toBeUndefined();
});

it('a change that is rejected at its deadline is not retried', async () => {
  const { clock, events$, result, respond } = scriptedRequest();
  clock.advance(100);
  respond({ type: 'notDone', reason: 'no leader' });
  events$.complete();
  await expect(result).rejects.toThrow('no leader');
});

it('a view of several logs shows the members of the one with the highest commit index', () => {
  const servers = [3, 9, 5].map((index) => ({ commitIndex: index, members: () => ({ index }) }));
  expect(mostAdvancedLog(() => servers as never).members()).toEqual({ index: 9 });
});

it('a change of a stopped cluster fails without a request', async () => {
  const [clock, events$, send] = [new ManualClock(), new Subject<RaftEvent>(), vi.fn()];
  events$.complete();
  const options = { log: mostAdvancedLog(() => []), events$, clock, timeoutMs: 100 };
  const result = requestMembersChange({ ...options, port: { request: send } }, { remove: ['b'] });
  expect(send).not.toHaveBeenCalled();
  await expect(result).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
});
