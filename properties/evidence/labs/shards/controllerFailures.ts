/** Scenarios 5B1 to 5C7: the controller fails or is partitioned while the plan changes. */
import { labElectionTimeoutMs } from '../../../protocols/labScenarios/lab/lab.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';
import { groupAddresses, groupName } from './lab/controllerClients.js';
import type { ShardLab } from './lab/shardLab.js';
import { startWorkload } from './lab/workload.js';
import { changeEveryMs, setUpStore, sixtyKeys } from './manyGroups.js';
import type { ShardScenario } from './shardScenario.js';

const unreliableRounds = { rounds: 3, unreliable: true };

export const controllerFailureScenarios: readonly ShardScenario[] = [
  /** A plan change cannot complete while a group that must give or receive shards is down. */
  {
    row: '5B1',
    name: 'JoinLeave',
    planner: 'first group',
    groups: 2,
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      const group = 1;
      for (const change of [() => lab.plan.join(group), () => lab.plan.leave(group)]) {
        lab.crash(group);
        change();
        const settleTask = lab.spawn(lab.plan.waitUntilSettled());
        lab.sleep(2_000);
        assertThat(!settleTask.isOver, `a change is over, and group ${group} is down`);
        lab.restart(group);
        lab.join([settleTask], 2_000);
        texts.append(5);
      }
      lab.crash(1);
      texts.check();
      clerks.history.check();
    },
  },

  /** The next leader completes a change that its predecessor began. */
  {
    row: '5B2',
    name: 'RecoverCtrler',
    planner: 'first group',
    groups: 2,
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      for (let round = 0; round < 5; round++) changeWithoutLeader(lab);
      texts.check();
      clerks.history.check();
    },
  },

  concurrentScenario('5C1', 'ConcurrentReliable', false),
  concurrentScenario('5C2', 'ConcurrentUnreliable', true),

  /** A deposed controller's uncommitted change has no effect when that server reconnects. */
  {
    row: '5C3',
    name: 'PartitionControllerJoin',
    planner: 'first group',
    run(lab) {
      const { texts, clerks } = setUpStore(lab);
      lab.plan.join(1);
      const oldLeader = lab.controller.checkOneLeader();
      lab.controller.disconnect(oldLeader);
      const staleCommand = lab.planning.commandOf({ type: 'join', groups: groupAddresses(2) });
      lab.controller.startOrFail(oldLeader, staleCommand);
      lab.plan.leave(1);
      lab.controller.connect(oldLeader);
      lab.sleep(2 * labElectionTimeoutMs);
      lab.plan.refresh();
      const names = Object.keys(lab.plan.latest.groups);
      assertThat(names.join() === groupName(0), 'the change of a deposed controller took effect');
      lab.plan.settle();
      lab.crash(1, 2);
      texts.check();
      clerks.history.check();
    },
  },

  recoveryScenario('5C4', 'PartitionRecoveryReliableNoClerk', { rounds: 5 }),
  recoveryScenario('5C5', 'PartitionRecoveryUnreliableNoClerk', unreliableRounds),
  recoveryScenario('5C6', 'PartitionRecoveryReliableClerks', { rounds: 5, clerks: 5 }),
  recoveryScenario('5C7', 'PartitionRecoveryUnreliableClerks', { ...unreliableRounds, clerks: 5 }),
];

/** Four controller clients each add and remove their own group for two seconds. */
function concurrentScenario(row: string, name: string, unreliable: boolean): ShardScenario {
  const run = (lab: ShardLab) => {
    const { texts, clerks } = setUpStore(lab);
    const untilMs = lab.nowMs + 2_000;
    const joinAndLeaveRepeatedly = function* (group: number): Task {
      const controller = lab.newController();
      while (lab.nowMs < untilMs) {
        yield* controller.join(group);
        yield changeEveryMs;
        yield* controller.leave(group);
      }
      yield* controller.join(group);
    };
    const controllers = [1, 2, 3, 4].map((group) => lab.spawn(joinAndLeaveRepeatedly(group)));
    lab.join(controllers, 20_000);
    lab.plan.refresh();
    const { groups } = lab.plan.latest;
    assertThat(Object.keys(groups).length === 5, `${Object.keys(groups).join()} are there`);
    lab.plan.settle();
    texts.check();
    clerks.history.check();
  };
  return { row, name, groups: 5, unreliable, planner: 'first group', run };
}

interface RecoveryOptions {
  readonly rounds: number;
  readonly unreliable?: boolean;
  /** The number of clients that access random keys for a minute during the scenario. */
  readonly clerks?: number;
}

/** The controller's leader is repeatedly partitioned during changes, and then reconnected. */
function recoveryScenario(row: string, name: string, options: RecoveryOptions): ShardScenario {
  const { rounds, unreliable = false, clerks: clerkCount = 0 } = options;
  const run = (lab: ShardLab) => {
    const { texts, clerks } = setUpStore(lab);
    const untilMs = lab.nowMs + (clerkCount === 0 ? 0 : 60_000);
    const workload = startWorkload(lab, clerks, { count: clerkCount, keys: sixtyKeys });
    for (let round = 0; round < rounds; round++) changeWithoutLeader(lab);
    lab.sleep(Math.max(0, untilMs - lab.nowMs));
    workload.end();
    if (clerkCount === 0) texts.check();
    clerks.history.check(clerkCount > 0);
  };
  return { row, name, groups: 2, unreliable, planner: 'first group', run };
}

/** Adds or removes the second group while the controller's leader is partitioned. */
function changeWithoutLeader(lab: ShardLab): void {
  const hasJoined = Object.keys(lab.plan.latest.groups).length === 2;
  const { number: previousNumber } = lab.plan.latest;
  const leader = lab.controller.checkOneLeader();
  const changeTask = lab.spawn(hasJoined ? lab.plan.leaveTask(1) : lab.plan.joinTask(1));
  lab.sleep(lab.draw(10));
  lab.controller.disconnect(leader);
  lab.join([changeTask], 10_000);
  lab.plan.settle();
  lab.plan.refresh();
  const { latest } = lab.plan;
  assertThat(
    latest.number > previousNumber,
    `configuration ${latest.number} follows ${previousNumber}`,
  );
  const names = Object.keys(latest.groups);
  assertThat(names.length === (hasJoined ? 1 : 2), `after the change there are ${names.join()}`);
  lab.controller.connect(leader);
  lab.controller.checkOneLeader();
}
