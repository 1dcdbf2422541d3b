/** Scenarios 5A1 to 5A14, which test a store with sixty keys spread over one or many groups. */
import { labElectionTimeoutMs } from '../../../protocols/labScenarios/lab/lab.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';
import { slotOf } from './lab/shardClerks.js';
import type { ShardLab } from './lab/shardLab.js';
import { startWorkload, writeKeys } from './lab/workload.js';
import type { ShardScenario } from './shardScenario.js';

export const sixtyKeys = Array.from({ length: 60 }, (_, number) => String(number));
/** The pause between two plan changes, in ms. */
export const changeEveryMs = 200;
const newGroups = [1, 2, 3, 4, 5, 6, 7, 8];
const groupCount = 1 + newGroups.length;

export const manyGroupScenarios: readonly ShardScenario[] = [
  /** The first configuration assigns all shards to the first group. */
  {
    row: '5A1',
    name: 'InitQuery',
    groups: 1,
    run(lab) {
      lab.plan.join(0);
      const { number } = lab.plan.latest;
      assertThat(number === 1, `the first configuration has number ${number}`);
      assertThat(lab.plan.ownerOf(0) === 0, 'the first slot is not with the first group');
    },
  },

  /** A single group survives the crash of its leader. */
  {
    row: '5A2',
    name: 'StaticOneShardGroup',
    groups: 1,
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      const [group] = lab.groups;
      group!.crash(group!.checkOneLeader());
      texts.check();
      clerks.history.check();
    },
  },

  /** After a join, each of two groups serves some of the keys. */
  {
    row: '5A3',
    name: 'JoinBasic',
    planner: 'first group',
    groups: 2,
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      const oldPlanNumber = lab.plan.latest.number;
      lab.plan.join(1);
      const { number, groups } = lab.plan.latest;
      assertThat(number === oldPlanNumber + 1, `configuration ${number} follows ${oldPlanNumber}`);
      assertThat(Object.keys(groups).length === 2, 'the group has not joined');
      lab.plan.settle();
      texts.check();
      for (const group of [0, 1]) {
        const servedKeyCount = texts.keys.filter(
          (key) => lab.plan.ownerOf(slotOf(key)) !== group,
        ).length;
        lab.crash(group);
        const readTasks = texts.keys.map((key) => lab.spawn(texts.checkTask(key, clerks.clerk())));
        const count = lab.countFinished(readTasks);
        assertThat(
          0 < servedKeyCount && servedKeyCount < 60,
          `one of two groups has ${servedKeyCount} of 60 keys`,
        );
        assertThat(
          count === servedKeyCount,
          `${count} keys were read, and ${servedKeyCount} are there`,
        );
        lab.restart(group);
        lab.join(readTasks, 10_000);
      }
      clerks.history.check();
    },
  },

  /** After shards have moved, the group that they came from deletes their data. */
  {
    row: '5A4',
    name: 'DeleteBasic',
    planner: 'first group',
    groups: 2,
    limit: 1,
    run(lab) {
      const { texts, clerks } = setUpStore(lab, 1_000);
      const initialBytes = lab.snapshotBytes;
      lab.plan.join(1);
      lab.plan.settle();
      texts.check();
      lab.sleep(labElectionTimeoutMs);
      const finalBytes = lab.snapshotBytes;
      assertThat(
        finalBytes <= initialBytes + 10_000,
        `snapshots had ${initialBytes} bytes, and have ${finalBytes}`,
      );
      clerks.history.check();
    },
  },

  /** A group takes over all shards from another, and then gives them back. */
  {
    row: '5A5',
    name: 'JoinLeaveBasic',
    groups: 2,
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      for (const [joiningGroup, leavingGroup] of [
        [1, 0],
        [0, 1],
      ] as const) {
        lab.plan.join(joiningGroup);
        texts.append(5);
        lab.plan.leave(leavingGroup);
        texts.append(5);
        lab.plan.settle();
        lab.crash(leavingGroup);
        texts.check();
        lab.restart(leavingGroup);
      }
      clerks.history.check();
    },
  },

  manyChangesScenario('5A6', 'ManyJoinLeaveReliable', false),
  manyChangesScenario('5A7', 'ManyJoinLeaveUnreliable', true),

  /** Nothing is lost when all groups crash. */
  {
    row: '5A8',
    name: 'Shutdown',
    planner: 'first group',
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      joinAll(lab, [1, 2]);
      texts.append(5);
      lab.crash(0, 1, 2);
      lab.sleep(labElectionTimeoutMs);
      lab.restart(0, 1, 2);
      texts.check();
      clerks.history.check();
    },
  },

  /** Failed groups do not block requests to the others. */
  {
    row: '5A9',
    name: 'ProgressShutdown',
    planner: 'first group',
    groups: 5,
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      joinAll(lab, [1, 2, 3, 4]);
      lab.plan.settle();
      texts.check();
      lab.crash(3, 4);
      const availableKeys = texts.keys.filter((key) => lab.plan.ownerOf(slotOf(key)) < 3);
      assertThat(availableKeys.length > 0, 'no key is with a group that lives');
      const readTasks = availableKeys.map((key) => lab.spawn(texts.checkTask(key, clerks.clerk())));
      lab.join(readTasks, 2_000);
      clerks.history.check();
    },
  },

  /** While a group repeatedly joins and leaves, the shards that do not move are still served. */
  {
    row: '5A10',
    name: 'ProgressJoin',
    planner: 'first group',
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      lab.plan.join(1);
      lab.plan.settle();
      const oldPlan = lab.plan.latest;
      const over = { isOver: false };
      const reads = { count: 0 };
      const isUnmoved = (key: string) =>
        lab.plan.ownerOf(slotOf(key)) === lab.plan.ownerOf(slotOf(key), oldPlan);
      const readUnmovedKeys = function* (): Task {
        const clerk = clerks.clerk();
        for (let index = 0; !over.isOver; index++) {
          const key = texts.keys[index % texts.keys.length]!;
          if (isUnmoved(key)) {
            yield* texts.checkTask(key, clerk);
            reads.count++;
          } else yield 1;
        }
      };
      const readTasks = lab.spawn(readUnmovedKeys());
      const untilMs = lab.nowMs + 4_000;
      let changeCount = 0;
      for (; lab.nowMs < untilMs; changeCount += 2) {
        lab.plan.join(2);
        lab.plan.settle();
        lab.plan.leave(2);
        lab.plan.settle();
      }
      over.isOver = true;
      lab.join([readTasks], 4_000);
      assertThat(changeCount >= 4, `there were ${changeCount} changes in four seconds`);
      assertThat(reads.count >= 100, `${reads.count} reads in four seconds`);
      clerks.history.check();
    },
  },

  workloadScenario('5A11', 'OneConcurrentClerkReliable', 1, false),
  workloadScenario('5A12', 'OneConcurrentClerkUnreliable', 1, true),
  workloadScenario('5A13', 'ManyConcurrentClerkReliable', 10, false),
  workloadScenario('5A14', 'ManyConcurrentClerkUnreliable', 10, true),
];

/** Sets up a scenario: the first group owns all shards, and all keys are written. */
export function setUpStore(lab: ShardLab, length = 5) {
  if (lab.controller !== lab.groups[0]) lab.plan.join(0);
  return writeKeys(lab, sixtyKeys, length);
}

function joinAll(lab: ShardLab, groups: readonly number[]): void {
  for (const group of groups) {
    lab.plan.join(group);
    lab.sleep(changeEveryMs);
  }
}

function leaveAll(lab: ShardLab, groups: readonly number[]): void {
  for (const group of groups) {
    lab.plan.leave(group);
    lab.sleep(changeEveryMs);
  }
}

/** Eight groups join one after another, and then leave. */
function manyChangesScenario(row: string, name: string, unreliable: boolean): ShardScenario {
  const run = (lab: ShardLab) => {
    const { texts, clerks } = setUpStore(lab);
    joinAll(lab, newGroups);
    texts.append(5);
    leaveAll(lab, newGroups);
    texts.append(5);
    lab.plan.settle();
    lab.crash(...newGroups);
    texts.check();
    clerks.history.check();
  };
  return { row, name, groups: groupCount, unreliable, planner: 'first group', run };
}

/** Clients access random keys for twenty seconds, while eight groups join and leave. */
function workloadScenario(
  row: string,
  name: string,
  count: number,
  unreliable: boolean,
): ShardScenario {
  const run = (lab: ShardLab) => {
    const { clerks } = setUpStore(lab);
    const untilMs = lab.nowMs + 20_000;
    const workload = startWorkload(lab, clerks, { count, keys: sixtyKeys });
    joinAll(lab, newGroups);
    leaveAll(lab, newGroups);
    lab.sleep(untilMs - lab.nowMs);
    workload.end();
    clerks.history.check(true);
  };
  return { row, name, groups: groupCount, unreliable, planner: 'first group', run };
}
