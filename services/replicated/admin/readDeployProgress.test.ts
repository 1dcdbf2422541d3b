/** Tests that a deploy counts as complete only if nothing waits, and that it names what does. */

import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { reportDeploy } from '../leader/inspection/deployReport.js';
import { readDeployProgress } from './readDeployProgress.js';

const code = (deployed: number, ...chartSets: string[]) => ({ deployed, chartSets });
const active = code(2, 'c2');
const members = (...all: (object | undefined)[]) => ({
  members: all.map((versions, n) => ({ id: `s${n + 1}`, versions })),
});
const inUse = (version: number) => ({ version, layouts: [], hasInstances: true });

/** Reads the groups a and b, which are settled but for these fields. The plan gives b shard 1. */
async function progressOf(...groups: Record<string, unknown>[]) {
  const clock = new ManualClock();
  const signals: AbortSignal[] = [];
  const plan = { ranges: [{ first: 1, last: 1, group: 'b' }] };
  const settled = {
    version: 2,
    charts: 'c2',
    chartsInUse: inUse(2),
    hasLeader: true,
    ...members(active),
    instances: { total: 5, pending: 0, refused: 0 },
    messages: [],
  };
  const connections = groups.map(({ isDown, workers = {}, owned = [], ...fields }) => ({
    watch(_: unknown, { signal }: { signal: AbortSignal }) {
      signals.push(signal);
      return isDown ? new Promise(() => {}) : Promise.resolve({ ...settled, ...fields });
    },
    query: async (query: object) =>
      'inspect' in query ? (workers ?? Promise.reject(new Error('no reads'))) : { owned, plan },
  }));
  const progress = readDeployProgress({
    clock,
    groupNames: () => ['a', 'b'],
    connections: () => connections,
  } as never);
  await setImmediate();
  clock.advance(2_500);
  return { ...(await progress), signals };
}

const messages = (ageMs: number) => ({
  messages: [0, ageMs].map((ms) => ({ shard: 1, count: 1, ageMs: ms })),
});
const unfit = { ...code(3, 'c3'), blockedBy: 'm/a' };
const ahead = { version: 3, chartsInUse: inUse(3) };
const attempts = (waitsFor: string) => ({
  workers: { waiting: [{ waitsFor, count: 1, machine: 'm', activity: 'x' }] },
});

it.each<[RegExp, Record<string, unknown>, Record<string, unknown>?]>([
  [/^$/u, { ...messages(999), ...attempts('capacity') }, { version: 0 }],
  [/^group: .*does not respond/u, { isDown: true }],
  [/^group: .*no leader/u, { hasLeader: false }],
  [/^group: .*replaying its log$/u, { isReplaying: true, version: 0 }],
  [/^group: .*no reads/u, { workers: null }],
  [/^group: b runs .*$/u, {}, ahead],
  [/^server: s2 does not respond.*$/u, members(active, undefined)],
  [/^server: s1 is checking$/u, members({ ...active, notReady: 'is checking' })],
  [/^server: .*m\/a\nswitch: s1 has the previous code.*$/u, members({ ...unfit, deployed: 1 })],
  [/roll back\nswitch: .*a restart of s2 with/u, members({ ...unfit, deployed: 2 }, active)],
  [/stopped fitting/u, members({ ...unfit, fittedCharts: 'c3' })],
  [/^switch: .*the check of the instances$/u, members(code(3, 'c3'))],
  [/^switch: .*`autoUpgrade`$/u, members(code(3, 'c3', 'c2'))],
  [
    /^worker: w has other charts.*$/u,
    {
      workers: {
        inspected: [{ id: 'w', version: 1 }, { version: 1, isLost: true }, { version: 2 }, {}],
      },
    },
  ],
  [
    /^migration: .*adapt 1 instance\nmigration: 2 instances did not fit/u,
    { instances: { pending: 1, refused: 2 } },
  ],
  [/^activities: 1 attempt of m\/x/u, attempts('code')],
  [/^activities: 1 attempt of m\/x/u, attempts('worker')],
  [/^messages: 2 messages to b, .* 1 s for capacity/u, messages(1_000)],
  [/^messages: .*a leader in both groups$/u, messages(1_000), { isDown: true }],
  [/the same code in both groups$/u, messages(1_000), ahead],
  [/moves: 1 shard cannot move while b has version 3/u, { owned: [{ first: 0, last: 2 }] }, ahead],
])('reports the waits %s', async (expected, a, b = {}) => {
  const { isComplete, groups, signals } = await progressOf(a, b);
  const text = groups[0]!.waits.map((wait) => `${wait.kind}: ${wait.text}`).join('\n');
  expect(text).toMatch(expected);
  expect([isComplete, signals[0]!.aborted]).toEqual([text === '', true]);
});

it('lists the role and the code of each server', async () => {
  const { groups } = await progressOf(members({ ...active, isLeading: true }, unfit, undefined));
  expect(groups[0]!.processes.map((it) => `${it.role} ${it.code}`)).toEqual([
    'leader active',
    'follower other',
    'follower unknown',
  ]);
});

it.each([
  [1, { pending: 6, refused: 0 }],
  [0, { pending: 2, refused: 4 }],
])(
  'a server whose sweep comes from version %i counts %j, unless its watch has ended',
  (upgradedFrom, instances) => {
    const buckets = () => [
      { release: 2, count: 1 },
      { release: 1, count: 2 },
      { release: 1, count: 4, condition: 'failed' },
    ];
    const store = {
      machinesVersion: 2,
      upgradedFrom,
      index: { buckets },
      outbox: { destinations: () => [] },
    };
    const [pollVersions, respond] = [vi.fn(), vi.fn()];
    const watch = () =>
      reportDeploy(
        { pollVersions, role: () => 'following' } as never,
        () => store as never,
        () => false,
        respond,
      );
    watch();
    watch()();
    for (const [done] of pollVersions.mock.calls) done(new Map());
    expect(respond.mock.calls).toMatchObject([[{ hasLeader: true, instances }]]);
  },
);
