/** Snapshots of the key-value store: their transfer and their size (rows K21 and K22). */
import { limitedLog, raftStateBytesMax } from './clerkRounds.js';
import { Clerks } from './clerks.js';
import { kvMachine } from './lab/kvMachine.js';
import { electionMs, type Lab } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Scenario } from './scenario.js';

const storeSnapshotSettings = { servers: 3, stateMachine: kvMachine, ...limitedLog } as const;

/** A partitioned server receives a snapshot, and forms a majority with an up-to-date server. */
export const snapshotRpc: Scenario = {
  ...storeSnapshotSettings,
  row: 'K21',
  name: 'SnapshotRPC',
  run(lab) {
    const clerks = new Clerks(lab);
    const clerk = clerks.clerk(0);
    clerks.perform(clerk.put('a', 'A'));
    clerks.checkValue(clerk, 'a', 'A');
    lab.partition([2]);
    for (let i = 0; i < 50; i++) clerks.perform(clerk.put(String(i), String(i)));
    lab.sleep(electionMs);
    clerks.perform(clerk.put('b', 'B'));
    lab.checkRaftState(raftStateBytesMax);
    lab.partition([1]);
    clerks.perform(clerk.put('c', 'C'));
    clerks.perform(clerk.put('d', 'D'));
    const values = { a: 'A', b: 'B', 1: '1', 49: '49' };
    for (const [key, value] of Object.entries(values)) clerks.checkValue(clerk, key, value);
    lab.heal();
    clerks.perform(clerk.put('e', 'E'));
    const finalValues = { c: 'C', d: 'D', e: 'E', 1: '1' };
    for (const [key, value] of Object.entries(finalValues)) clerks.checkValue(clerk, key, value);
    clerks.checkHistory();
  },
};

/** The size of a snapshot depends on the store's contents, not on its history. */
export const snapshotSize: Scenario = {
  ...storeSnapshotSettings,
  row: 'K22',
  name: 'SnapshotSize',
  run(lab) {
    const largest = { bytes: 0 };
    watchSnapshots(lab, largest);
    const clerks = new Clerks(lab);
    const clerk = clerks.clerk();
    for (let i = 0; i < 200; i++) {
      for (const value of ['0', '1']) {
        clerks.perform(clerk.put('x', value));
        clerks.checkValue(clerk, 'x', value);
      }
    }
    lab.checkRaftState(raftStateBytesMax);
    assertThat(largest.bytes > 0 && largest.bytes <= 500, `a snapshot has ${largest.bytes} bytes`);
    clerks.checkHistory();
  },
};

/** Records the size of the largest snapshot that any server takes. */
function watchSnapshots(lab: Lab, largest: { bytes: number }): void {
  lab.checkOneLeader();
  for (const server of lab.numbers) {
    lab.actor(server)!.events$.subscribe((event) => {
      if (event.type === 'snapshotTaken') largest.bytes = Math.max(largest.bytes, event.bytes);
    });
  }
}
