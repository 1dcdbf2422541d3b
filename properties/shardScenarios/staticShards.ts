/** Scenarios in which groups serve only their own shards (rows S1 and S2). */
import { assertThat } from '../../sim/scenarios/lab/scenarioFailed.js';
import { evenKeys } from './lab/evenKeys.js';
import { writeKeys } from './lab/expectedValues.js';
import type { ShardScenario } from './shardScenario.js';

/** When a group is down, only its own keys are unavailable. */
export const staticShards: ShardScenario = {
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
    const reading = texts.keys.map((key) => lab.spawn(texts.checking(key, clerks.clerk())));
    const count = lab.countFinished(reading);
    assertThat(count === 5, `${count} of 10 keys were read, with one of two groups`);
    lab.checkSnapshots(false);
    lab.restart(1);
    texts.check();
    clerks.history.check();
  },
};

/** A group rejects keys that it does not own, even from a client that knows no other group. */
export const rejection: ShardScenario = {
  row: 'S2',
  name: 'Rejection',
  groups: 2,
  run(lab) {
    lab.plan.join(0);
    lab.plan.join(1);
    lab.plan.settle();
    const { texts, clerks } = writeKeys(lab, evenKeys(10), 20);
    const reading = texts.keys.map((key) => lab.spawn(texts.checking(key, clerks.pinnedClerk(0))));
    const count = lab.countFinished(reading);
    assertThat(count === 5, `a group of two has answered for ${count} of 10 keys`);
    texts.check();
  },
};
