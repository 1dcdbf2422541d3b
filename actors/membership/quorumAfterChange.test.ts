/** Tests that no change of addresses starts that would leave the cluster without a quorum. */

import { expect, it, vi } from 'vitest';
import { appendEntries } from '../../testSupport/charts/script.js';
import { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { handshakeWithMoved, validateResultingQuorum } from './quorumAfterChange.js';

it.each([true, false])(
  'reports the handshakes once, when all have ended (responds: %s)',
  (responds) => {
    const [clock, meet, done] = [new ManualClock(), vi.fn(), vi.fn()];
    handshakeWithMoved({ transport: { meet } as never, clock }, { a: 'a:2', b: 'b:2' }, 50, done);
    meet.mock.calls[0]![2](undefined);
    expect(done).not.toHaveBeenCalled();
    if (!responds) clock.advance(60_000);
    meet.mock.calls[1]![2](undefined);
    const errors = new Map([
      ['a', undefined],
      ['b', responds ? undefined : expect.any(Error)],
    ]);
    expect([done.mock.calls, clock.timers]).toEqual([
      [[{ errors, sinceMs: responds ? -Infinity : 0 }]],
      0,
    ]);
  },
);

const refused = new Error('refused');

it.each([
  ['a follower has just responded', { S3: refused }, 0, undefined],
  ['a follower responds at its new address', { S2: refused, S3: undefined }, 1, undefined],
  ['the other follower may be slow', { S3: refused }, 1, true],
  ['the other follower lacks the leader’s no-op', { S2: refused }, 0, true],
  ['both new addresses fail', { S2: refused, S3: refused }, 0, false],
  ['an address is invalid', { S3: new RangeError('no address') }, 0, false],
])('accepts, postpones or refuses a move if %s', (_, errors, silentMs, isRetryable) => {
  const { actor, clock, voters } = new ActorHarness().asServing();
  const atMs = clock.monotonicMs();
  const change = { wanted: voters, known: voters.map((id) => ({ id, address: id })), atMs };
  const results = { errors: new Map(Object.entries(errors)), sinceMs: atMs + silentMs };
  expect(
    validateResultingQuorum(actor.snapshot!.context, change as never, results)?.isRetryable,
  ).toBe(isRetryable);
});

it.each([
  ['is deposed', 'does not lead'],
  ['begins another change', 'is under way'],
])('a move is refused if its leader %s during the handshake', (fate, reason) => {
  const [s1, done] = [new ActorHarness().asServing(), vi.fn()];
  const meet = vi.spyOn(s1.actor.dependencies.transport, 'meet').mockImplementation(() => {});
  s1.actor.changeMembers({ move: { S3: 'new:1' } }, done);
  s1.clock.settle();
  if (fate === 'is deposed') s1.receives(appendEntries({ term: 9 }));
  else s1.actor.changeMembers({ remove: ['S3'] }, () => {});
  s1.clock.settle();
  meet.mock.lastCall![2](undefined);
  expect(done.mock.calls.map(([rejection]) => rejection)).toEqual([
    expect.stringContaining(reason),
  ]);
});

it('a sole voter may move to an address at which it does not listen yet', () => {
  const { context } = new ServerHarness({ voters: ['S1'] }).asServing();
  const change = { wanted: ['S1'], known: [{ id: 'S1', address: 'new:1' }], atMs: 0 };
  const results = { errors: new Map([['S1', refused]]), sinceMs: 0 };
  expect(validateResultingQuorum(context, change as never, results)).toBeUndefined();
});
