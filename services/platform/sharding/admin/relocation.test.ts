/** Tests that `shards locate` never joins a group with a copy or a namesake of its peers. */
import { expect, it } from 'vitest';
import type { MembersReport } from '../../../../actors/membersFormat.js';
import { slow } from '../../../../testSupport/sampling.js';
import { kvAdminCodec } from '../../../kv/service/kvAdminCodec.js';
import { slotCodec } from '../../redis/protocol/slotCodec.js';
import type { ShardGroups } from '../shards/shardConfiguration.js';
import { type RollbackGroup, RollbackGroups } from '../testSupport/rollbackGroups.fixture.js';
import { type DirectAccess, isSameGroup, relocate } from './relocation.js';
import type { GroupClient } from './storeAccess.js';

/** Returns a cluster at `a:1` and `b:1`. Its ids depend only on the order of the names. */
function clusterOf(...names: string[]): RollbackGroups {
  const cluster = new RollbackGroups(names);
  cluster.plan({ type: 'locate', groups: { a: ['a:1'], b: ['b:1'] } });
  const ids = Object.fromEntries(
    cluster.groups.map(({ name, status }) => [name, status.identity!.id!]),
  );
  cluster.groups[0]!.control({ order: 'amend', amendment: { type: 'identify', ids } });
  cluster.run(1_000);
  return cluster;
}

/**
 * `b:2` runs a copy of `b`, and `b:3` the `b` of another cluster. The process's server of `a` is
 * removed after `lookupsMax` lookups.
 */
function setUp(lookupsMax = Number.POSITIVE_INFINITY) {
  let lookupCount = 0;
  const closed: unknown[] = [];
  const cluster = clusterOf('a', 'b');
  const [a, b, copy] = [cluster.group('a'), cluster.group('b'), clusterOf('a', 'b').group('b')];
  const groupAt: Record<string, RollbackGroup> = {
    'a:1': a,
    'b:1': b,
    'b:2': copy,
    'b:3': clusterOf('b', 'a').group('b'),
  };
  const clientAt = (address: string): GroupClient => {
    const group = groupAt[address];
    const reply = (result: () => Parameters<typeof slotCodec.answer>[0]) =>
      group?.isUp
        ? ({ type: 'done', index: 1, value: slotCodec.answer(result()) } as const)
        : ({ type: 'notDone', reason: 'it is down' } as const);
    return {
      query: (_, done) => done(reply(() => group!.status)),
      execute: (command, done) => done(reply(() => group!.control(slotCodec.readOrder(command)!))),
      members: (done) =>
        done({ members: [{ role: 'voter', address }] } as unknown as MembersReport),
    };
  };
  /** Runs the command at the process of `a`. Returns its error, or `done`. */
  function locate(
    given: ShardGroups,
    displaced?: string,
    plan = a.status.plan,
  ): string | undefined {
    const access: DirectAccess = {
      plan: () => plan,
      ownGroup: 'a',
      codec: kvAdminCodec,
      clock: cluster.clock,
      connectionTo: (name) => clientAt(`${name}:1`),
      openAt: (_, [address]) => ({ ...clientAt(address!), close: () => void closed.push(address) }),
      hosted: (name) => (name === 'a' && lookupCount++ < lookupsMax ? clientAt('a:1') : undefined),
      displacedGroup: () => displaced,
      randomId: () => cluster.newId(),
    };
    let outcome: string | undefined;
    relocate(access, given, (error = 'done') => {
      outcome = error;
    });
    return outcome;
  }
  return { a, b, copy, locate, closed };
}

it.each<[string, ShardGroups, string?]>([
  ['b also runs at b:1', { b: ['b:2'] }],
  ["is not this cluster's b", { b: ['b:3'] }],
  ['b does not answer at b:4', { b: ['b:4'] }],
  ['c is no group here', { c: ['b:1'] }],
  ['may be a copy, so name every other group', {}, 'a'],
])('changes nothing, and says "%s"', (error, given, displaced?) => {
  const { a, locate } = setUp();
  const { plan } = a.status;
  expect(locate(given, displaced)).toContain(error);
  expect(a.status.plan).toEqual(plan);
});

it('starts one new epoch with a copy whose original has stopped', slow, () => {
  const { a, b, copy, locate } = setUp();
  b.stop();
  expect(locate({ b: ['b:2'] })).toBe('done');
  const { plan } = a.status;
  expect(plan).toMatchObject({ groups: { b: ['b:2'] }, epoch: expect.any(String) });
  expect(locate({ b: ['b:2'] })).toBe('done');
  expect([a.status.plan, copy.status.plan]).toEqual([plan, plan]);
});

it('refuses a displaced group whose members still have their old addresses', () => {
  const { a, b, locate } = setUp();
  const { plan } = a.status;
  b.control({ order: 'site', server: 's1', site: 'b:9', isExpected: false });
  expect(locate({})).toContain('the members of b are still listed at b:1');
  expect(a.status.plan).toEqual(plan);
});

it.each([
  ['a', 'a has not changed the plan'],
  ['copy', 'b has not received the new addresses'],
] as const)('reports no success if %s does not take the plan', (name, error) => {
  const cluster = setUp();
  cluster.b.stop();
  cluster[name].control = () => ({ verdict: 'over' }) as never;
  expect(cluster.locate({ b: ['b:2'] })).toContain(error);
});

it('does not leave out the planner', () => {
  expect(setUp(0).locate({ a: [] })).toBe('a has the plan: name its address');
});

it.each([
  ['the survey', 1, 'a does not answer'],
  ['the change', 3, 'a has not changed the plan'],
])('fails if the hosted server is removed before %s', (_, lookupCount, error) => {
  const { b, locate } = setUp(lookupCount);
  b.stop();
  expect(locate({ b: ['b:2'] })).toContain(error);
});

it.each<[ShardGroups, string]>([
  [{}, 'b has joined since'],
  [{ b: ['b:3'] }, "is not this cluster's b"],
])('checks %j against the newest plan if the process knows an older one', (given, error) => {
  const { a, locate } = setUp();
  const { plan } = a.status;
  expect(locate(given, undefined, { ...plan, number: 1, groups: { a: ['a:1'] } })).toContain(error);
  expect(a.status.plan).toEqual(plan);
});

it('accepts a displaced group at its old addresses if the operator names them', () => {
  const { b, locate } = setUp();
  b.control({ order: 'site', server: 's1', site: 'b:9', isExpected: false });
  expect(locate({ b: ['b:1'] })).toBe('done');
  expect(b.status.identity!.displaced).toBeUndefined();
});

it("fails with the planner's reason if it rejects the new addresses", () => {
  const { a, b, locate } = setUp();
  b.stop();
  a.control = ({ order }) =>
    order === 'follow'
      ? { verdict: 'followed', status: a.status }
      : { verdict: 'rejected', reason: 'too old' };
  expect(locate({ b: ['b:2'] })).toBe('too old');
});

it.each([
  [1, undefined, true],
  [0, {}, true],
  [0, undefined, false],
])(
  'without ids, a group with plan %i and the recovery %j is accepted: %s',
  (number, recovery, isSame) => {
    const plan = { number: 1, groups: { b: [] }, ranges: [] };
    expect(isSameGroup(plan, 'b', { plan: { number }, recovery } as never)).toBe(isSame);
  },
);

it('looks for no original of a group whose addresses were unknown', () => {
  const { a, locate, closed } = setUp();
  a.control({ order: 'plan', event: { type: 'locate', groups: { b: [] } } });
  expect([locate({ b: ['b:1'] }), closed]).toEqual(['done', ['b:1']]);
});
