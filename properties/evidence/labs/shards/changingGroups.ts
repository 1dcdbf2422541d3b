/** Scenarios S1 to S11, in which groups join, leave and fail, with and without client requests. */
import { labElectionTimeoutMs } from '../../../protocols/labScenarios/lab/lab.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import { evenKeys, ShardClerks } from './lab/shardClerks.js';
import type { ShardLab, ShardLabSettings } from './lab/shardLab.js';
import { settledWithinMs, startWorkload, writeKeys } from './lab/workload.js';
import type { ShardScenario } from './shardScenario.js';

/** The largest allowed log size: eight times the snapshot threshold of the MIT 6.5840 labs. */
const raftStateBytesMax = 8_000;

export const changingGroupScenarios: readonly ShardScenario[] = [
  /** When a group is down, only its own keys are unavailable. */
  {
    row: 'S1',
    name: 'StaticShards',
    groups: 2,
    run(lab) {
      lab.plan.join(0);
      lab.plan.join(1);
      lab.plan.settle();
      const { texts, clerks } = writeKeys(lab, evenKeys(10), 20);
      texts.check();
      lab.crash(1);
      const readTasks = texts.keys.map((key) => lab.spawn(texts.checkTask(key, clerks.clerk())));
      const finishedCount = lab.countFinished(readTasks);
      assertThat(
        finishedCount === 5,
        `${finishedCount} of 10 keys were read, with one of two groups`,
      );
      lab.checkSnapshots(false);
      lab.restart(1);
      texts.check();
      clerks.history.check();
    },
  },

  /** A group rejects keys that it does not own, even from a client that knows no other group. */
  {
    row: 'S2',
    name: 'Rejection',
    groups: 2,
    run(lab) {
      lab.plan.join(0);
      lab.plan.join(1);
      lab.plan.settle();
      const { texts, clerks } = writeKeys(lab, evenKeys(10), 20);
      const readTasks = texts.keys.map((key) =>
        lab.spawn(texts.checkTask(key, clerks.pinnedClerk(0))),
      );
      const finishedCount = lab.countFinished(readTasks);
      assertThat(
        finishedCount === 5,
        `a group of two has answered for ${finishedCount} of 10 keys`,
      );
      texts.check();
    },
  },

  /** A group that has left can be shut down, because another group now serves its data. */
  {
    row: 'S3',
    name: 'JoinLeave',
    groups: 2,
    run(lab) {
      lab.plan.join(0);
      const { texts, clerks } = writeKeys(lab, evenKeys(10), 5);
      texts.check();
      lab.plan.join(1);
      texts.append(5);
      lab.plan.leave(0);
      texts.append(5);
      lab.sleep(labElectionTimeoutMs);
      lab.plan.settle();
      lab.checkSnapshots(false);
      lab.crash(0);
      texts.check();
      clerks.history.check();
    },
  },

  /** Snapshots contain moved shards, logs stay short, and restarting all servers loses nothing. */
  {
    row: 'S4',
    name: 'Snapshot',
    limit: 1_000,
    run(lab) {
      lab.plan.join(0);
      const { texts, clerks } = writeKeys(lab, evenKeys(30), 20);
      texts.check();
      lab.plan.join(1);
      lab.plan.join(2);
      lab.plan.leave(0);
      texts.append(20);
      lab.plan.leave(1);
      lab.plan.join(0);
      texts.append(20);
      lab.sleep(labElectionTimeoutMs);
      texts.check();
      lab.sleep(labElectionTimeoutMs);
      for (const group of lab.groups) group.checkRaftState(raftStateBytesMax);
      lab.checkSnapshots(true);
      lab.crash(0, 1, 2);
      lab.restart(0, 1, 2);
      texts.check();
      lab.plan.settle();
      clerks.history.check();
    },
  },

  /** Servers that missed several plan changes catch up, and then take part in later changes. */
  {
    row: 'S5',
    name: 'MissChange',
    limit: 1_000,
    run(lab) {
      lab.plan.join(0);
      const { texts, clerks } = writeKeys(lab, evenKeys(10), 20);
      texts.check();
      lab.plan.join(1);
      crashInEachGroup(lab, 0);
      for (const change of [
        () => lab.plan.join(2),
        () => lab.plan.leave(1),
        () => lab.plan.leave(0),
        () => lab.plan.join(1),
      ]) {
        change();
        texts.append(20);
      }
      restartInEachGroup(lab, 0);
      texts.append(20);
      lab.sleep(2 * labElectionTimeoutMs);
      crashInEachGroup(lab, 1);
      lab.plan.join(0);
      lab.plan.leave(2);
      texts.append(20);
      restartInEachGroup(lab, 1);
      texts.check();
      lab.plan.settle();
      clerks.history.check();
    },
  },

  /** Groups join and leave while clients append, and all groups are down for a while. */
  appendScenario(
    { row: 'S6', name: 'Concurrent1', limit: 100 },
    {
      joined: [0],
      length: 5,
      everyMs: 10,
      change(lab) {
        lab.sleep(150);
        lab.plan.join(1);
        lab.sleep(500);
        lab.plan.join(2);
        lab.sleep(500);
        lab.plan.leave(0);
        lab.crash(0);
        lab.sleep(100);
        lab.crash(1);
        lab.sleep(100);
        lab.crash(2);
        lab.plan.leave(2);
        lab.sleep(100);
        lab.restart(0, 1, 2);
        lab.sleep(100);
        lab.plan.join(0);
        lab.plan.leave(1);
        lab.sleep(500);
        lab.plan.join(1);
        lab.sleep(labElectionTimeoutMs);
      },
    },
  ),

  /** Two groups crash after they have left, possibly while they still own shards. */
  appendScenario(
    { row: 'S7', name: 'Concurrent2' },
    {
      joined: [1, 0, 2],
      length: 1,
      everyMs: 50,
      change(lab) {
        lab.plan.leave(0);
        lab.plan.leave(2);
        lab.sleep(3 * labElectionTimeoutMs);
        lab.plan.join(0);
        lab.plan.join(2);
        lab.plan.leave(1);
        lab.sleep(3 * labElectionTimeoutMs);
        lab.plan.join(1);
        lab.plan.leave(0);
        lab.plan.leave(2);
        lab.sleep(3 * labElectionTimeoutMs);
        lab.crash(1, 2);
        lab.sleep(labElectionTimeoutMs);
        lab.restart(1, 2);
        lab.sleep(2 * labElectionTimeoutMs);
      },
    },
  ),

  /**
   * For twelve seconds, all groups crash repeatedly during plan changes. Shards move faster here
   * than in the MIT labs, so half of the pauses are kept short enough for a crash to hit shards in
   * transit.
   */
  appendScenario(
    { row: 'S8', name: 'Concurrent3', limit: 300 },
    {
      joined: [0],
      length: 1,
      everyMs: 40,
      change(lab) {
        const untilMs = lab.nowMs + 12_000;
        const randomPause = () => lab.sleep(lab.draw(lab.draw(2) === 0 ? 900 : 60));
        while (lab.nowMs < untilMs) {
          lab.plan.join(2);
          lab.plan.join(1);
          randomPause();
          lab.crash(0, 1, 2);
          lab.restart(0, 1, 2);
          randomPause();
          lab.plan.leave(1);
          lab.plan.leave(2);
          randomPause();
        }
        lab.sleep(2 * labElectionTimeoutMs);
      },
    },
  ),

  /** Groups join and leave over a network that delays and loses messages. */
  {
    row: 'S9',
    name: 'Unreliable1',
    limit: 100,
    unreliable: true,
    run(lab) {
      lab.plan.join(0);
      const { texts, clerks } = writeKeys(lab, evenKeys(10), 5);
      lab.plan.join(1);
      lab.plan.join(2);
      lab.plan.leave(0);
      texts.append(5);
      texts.append(5);
      lab.plan.join(0);
      lab.plan.leave(1);
      texts.check();
      lab.plan.settle();
      texts.check();
      clerks.history.check();
    },
  },

  /** The plan changes while clients append over an unreliable network. */
  appendScenario(
    { row: 'S10', name: 'Unreliable2', limit: 100, unreliable: true },
    { joined: [0], length: 5, everyMs: 40, change: changePlanRepeatedly },
  ),

  /** Clients share keys on an unreliable network while the plan changes. Checks linearizability. */
  {
    row: 'S11',
    name: 'Unreliable3',
    limit: 100,
    unreliable: true,
    run(lab) {
      lab.plan.join(0);
      const clerks = new ShardClerks(lab);
      const workload = startWorkload(lab, clerks, { count: 10, keys: evenKeys(10) });
      changePlanRepeatedly(lab);
      lab.setUnreliable(false);
      workload.end();
      lab.plan.settle();
      clerks.history.check(true);
    },
  },
];

function crashInEachGroup(lab: ShardLab, server: number): void {
  for (const group of lab.groups) group.crash(server);
}

function restartInEachGroup(lab: ShardLab, server: number): void {
  for (const group of lab.groups) group.restart(server);
}

interface AppendScenarioOptions {
  /** The groups that join before the load starts. */
  readonly joined: readonly number[];
  /** The number of characters per append. */
  readonly length: number;
  /** The pause between appends, in ms. Where the original MIT test has none, it is kept short. */
  readonly everyMs: number;
  readonly change: (lab: ShardLab) => void;
}

function appendScenario(settings: ShardLabSettings, options: AppendScenarioOptions): ShardScenario {
  return {
    ...settings,
    run(lab) {
      const { joined, length, everyMs, change } = options;
      for (const group of joined) lab.plan.join(group);
      const { texts, clerks } = writeKeys(lab, evenKeys(10), length);
      const over = { isOver: false };
      const appendTasks = texts.startAppending({ length, everyMs, over });
      change(lab);
      over.isOver = true;
      lab.setUnreliable(false);
      lab.join(appendTasks, settledWithinMs);
      lab.plan.settle();
      texts.check();
      clerks.history.check();
    },
  };
}

function changePlanRepeatedly(lab: ShardLab): void {
  lab.sleep(150);
  lab.plan.join(1);
  lab.sleep(500);
  lab.plan.join(2);
  lab.sleep(500);
  lab.plan.leave(0);
  lab.sleep(500);
  lab.plan.leave(1);
  lab.sleep(500);
  lab.plan.join(1);
  lab.plan.join(0);
  lab.sleep(2 * labElectionTimeoutMs);
}
