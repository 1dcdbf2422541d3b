/** Tests the links between a server and its transport. */
import { delay, EMPTY, of } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { appendEntries } from '../testSupport/charts/script.js';
import { ActorHarness } from '../testSupport/harnesses/actorHarness.js';
import type { Link } from './observing/linkOperators.js';

it('opens a link once: at the start for a known server, and else with its first RPC', () => {
  const link = vi.fn<Link>((rpcs$) => rpcs$);
  const receivers = () => link.mock.calls.map(([, { to }]) => to);
  const s1 = new ActorHarness({ link, servers: { S1: 'S1', S3: 'S3' } }).asFollower();
  expect(receivers()).toEqual(['S3']);
  s1.asServing();
  expect([receivers(), s1.status.role]).toEqual([['S3', 'S2'], 'leader']);
});

it('drops the RPCs that its links hold when it stops', () => {
  const link: Link = (rpcs$, { scheduler }) => rpcs$.pipe(delay(20, scheduler));
  const s1 = new ActorHarness({ link }).asFollower().receives(appendEntries({ term: 2 }));
  s1.actor.stop(() => {});
  expect(s1.clock.timers).toBe(0);
});

it.each<[string, Link]>([
  ['returned no Observable', () => undefined as never],
  ['completed', () => EMPTY],
  ['an array instead', () => of([]) as never],
  ['a message instead', () => of(appendEntries({ term: 2 })) as never],
  ['a value of type null', () => of(null) as never],
])('a server fails if its link is invalid: %s', (problem, link) => {
  const { failures } = new ActorHarness({ link }).asFollower();
  expect(failures.map(({ message }) => message)).toEqual([expect.stringContaining(problem)]);
});
