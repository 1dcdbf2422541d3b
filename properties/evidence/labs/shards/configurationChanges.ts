/** Scenarios C1 to C10, which test the shard controller alone. */

import { maxOf, minOf } from '../../../../machines/basics/arrays.js';
import {
  countShardsByGroup,
  ownerOf,
} from '../../../../services/platform/sharding/shardable/shardRanges.js';
import type {
  ShardConfiguration,
  ShardGroups,
} from '../../../../services/platform/sharding/shards/shardConfiguration.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';
import { groupAddresses, groupName, type LabController } from './lab/controllerClients.js';
import type { ShardLab } from './lab/shardLab.js';
import type { ShardScenario } from './shardScenario.js';

const shardCount = 10;
const commonSettings = { groups: 0, shards: shardCount } as const;
const clientCount = 10;

export const configurationScenarios: readonly ShardScenario[] = [
  /** As groups join and leave, the shard plan lists exactly the groups that are current members. */
  {
    ...commonSettings,
    row: 'C1',
    name: 'Basic leave/join',
    run(lab) {
      const controller = lab.newController();
      const emptyPlan = lab.finish(controller.query());
      assertThat(
        emptyPlan.number === 0 && emptyPlan.ranges.length === 0,
        'there is a plan before any group',
      );
      checkAssignedTo(lab.finish(controller.join(1)), 1);
      const twoGroupPlan = lab.finish(controller.join(2));
      checkAssignedTo(twoGroupPlan, 1, 2);
      checkAssignedTo(lab.finish(controller.leave(1)), 2);
      checkAssignedTo(lab.finish(controller.leave(2)));
      checkSame(lab.finish(controller.query(twoGroupPlan.number)), twoGroupPlan);
    },
  },

  /** Queries for past configurations return the same result, whichever server is down. */
  {
    ...commonSettings,
    row: 'C2',
    name: 'Historical queries',
    run(lab) {
      const controller = lab.newController();
      const history = [
        controller.query(),
        controller.join(1),
        controller.join(2),
        controller.join(3),
        controller.leave(1),
        controller.leave(3),
      ].map((call) => lab.finish(call));
      for (const server of lab.controller.numbers) {
        lab.controller.crash(server);
        for (const configuration of history)
          checkSame(lab.finish(controller.query(configuration.number)), configuration);
        lab.controller.restart(server);
      }
    },
  },

  /** Individual shards can be assigned to a group. */
  {
    ...commonSettings,
    row: 'C3',
    name: 'Move',
    run(lab) {
      const controller = lab.newController();
      let latest = lab.finish(controller.join(503));
      latest = lab.finish(controller.join(504));
      for (let shard = 0; shard < shardCount; shard++) {
        const group = shard < 5 ? 503 : 504;
        if (ownerOf(latest.ranges, shard) === groupName(group)) continue;
        const next = lab.finish(controller.move(group, shard));
        assertThat(next.number > latest.number, `${next.number} follows ${latest.number}`);
        latest = next;
      }
      checkSame(lab.finish(controller.query()), latest);
      const owners = Array.from({ length: shardCount }, (_, shard) =>
        ownerOf(latest.ranges, shard),
      );
      const expected = owners.map((_, shard) => groupName(shard < 5 ? 503 : 504));
      assertThat(owners.join() === expected.join(), `the shards are assigned to ${owners.join()}`);
    },
  },

  /** Ten clients add and remove groups concurrently. */
  {
    ...commonSettings,
    row: 'C4',
    name: 'Concurrent leave/join',
    run(lab) {
      const remaining = joinConcurrently(lab);
      checkAssignedTo(lab.finish(lab.newController().query()), ...remaining);
    },
  },

  /**
   * Shards move only to joining groups or from leaving ones. The scenario uses the default of
   * 16,384 shards, because with ten shards and ten groups nothing would move.
   */
  {
    row: 'C5',
    name: 'Minimal transfer after joins and leaves',
    groups: 0,
    run(lab) {
      joinConcurrently(lab);
      const controller = lab.newController();
      const newGroups = [11, 12, 13, 14, 15];
      for (const group of newGroups) checkMinimalTransfer(lab, controller, controller.join(group));
      for (const group of newGroups) checkMinimalTransfer(lab, controller, controller.leave(group));
    },
  },

  /** With ten shards, a join or a leave moves at most four of them. */
  {
    ...commonSettings,
    row: 'C6',
    name: 'MinimalAgain',
    run(lab) {
      const controller = lab.newController();
      lab.finish(controller.join(1));
      lab.finish(controller.join(2));
      const movedMax = Math.floor(shardCount / 3) + 1;
      for (const change of [controller.join(3), controller.leave(1)]) {
        const movedCount = checkMinimalTransfer(lab, controller, change);
        assertThat(
          movedCount > 0 && movedCount <= movedMax,
          `${movedCount} of ${shardCount} shards move`,
        );
      }
    },
  },

  /** Several groups join or leave in one change. */
  {
    ...commonSettings,
    row: 'C7',
    name: 'Multi-group join/leave',
    run(lab) {
      const controller = lab.newController();
      checkAssignedTo(lab.finish(controller.join(1, 2)), 1, 2);
      checkAssignedTo(lab.finish(controller.join(3)), 1, 2, 3);
      checkAssignedTo(lab.finish(controller.leave(1, 3)), 2);
      checkAssignedTo(lab.finish(controller.leave(2)));
    },
  },

  /** Ten concurrent clients each add three groups and remove two of them. */
  {
    ...commonSettings,
    row: 'C8',
    name: 'Concurrent multi leave/join',
    run(lab) {
      const remaining = multiJoinConcurrently(lab);
      checkAssignedTo(lab.finish(lab.newController().query()), ...remaining);
    },
  },

  /** The number of moved shards is also minimal when several groups join or leave in one change. */
  {
    row: 'C9',
    name: 'Minimal transfer after multi joins and leaves',
    groups: 0,
    run(lab) {
      multiJoinConcurrently(lab);
      const controller = lab.newController();
      const newGroups = [11, 12, 13, 14, 15];
      checkMinimalTransfer(lab, controller, controller.join(...newGroups));
      checkMinimalTransfer(lab, controller, controller.leave(...newGroups));
    },
  },

  /** A new leader has the same plan as its predecessor. */
  {
    ...commonSettings,
    row: 'C10',
    name: 'AgreeConfig',
    run(lab) {
      const controller = lab.newController();
      lab.finish(controller.join(1, 2, 3));
      const latest = lab.finish(controller.leave(2));
      const leader = lab.controller.checkOneLeader();
      lab.controller.crash(leader);
      assertThat(lab.controller.checkOneLeader() !== leader, `${leader} is down, and leads`);
      checkSame(lab.finish(controller.query()), latest);
      checkSame(lab.finish(lab.newController().query()), latest);
    },
  },
];

/** Each client adds two groups and removes one. Returns the remaining groups. */
function joinConcurrently(lab: ShardLab): readonly number[] {
  const remaining = Array.from({ length: clientCount }, (_, client) => 100 + client * 10);
  runClients(lab, remaining, function* (controller, group) {
    yield* controller.join(group + 1_000);
    yield* controller.join(group);
    yield* controller.leave(group + 1_000);
  });
  return remaining;
}

function multiJoinConcurrently(lab: ShardLab): readonly number[] {
  const remaining = Array.from({ length: clientCount }, (_, client) => 1_000 + client);
  runClients(lab, remaining, function* (controller, group) {
    const [second, third] = [group + 1_000, group + 2_000];
    yield* controller.join(group, second, third);
    yield* controller.leave(second, third);
  });
  return remaining;
}

/** Runs one controller client for each group, all at once, and waits until they have finished. */
function runClients(
  lab: ShardLab,
  groups: readonly number[],
  client: (controller: LabController, group: number) => Task,
): void {
  const tasks = groups.map((group) => client(lab.newController(), group));
  const runningTasks = tasks.map((task) => lab.spawn(task));
  lab.join(runningTasks, 10_000);
}

/** Asserts that the plan has exactly these groups, and assigns all shards to them evenly. */
function checkAssignedTo(
  configuration: ShardConfiguration,
  ...groupNumbers: readonly number[]
): void {
  const sortedJson = (groups: ShardGroups) =>
    JSON.stringify(Object.entries(groups).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  const actual = sortedJson(configuration.groups);
  assertThat(
    actual === sortedJson(groupAddresses(...groupNumbers)),
    `these groups are there: ${actual}`,
  );
  checkEvenAssignment(configuration);
}

/** Asserts that every shard has one owner, and that shard counts differ by at most one. */
function checkEvenAssignment({ groups, ranges }: ShardConfiguration): void {
  const names = Object.keys(groups);
  if (names.length === 0)
    return assertThat(ranges.length === 0, 'shards are assigned without any group');
  const counts = countShardsByGroup(ranges);
  const shardCounts = names.map((name) => counts.get(name) ?? 0);
  const isEven = maxOf(shardCounts) - minOf(shardCounts) <= 1;
  const unknownOwners = ranges.filter(({ group }) => !names.includes(group));
  assertThat(
    isEven && unknownOwners.length === 0,
    `${names.join()} have ${shardCounts.join()} shards`,
  );
  const isContiguous = ranges.every(({ first }, i) => first === (ranges[i - 1]?.last ?? -1) + 1);
  assertThat(isContiguous, 'a shard has no owner, or two');
}

/** Asserts that shards move only to joining groups or from leaving ones. Returns how many moved. */
function checkMinimalTransfer(
  lab: ShardLab,
  controller: LabController,
  change: Task<ShardConfiguration>,
): number {
  const oldPlan = lab.finish(controller.query());
  const newPlan = lab.finish(change);
  checkEvenAssignment(newPlan);
  let movedCount = 0;
  for (const oldRange of oldPlan.ranges) {
    for (const newRange of newPlan.ranges) {
      const first = Math.max(oldRange.first, newRange.first);
      const last = Math.min(oldRange.last, newRange.last);
      const [from, to] = [oldRange.group, newRange.group];
      if (first > last || from === to) continue;
      const isNecessary =
        !Object.hasOwn(oldPlan.groups, to) || !Object.hasOwn(newPlan.groups, from);
      assertThat(isNecessary, `shard ${first} moves needlessly from ${from} to ${to}`);
      movedCount += last - first + 1;
    }
  }
  return movedCount;
}

function checkSame(configuration: ShardConfiguration, expected: ShardConfiguration): void {
  const [actualText, expectedText] = [JSON.stringify(configuration), JSON.stringify(expected)];
  assertThat(
    actualText === expectedText,
    `configuration ${expected.number} was ${expectedText}, and is ${actualText}`,
  );
}
