/** Scenarios in which groups join, leave and fail under load (rows S6 to S8, S10 and S11). */
import { labElectionTimeoutMs } from '../../sim/scenarios/lab/lab.js';
import { evenKeys } from './lab/evenKeys.js';
import { writeKeys } from './lab/expectedValues.js';
import { ShardClerks } from './lab/shardClerks.js';
import type { ShardLab, ShardLabSettings } from './lab/shardLab.js';
import { settledWithinMs, startWorkload } from './lab/workload.js';
import type { ShardScenario } from './shardScenario.js';

interface AppendScenarioOptions {
  /** The groups that join before the load starts. */
  readonly joined: readonly number[];
  /** The number of characters per append. */
  readonly length: number;
  /** The pause between appends, in ms. Where the labs have none, a short one is used. */
  readonly everyMs: number;
  readonly change: (lab: ShardLab) => void;
}

/** Groups join and leave, and all are down for a while. */
export const concurrentChanges1 = appendScenario(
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
);

/** Two groups crash after they have left, possibly while they still own shards. */
export const concurrentChanges2 = appendScenario(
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
);

/**
 * All groups crash repeatedly during plan changes, for twelve seconds. Half of the pauses are short
 * enough to catch shards in flight, which move faster here than in the labs.
 */
export const concurrentChanges3 = appendScenario(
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
);

/** Plan changes over an unreliable network. */
export const unreliableChanges2 = appendScenario(
  { row: 'S10', name: 'Unreliable2', limit: 100, unreliable: true },
  { joined: [0], length: 5, everyMs: 40, change: changeOften },
);

/** Plan changes over an unreliable network, with shared keys. The history must be linearizable. */
export const unreliableChanges3: ShardScenario = {
  row: 'S11',
  name: 'Unreliable3',
  limit: 100,
  unreliable: true,
  run(lab) {
    lab.plan.join(0);
    const clerks = new ShardClerks(lab);
    const work = startWorkload(lab, clerks, { count: 10, keys: evenKeys(10) });
    changeOften(lab);
    lab.setUnreliable(false);
    work.end();
    lab.plan.settle();
    clerks.history.check(true);
  },
};

function appendScenario(settings: ShardLabSettings, options: AppendScenarioOptions): ShardScenario {
  return {
    ...settings,
    run(lab) {
      const { joined, length, everyMs, change } = options;
      for (const group of joined) lab.plan.join(group);
      const { texts, clerks } = writeKeys(lab, evenKeys(10), length);
      const over = { isOver: false };
      const working = texts.startAppending({ length, everyMs, over });
      change(lab);
      over.isOver = true;
      lab.setUnreliable(false);
      lab.join(working, settledWithinMs);
      lab.plan.settle();
      texts.check();
      clerks.history.check();
    },
  };
}

function changeOften(lab: ShardLab): void {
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
