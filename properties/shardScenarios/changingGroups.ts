/** Scenarios in which groups join and leave sequentially (rows S3 to S5, and S9). */
import { labElectionTimeoutMs } from '../../sim/scenarios/lab/lab.js';
import { evenKeys } from './lab/evenKeys.js';
import { writeKeys } from './lab/expectedValues.js';
import type { ShardLab } from './lab/shardLab.js';
import type { ShardScenario } from './shardScenario.js';

/** Eight times the labs' log size limit. */
const raftStateBytesMax = 8_000;

/** After a group has left, another serves its data, and it can be shut down. */
export const joinLeave: ShardScenario = {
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
};

/** Snapshots contain moved shards, logs stay short, and a restart of all servers loses nothing. */
export const snapshotsAfterMoves: ShardScenario = {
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
};

/** Servers that missed several plan changes catch up and take part in the next ones. */
export const missChange: ShardScenario = {
  row: 'S5',
  name: 'MissChange',
  limit: 1_000,
  run(lab) {
    lab.plan.join(0);
    const { texts, clerks } = writeKeys(lab, evenKeys(10), 20);
    texts.check();
    lab.plan.join(1);
    crashOne(lab, 0);
    for (const change of [
      () => lab.plan.join(2),
      () => lab.plan.leave(1),
      () => lab.plan.leave(0),
      () => lab.plan.join(1),
    ]) {
      change();
      texts.append(20);
    }
    restartOne(lab, 0);
    texts.append(20);
    lab.sleep(2 * labElectionTimeoutMs);
    crashOne(lab, 1);
    lab.plan.join(0);
    lab.plan.leave(2);
    texts.append(20);
    restartOne(lab, 1);
    texts.check();
    lab.plan.settle();
    clerks.history.check();
  },
};

/** Groups join and leave over a network that delays and loses messages. */
export const unreliableChanges1: ShardScenario = {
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
};

function crashOne(lab: ShardLab, server: number): void {
  for (const group of lab.groups) group.crash(server);
}

function restartOne(lab: ShardLab, server: number): void {
  for (const group of lab.groups) group.restart(server);
}
