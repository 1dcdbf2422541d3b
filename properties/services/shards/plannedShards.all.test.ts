/**
 * Tests the shard plan: groups join, leave and are lost under load and faults, and every shard must
 * end up where the plan assigns it.
 */
import { describe, expect, it } from 'vitest';
import type { ShardsEvent } from '../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import { jsonShardCodec } from '../../../services/platform/sharding/shards/shardCodec.js';
import type { ShardStatus } from '../../../services/platform/sharding/shards/shardStatus.js';
import type { Fault } from '../../../sim/faults/fault.js';
import { benignGroups, type GroupLoadItem } from '../../../sim/groups/groupsSchedule.js';
import { SimulatedGroups } from '../../../sim/groups/simulatedGroups.js';
import { draw } from '../../../sim/random.js';
import type { Operation } from '../../../sim/run.js';
import { planConvergence } from '../../../testSupport/runs/planConvergence.js';
import { triesAll } from '../../../testSupport/sampling.js';
import { sumShardCount } from '../../evidence/searches/layers/moves/expiringSums.js';
import {
  playShards,
  shardDirections,
  shardedSums,
  shardLaws,
  shardView,
} from '../../evidence/searches/layers/moves/runShardSchedule.js';

const names = ['west', 'east', 'north'];
const laws = [...shardLaws, planConvergence(shardView)];

/** A load item that sends a plan event to a group. */
const planEventAt = (at: number, event: ShardsEvent, group = 'west'): GroupLoadItem<any> => ({
  at,
  client: 9,
  group,
  command: jsonShardCodec.order({ order: 'plan', event }),
});

const joinAll: ShardsEvent = { type: 'join', groups: { west: [], east: [], north: [] } };

/** Client additions and queries between two virtual times, in ms. */
const counterLoad = (from: number, to: number): GroupLoadItem<any>[] =>
  Array.from({ length: (to - from) / 10 }, (_, n) => {
    const item = { at: from + n * 10, client: n % 4 };
    const shard = (n * 3) % sumShardCount;
    return n % 4 === 0 ? { ...item, query: { shard } } : { ...item, command: { shard, by: 1 } };
  });

describe('groups with a plan', () => {
  const kinds = ['crash', 'kill', 'pause', 'isolate', 'crashAll'] as const;

  it.each(Array.from({ length: triesAll ? 40 : 4 }, (_, seed) => seed))(
    'converge to it under joins, leaves and faults (seed %i)',
    (seed) => {
      let drawn = 0;
      const randomBelow = (bound: number) => draw(seed, 7, drawn++, 0) % bound;
      const randomEvent = (): ShardsEvent => {
        const group = names[randomBelow(3)]!;
        const shard = randomBelow(sumShardCount);
        const events: readonly ShardsEvent[] = [
          { type: 'leave', groups: [group] },
          { type: 'join', groups: { [group]: [] } },
          { type: 'move', first: shard, last: shard, group },
        ];
        return events[randomBelow(3)]!;
      };
      // Send each event to every group. Only the planner accepts it.
      const events = Array.from({ length: 10 }, () => {
        const [at, event] = [700 + randomBelow(1_800), randomEvent()];
        return names.map((group) => planEventAt(at, event, group));
      }).flat();
      const windows = Array.from({ length: 5 }, () => ({
        at: 600 + randomBelow(1_900),
        dur: 50 + randomBelow(600),
        group: names[randomBelow(3)]!,
        fault: { kind: kinds[randomBelow(5)]!, server: 'leader', everyMs: 0 } as Fault,
      }));
      const load = [
        planEventAt(600, joinAll),
        ...events,
        ...counterLoad(600, 2_500).filter((_, n) => n % 5 === 0),
      ];
      // Every fifth run has real Raft groups.
      const abstractLog = seed % 5 > 0;
      const schedule = {
        ...benignGroups(names, abstractLog ? 2 : 3, 2_500),
        abstractLog,
        quietMs: 6_000,
        windows,
        load,
      };
      const run = playShards({ schedule, seed }, { groupsLaws: laws });
      expect(run.violations).toEqual([]);
      expect(run.sometimes['every shard was where the plan had it']).toBe(1);
    },
  );
});

/** Creates a simulation under load, with helpers to query it. Seeds 1 and 2 run on Raft. */
function createSimulation(seed: number) {
  const groups = new SimulatedGroups({
    schedule: {
      ...benignGroups(names, 3, 20_000),
      abstractLog: seed > 2,
      load: counterLoad(600, 3_000),
    },
    seed,
    stateMachine: shardedSums('west'),
    directions: shardDirections,
  });
  /** Sends a request to the given group, or to the owner. Returns undefined if it is rejected. */
  const request = (item: object, group?: string): unknown => {
    let result: unknown;
    groups.request({ client: 20, ...item, ...(group && { group }) }, ({ output }) => {
      result = output;
    });
    groups.runUntil(groups.nowMs + 1_000);
    return result;
  };
  const status = (group: string) =>
    request({ query: jsonShardCodec.statusQuery }, group) as ShardStatus;
  return { groups, ask: request, status };
}

it('a group without a quorum blocks no shard, and gets its share when it returns', () => {
  const { groups, ask: request, status } = createSimulation(1);
  groups.runUntil(600);
  const heals = [0, 1].map((server) => groups.group('north').begin({ kind: 'crash', server }));
  groups.request(planEventAt(0, joinAll));
  groups.runUntil(4_000);
  const { owned, open, plan } = status('east');
  const planOfEast = plan.ranges.filter(({ group }) => group === 'east');
  expect(owned).toEqual(planOfEast.map(({ first, last }) => ({ first, last })));
  expect([...open, ...status('west').open]).toEqual([]);
  for (let shard = 0; shard < sumShardCount; shard++) {
    expect(request({ query: { shard } })).toBeDefined();
  }
  for (const heal of heals) heal();
  groups.runUntil(groups.nowMs + 3_000);
  expect(status('north').owned).not.toEqual([]);
});

describe('the planner group', () => {
  const leaveFirst: ShardsEvent = { type: 'leave', groups: ['west'] };

  it('can leave, and hands the plan to the next group', () => {
    const { groups, ask: request, status } = createSimulation(1);
    groups.runUntil(600);
    groups.request(planEventAt(0, joinAll));
    groups.runUntil(1_000);
    groups.request(planEventAt(0, leaveFirst));
    groups.runUntil(6_000);
    expect(status('west')).toMatchObject({ owned: [], open: [] });
    for (const group of ['east', 'north']) {
      const { plan } = status(group);
      expect(plan).toMatchObject({ planner: 'east', emptied: { west: 1 } });
      expect(Object.keys(plan.groups)).toEqual(['east', 'north']);
    }
    groups.request(planEventAt(0, { type: 'join', groups: { west: [] } }, 'east'));
    groups.runUntil(groups.nowMs + 3_000);
    expect(status('west').plan).toMatchObject({ planner: 'east' });
    expect(status('west').owned).not.toEqual([]);
    for (let shard = 0; shard < sumShardCount; shard++) {
      expect(request({ query: { shard } })).toBeDefined();
    }
  });

  it('announces its successor to all groups, in case the successor is lost', () => {
    const { groups, status } = createSimulation(2);
    groups.runUntil(600);
    groups.request(planEventAt(0, joinAll));
    groups.runUntil(2_000);
    for (const server of [0, 1, 2]) groups.group('east').begin({ kind: 'crash', server });
    groups.request(planEventAt(0, leaveFirst));
    groups.runUntil(4_000);
    expect(status('north').plan).toMatchObject({ planner: 'east', passedOnBy: 'west' });
    groups.request(planEventAt(0, { type: 'lose', groups: ['east'] }, 'north'));
    groups.runUntil(groups.nowMs + 5_000);
    expect(status('north').plan).toMatchObject({ planner: 'north', emptied: { west: 1 } });
    expect(status('north').owned).toEqual([{ first: 0, last: sumShardCount - 1 }]);
  });
});

/** The lower and upper bound of a shard's sum: acknowledged and attempted additions. */
function sumBounds(history: readonly Operation<any>[], shard: number): [number, number] {
  const adds = history.filter(({ kind, input }) => kind === 'command' && input.shard === shard);
  return [adds.filter(({ outcome }) => outcome === 'done').length, adds.length];
}

describe('a permanently lost group', () => {
  const seeds = Array.from({ length: triesAll ? 10 : 1 }, (_, index) => index + 1);

  it.each(seeds.flatMap((seed) => ['east', 'west'].map((lost) => ({ lost, seed }))))(
    'does not affect the others, and serves nothing on return: $lost (seed $seed)',
    ({ lost, seed }) => {
      const { groups, ask: request, status } = createSimulation(seed);
      groups.runUntil(600);
      // Shards may be in flight to and from the group when it is lost.
      groups.request(planEventAt(0, joinAll));
      groups.runUntil(700 + 40 * seed);
      const heals = [0, 1, 2].map((server) => groups.group(lost).begin({ kind: 'crash', server }));
      const survivor = lost === 'west' ? 'east' : 'west';
      groups.request(planEventAt(0, { type: 'lose', groups: [lost] }, survivor));
      groups.runUntil(6_000);
      for (const heal of heals) heal();
      groups.runUntil(8_000);

      const [first, second, returned] = [survivor, 'north', lost].map(status);
      expect(first!.plan).toMatchObject({
        planner: survivor,
        groups: { [survivor]: [], north: [] },
      });
      expect(second!.plan).toEqual(first!.plan);
      expect(returned!.plan).toEqual(first!.plan);
      for (let shard = 0; shard < sumShardCount; shard++) {
        const answers = names.map((group) => request({ query: { shard } }, group));
        expect(answers.filter((result) => result !== undefined)).toHaveLength(1);
        expect(answers[names.indexOf(lost)]).toBeUndefined();
        // The lost group's shards restart empty, or revert to their state before they moved there.
        const sum = answers.find((result) => result !== undefined)!;
        const [min, max] = sumBounds(groups.result().history, shard);
        expect(sum).toBeLessThanOrEqual(max);
        const wasThere = returned!.owned.some(
          (range) => range.first <= shard && shard <= range.last,
        );
        if (!wasThere) expect(sum).toBeGreaterThanOrEqual(min);
      }
    },
  );
});
