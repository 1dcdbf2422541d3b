import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import type { GroupPeers } from '../shards/identity/groupPeers.js';
import { RollbackGroups } from '../testSupport/rollbackGroups.fixture.js';
import {
  type CheckReport,
  checkShards,
  repairGroups,
  type ShardsCheckOptions,
} from './shardsCheck.js';

it('repairs no group while a recovered one has an older copy of its shards', () => {
  const cluster = new RollbackGroups(['a', 'b']);
  const a = cluster.group('a');
  const peers: Partial<GroupPeers> = {
    status: (name, done) => done(cluster.group(name).status),
    control: (name, command, done) => done(cluster.group(name).control(command)),
  };
  const options = {
    peers,
    clock: cluster.clock,
    plan: () => a.status.plan,
    randomId: () => cluster.newId(),
  };
  const errors: unknown[] = [];
  const repair = () => {
    repairGroups(options as unknown as ShardsCheckOptions, ['b'], (error) => errors.push(error));
    cluster.run(3_000);
  };
  cluster.move(0, 'b');
  const length = a.logLength;
  cluster.run(300);
  cluster.add(0, 5);
  a.recoverTo(length);
  repair();
  repair();
  expect(cluster.add(0, 0)).toBe(5);
  expect(errors).toEqual([expect.stringContaining('a was recovered with a copy'), undefined]);
});

it.each([
  ['has no identity', undefined, 'older than 0.3.0', 0],
  ['does not confirm it', {}, 'b does not answer; repeat the command', 1],
])('a repair fails if the group %s', (_, identity, error, commandCount) => {
  const plan = { number: 1, groups: { a: [], b: [] }, ranges: [], planner: 'a' };
  const control = vi.fn<GroupPeers['control']>((_name, _command, done) => done(undefined));
  const status: GroupPeers['status'] = (name, done) =>
    done({ owned: [], open: [], fronts: {}, plan, identity: name === 'a' ? {} : identity });
  const [clock, onRepaired] = [new ManualClock(), vi.fn()];
  const options = { peers: { status, control }, clock, plan: () => plan, randomId: () => 'x' };
  repairGroups(options as never, ['b'], onRepaired);
  expect(onRepaired.mock.calls[0]![0]).toContain(error);
  expect(control).toHaveBeenCalledTimes(commandCount);
});

describe('a check', () => {
  const [low, high, all] = [
    { first: 0, last: 3 },
    { first: 4, last: 7 },
    { first: 0, last: 7 },
  ];
  const plan = {
    number: 2,
    planner: 'a',
    groups: { a: ['a:1'], b: ['b:1'] },
    ranges: [
      { ...low, group: 'a' },
      { ...high, group: 'b' },
    ],
    identities: { a: { id: 'a', life: 0 }, b: { id: 'b', life: 0 } },
  };
  /** How each group differs from a healthy one. Null stands for no response. */
  type Survey = Record<string, object | null>;

  /** `direct` is what responds at the addresses of `b`, without a check of its identity. */
  function check(first: Survey, second = first, displaced?: string) {
    const clock = new ManualClock();
    const statusOf = (id: string, fields: object | null = {}) =>
      fields === null
        ? undefined
        : { plan, owned: [id === 'a' ? low : high], open: [], identity: { id }, ...fields };
    const options = {
      clock,
      plan: () => plan,
      displacedGroup: () => displaced,
      hosted: (name: string) => (name === 'a' ? {} : undefined),
      peers: {
        status: (name: string, done: (status: unknown) => void) =>
          done(statusOf(name, (clock.monotonicMs() === 0 ? first : second)[name])),
      },
      codec: { readAnswer: () => statusOf('b', first['direct'] ?? null) },
      openAt: () => ({
        query: (_: unknown, done: (outcome: object) => void) => done({ type: 'done' }),
        close() {},
      }),
    };
    const done = vi.fn<(report: CheckReport) => void>();
    checkShards(options as never, done);
    clock.advance(10_000);
    expect(done).toHaveBeenCalledOnce();
    return done.mock.lastCall![0].problems.map(
      ({ type, slots, repair }) =>
        [type, ...slots.map(({ first, last }) => `${first}-${last}`)].join(' ') +
        repair.replace('raftchart shards', ':'),
    );
  }

  const moving = (at: number, move = 1) => ({ open: [{ ...low, to: 'b', move, at }] });
  const locked = (at: number, from = 'a') => ({
    transactions: [{ from, transaction: 1, shards: [4], at }],
  });
  const lost = 'remove b --accept-loss';

  it.each<[Survey, string[]]>([
    [{}, []],
    [{ b: { owned: [] } }, ['noOwner 4-7: repair b --accept-loss']],
    [{ a: { owned: [all] } }, ['twoOwners 4-7: repair a --accept-loss']],
    [
      { b: { owned: [low] } },
      ['twoOwners 0-3: repair b --accept-loss', 'noOwner 4-7: repair b --accept-loss'],
    ],
    [
      { a: { owned: [all], plan: { ...plan, number: 1 } }, b: { owned: [all] } },
      ['twoOwners 0-7: repair a --accept-loss'],
    ],
    [{ a: { owned: [all] }, b: { owned: [all] } }, ['twoOwners 0-7: repair b --accept-loss']],
    [{ a: moving(-8_999), b: { owned: [all] } }, []],
    [{ a: moving(-9_000) }, ['stuckMove 0-3: repair a']],
    [{ a: moving(0), b: null }, [`unreachable: ${lost}`, `stuckMove 0-3: ${lost}`]],
    [
      { a: moving(0), b: { owned: [all], recovery: {} } },
      ['recovering: repair b', 'stuckMove 0-3: repair b'],
    ],
    [{ a: locked(-8_999), b: locked(-8_999) }, []],
    [{ a: locked(-9_000) }, ['stuckTransaction 4-4: repair a']],
    [{ b: locked(0) }, ['stuckTransaction 4-4: repair a']],
    [{ b: locked(0, 'gone') }, ['stuckTransaction 4-4: repair b']],
    [{ b: null, direct: {} }, [`unreachable: ${lost}`]],
    [{ b: null, direct: { identity: { id: 'other' } } }, [`wrongGroup: ${lost}`]],
    [{ b: null, direct: { plan: { ...plan, epoch: 'old' } } }, ['wrongGroup: locate b=b:1']],
  ])('of the groups %j finds %j', (survey, problems) => {
    expect(check(survey)).toEqual(problems);
  });

  it('ignores what only one of its two surveys shows', () => {
    const surveys: Survey[] = [
      { b: { owned: [] } },
      { b: { owned: [all] } },
      { a: moving(-9_000) },
      { a: moving(-9_000, 2) },
      { b: locked(0) },
    ];
    expect(surveys.flatMap((survey, n) => check(survey, surveys.at(n - 1)))).toEqual([]);
  });

  it('of healthy groups needs no second survey', () => {
    expect(check({}, { b: { recovery: {} } })).toEqual([]);
  });

  it('of a displaced process only asks for the addresses of the other groups', () => {
    expect(check({ b: null }, {}, 'a')).toEqual(['displaced: locate b=HOST:PORT']);
  });
});
