/** Tests the multi-group simulation with a state machine that sends commands to another group. */

import { describe, expect, it } from 'vitest';
import type { LeaderContext } from '../../actors/applying/leaderContext.js';
import { jsonCodec, type StateMachine } from '../../actors/applying/stateMachine.js';
import { invariant } from '../../machines/basics/invariant.js';
import { slow } from '../../testSupport/sampling.js';
import type { Directions } from './groupClients.js';
import { benignGroups, type GroupsSchedule } from './groupsSchedule.js';
import { type GroupServer, SimulatedGroups, simulateGroups } from './simulatedGroups.js';

/** The interval at which west's leader increments east and, once that succeeds, west. */
const everyMs = 20;

function sums({ group, execute }: GroupServer): StateMachine<number, number, unknown, number> {
  let sum = 0;
  return {
    apply: (add) => (sum += add),
    query: () => sum,
    snapshot: () => [jsonCodec.encode(sum)],
    restore: (chunks) => {
      sum = jsonCodec.decode(Uint8Array.from([...chunks].flatMap((chunk) => [...chunk]))) as number;
    },
    lead(leaderContext: LeaderContext<number>) {
      const scheduleNext = () => void leaderContext.clock.schedule(everyMs, add);
      const add = () =>
        void execute('east', 1).then(() => leaderContext.propose(1, scheduleNext), scheduleNext);
      if (group === 'west') add();
      return () => {};
    },
  };
}

const directions: Directions = { partOf: () => 0, whereInstead: () => undefined };
const quiet = benignGroups(['west', 'east'], 3, 3_000);

function groupsOf(schedule: GroupsSchedule, seed = 1): SimulatedGroups {
  return new SimulatedGroups({ schedule, seed, stateMachine: sums, directions });
}

/** Queries a group's sum as a client. */
function sumOf(groups: SimulatedGroups, group: string): number {
  let sum: unknown;
  groups.request({ client: 1, group }, ({ output }) => {
    sum = output;
  });
  groups.runUntil(groups.nowMs + 1_000);
  return sum as number;
}

describe('groups on one virtual clock', () => {
  it('report a violated invariant of a service, although it fails only one request', () => {
    const apply = (add: number) => {
      invariant(add !== 1, 'NeverOne');
      return add;
    };
    const stateMachine = (server: GroupServer) => ({ ...sums(server), apply });
    const groups = new SimulatedGroups({ schedule: quiet, seed: 1, stateMachine, directions });
    groups.runUntil(3_000);
    expect(groups.violation).toMatchObject({ law: 'NeverOne' });
  });

  it('produce a run that is determined by the schedule and the seed', slow, () => {
    const fault = { kind: 'crash', server: 'leader' } as const;
    const windows = [{ at: 900, dur: 300, group: 'east', fault }];
    const digestOf = (seed: number, schedule: GroupsSchedule) =>
      simulateGroups({ schedule, seed, stateMachine: sums, directions }).digest;
    const digests = [digestOf(1, quiet), digestOf(2, quiet), digestOf(1, { ...quiet, windows })];
    expect(new Set(digests).size).toBe(3);
    expect([digestOf(1, quiet), digestOf(2, quiet), digestOf(1, { ...quiet, windows })]).toEqual(
      digests,
    );
  });

  it('reach each other across leader changes', slow, () => {
    const groups = groupsOf(quiet);
    groups.runUntil(1_000);
    for (const group of ['west', 'east']) {
      groups
        .group(group)
        .inject({ at: 1_000, dur: 500, fault: { kind: 'crash', server: 'leader' } });
    }
    groups.runUntil(3_000);
    const west = sumOf(groups, 'west');
    expect(west).toBeGreaterThan(30);
    expect(sumOf(groups, 'east')).toBeGreaterThanOrEqual(west);
  });

  it.each([0, 1, 2])(
    'reach the majority of a group whose server %i stays isolated',
    slow,
    (server) => {
      const windows = [
        { at: 0, dur: 9_000, group: 'east', fault: { kind: 'isolate', server } },
      ] as const;
      const groups = groupsOf({ ...quiet, windows });
      groups.runUntil(1_000);
      expect(sumOf(groups, 'west')).toBeGreaterThan(0);
    },
  );

  it('cannot reach a partitioned group, which clients still can', slow, () => {
    const groups = groupsOf(quiet);
    groups.runUntil(1_000);
    const heal = groups.cutOff('east');
    const before = sumOf(groups, 'east');
    expect(before).toBeGreaterThan(5);
    expect(sumOf(groups, 'east')).toBe(before);
    heal();
    groups.runUntil(groups.nowMs + 1_000);
    expect(sumOf(groups, 'east')).toBeGreaterThan(before + 5);
  });

  it('send nothing for a process that has crashed', slow, () => {
    const groups = groupsOf({ ...quiet, servers: 1 });
    groups.runUntil(1_000);
    const heal = groups.group('west').begin({ kind: 'crash', server: 0 });
    groups.runUntil(2_000);
    const before = sumOf(groups, 'east');
    expect(sumOf(groups, 'east')).toBe(before);
    heal();
    groups.runUntil(groups.nowMs + 1_000);
    expect(sumOf(groups, 'east')).toBeGreaterThan(before);
  });

  it.each([
    ['before', 10],
    ['during', 11],
  ])('report a livelock that starts %s the quiet period', (_, at) => {
    const groups = groupsOf({ ...quiet, forMs: 10, quietMs: 2_000 });
    const spin = () => void groups.clock.schedule(0, spin);
    groups.clock.schedule(at, spin);
    groups.finish();
    expect(groups.result().violations).toMatchObject([{ law: 'No Livelock', at }]);
  });

  it('are known by name', () => {
    expect(() => groupsOf(quiet).group('south')).toThrow('south: there is no such group');
  });
});

describe('a client', () => {
  /** West redirects to east, and east at first asks the client to retry. */
  const redirecting = ({ group }: GroupServer): StateMachine<number, string, unknown, string> => ({
    apply: (_, { index }) => (group === 'west' ? 'east' : index < 5 ? 'again' : 'done'),
    snapshot: () => [],
    restore: () => {},
  });

  it('follows redirects, retries, and caches the owner', slow, () => {
    const groups = new SimulatedGroups<number, string>({
      schedule: benignGroups(['west', 'east'], 3, 3_000),
      stateMachine: redirecting,
      directions: {
        partOf: () => 0,
        whereInstead(outcome) {
          const result = outcome.type === 'done' ? jsonCodec.decode(outcome.bytes) : undefined;
          return result === 'east' ? 'east' : result === 'again' ? '' : undefined;
        },
      },
    });
    groups.runUntil(1_000);
    groups.request({ client: 1, command: 1 });
    groups.runUntil(2_000);
    groups.request({ client: 1, command: 1 });
    groups.runUntil(3_000);
    const { history } = groups.result();
    expect(history.map(({ outcome, output }) => [outcome, output])).toEqual([
      ['done', 'done'],
      ['done', 'done'],
    ]);
    const [first, second] = history.map(({ called, returned = 0 }) => returned - called);
    expect(second).toBeLessThan(first!);
  });
});
