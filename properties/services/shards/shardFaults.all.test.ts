/** Tests the faults that only sharded clusters can have (X1 to X3 in the fault catalogue). */
import { describe, expect, it } from 'vitest';
import { benignGroups, type GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import type { Run } from '../../../sim/run.js';
import { type Add, sumShardCount } from '../../evidence/searches/layers/moves/expiringSums.js';
import { moveCommand, playShards } from '../../evidence/searches/layers/moves/runShardSchedule.js';
import { planCommand } from './planCommands.js';

const joinedMs = 600;
/** By this time each group has received its shards. */
const balancedMs = 1_200;
const endMs = 2_600;

const sendToFirstGroup = (at: number, command: unknown) => ({
  at,
  client: 9,
  group: 'west',
  command,
});
const joins = sendToFirstGroup(
  joinedMs,
  planCommand({ type: 'join', groups: { east: [], north: [] } }),
);

/** Additions that cycle through the shards. */
const adds = Array.from({ length: 160 }, (_, n) => ({
  at: balancedMs + n * 8,
  client: n % 4,
  command: { shard: n % sumShardCount, by: 1 },
}));

const schedule: GroupsSchedule = {
  ...benignGroups(['west', 'east', 'north'], 3, endMs),
  quietMs: 4_000,
};

/** The highest latency, in ms, of the requests for `shards` that began between `from` and `to`. */
function longestWait(
  { history }: Run,
  shards: readonly number[],
  from: number,
  to: number,
): number {
  const waits = history
    .filter(({ input, called }) => {
      return shards.includes((input as Add).shard) && from <= called && called < to;
    })
    .map(({ called, returned = Number.POSITIVE_INFINITY }) => returned - called);
  expect(waits.length).toBeGreaterThan(10);
  return Math.max(...waits);
}

describe('X1: the planner group', () => {
  const downMs = balancedMs + 200;
  // West has shards 0 to 2, and east 3 to 5.
  const moves = sendToFirstGroup(
    balancedMs + 100,
    planCommand({ type: 'move', first: 3, last: 5, group: 'north' }),
  );
  const faults: readonly (readonly [string, Partial<GroupsSchedule>])[] = [
    [
      'is down',
      {
        windows: [
          { at: downMs, dur: 1_000, group: 'west', fault: { kind: 'crashAll', everyMs: 0 } },
        ],
      },
    ],
    ['is partitioned', { cutOffs: [{ at: downMs, dur: 1_000, group: 'west' }] }],
  ];

  it.each(faults)('%s: the others follow the plan and keep serving', (_, fault) => {
    const run = playShards({
      schedule: { ...schedule, ...fault, load: [joins, ...adds, moves] },
      seed: 1,
    });
    expect(run.violations).toEqual([]);
    expect(run.sometimes['all shards reached their planned owners']).toBe(1);
    expect(longestWait(run, [3, 4, 5, 6, 7], downMs, downMs + 900)).toBeLessThan(300);
  });

  it('has a deposed and a new leader that both run moves', () => {
    const isolate = { kind: 'isolate', server: 'leader' } as const;
    const windows = [4, 12].map((ms) => ({
      at: joinedMs + ms,
      dur: 600,
      group: 'west',
      fault: isolate,
    }));
    for (const window of windows) {
      const run = playShards({
        schedule: { ...schedule, windows: [window], load: [joins, ...adds] },
        seed: 2,
      });
      expect(run.violations).toEqual([]);
      expect(run.sometimes['all shards reached their planned owners']).toBe(1);
    }
  });
});

it('X2: a destination group is down, and all other shards are served', () => {
  const windows = [
    {
      at: balancedMs,
      dur: 1_000,
      group: 'north',
      fault: { kind: 'crashAll', everyMs: 0 } as const,
    },
  ];
  // West keeps shards 0 to 2. Any of 3 to 5 that are in flight when north fails wait for it.
  const moves = sendToFirstGroup(
    balancedMs + 50,
    planCommand({ type: 'move', first: 3, last: 5, group: 'north' }),
  );
  const run = playShards({
    schedule: { ...schedule, windows, load: [joins, ...adds, moves] },
    seed: 1,
  });
  expect(run.violations).toEqual([]);
  expect(run.sometimes['all shards reached their planned owners']).toBe(1);
  expect(longestWait(run, [0, 1, 2, 3, 4, 5], balancedMs, balancedMs + 900)).toBeLessThan(300);
});

it('X3: a shard moves back and forth, and clients have stale routes', () => {
  const groups = ['west', 'east'] as const;
  const moves = Array.from({ length: 12 }, (_, n) => ({
    at: balancedMs + 100 * n,
    client: 9,
    group: groups[n % 2]!,
    command: moveCommand({ first: 0, last: 1, to: groups[(n + 1) % 2]! }),
  }));
  const run = playShards({ schedule: { ...schedule, load: [...adds, ...moves] }, seed: 1 });
  expect(run.violations).toEqual([]);
  expect(run.sometimes['a shard returned to an earlier owner']).toBeGreaterThan(15);
  expect(run.history.every(({ outcome }) => outcome === 'done')).toBe(true);
});
