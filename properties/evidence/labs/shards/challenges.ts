/** The MIT 6.5840 challenge tests: moved data is deleted, and a failed group blocks no others. */
import { labElectionTimeoutMs } from '../../../protocols/labScenarios/lab/lab.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import { evenKeys, slotOf } from './lab/shardClerks.js';
import type { ShardLab } from './lab/shardLab.js';
import { ExpectedValues, writeKeys } from './lab/workload.js';
import type { ShardScenario } from './shardScenario.js';

/** The storage limit: three replicas of thirty 1,000-byte values, plus logs and migrating data. */
const storedBytesMax = 3 * ((30 - 3) * 1_000 + 2 * 3 * 1_000 + 6_000);

export const challengeScenarios: readonly ShardScenario[] = [
  /** Groups delete the shards that they have given away. */
  {
    row: 'S12',
    name: 'Delete',
    limit: 1,
    run(lab) {
      lab.plan.join(0);
      const { texts, clerks } = writeKeys(lab, evenKeys(30), 1_000);
      const checkFirstKeys = () => texts.check(...texts.keys.slice(0, 3));
      checkFirstKeys();
      for (let round = 0; round < 2; round++) {
        lab.plan.join(1);
        lab.plan.leave(0);
        lab.plan.join(2);
        lab.sleep(3 * labElectionTimeoutMs);
        checkFirstKeys();
        lab.plan.leave(1);
        lab.plan.join(0);
        lab.plan.leave(2);
        lab.sleep(3 * labElectionTimeoutMs);
        checkFirstKeys();
      }
      lab.plan.join(1);
      lab.plan.join(2);
      for (let round = 0; round < 3; round++) {
        lab.sleep(labElectionTimeoutMs);
        checkFirstKeys();
      }
      const storedByteCount = lab.raftStateBytes + lab.snapshotBytes;
      assertThat(storedByteCount <= storedBytesMax, `the groups keep ${storedByteCount} bytes`);
      texts.check();
      clerks.history.check();
    },
  },

  /** While one of two groups is permanently down, the other group still serves its shards. */
  {
    row: 'S13',
    name: 'Unaffected',
    groups: 2,
    limit: 100,
    unreliable: true,
    run(lab) {
      lab.plan.join(0);
      const { texts, clerks } = writeKeys(lab, evenKeys(10), 5);
      lab.plan.join(1);
      lab.sleep(labElectionTimeoutMs);
      const ownedKeys = keysOwnedBy(lab, texts, 1);
      assertThat(ownedKeys.length === 5, `the second group has ${ownedKeys.length} of 10 keys`);
      lab.crash(0);
      lab.plan.leave(0);
      lab.sleep(labElectionTimeoutMs);
      for (const key of ownedKeys) {
        texts.check(key);
        texts.write(5, key);
        texts.check(key);
      }
      clerks.history.check();
    },
  },

  /** A group serves the shards from a live group while it waits for those of a failed group. */
  {
    row: 'S14',
    name: 'Partial',
    limit: 100,
    unreliable: true,
    run(lab) {
      lab.plan.join(0, 1, 2);
      lab.sleep(labElectionTimeoutMs);
      const { texts, clerks } = writeKeys(lab, evenKeys(10), 5);
      const ownedKeys = [...keysOwnedBy(lab, texts, 1), ...keysOwnedBy(lab, texts, 2)];
      assertThat(ownedKeys.length >= 6, `two groups of three have ${ownedKeys.length} of 10 keys`);
      lab.crash(0);
      lab.plan.leave(0, 2);
      lab.sleep(labElectionTimeoutMs);
      const clerk = clerks.pinnedClerk(1);
      for (const key of ownedKeys) {
        lab.finish(texts.checkTask(key, clerk));
        texts.write(5, key);
        lab.finish(texts.checkTask(key, clerk));
      }
      clerks.history.check();
    },
  },
];

function keysOwnedBy(lab: ShardLab, texts: ExpectedValues, group: number): readonly string[] {
  return texts.keys.filter((key) => lab.plan.ownerOf(slotOf(key)) === group);
}
