/**
 * Endless steps interrupt one leader after another, and processes
 * restart, some with other charts. The leaders of both groups must move to processes without an
 * interruption, and stay where they are if there is none. That includes a leader that is elected
 * after its interruption.
 */

import { assign, createMachine } from 'xstate';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { burn } from '../../../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { groupNames } from '../../hostCluster.js';
import { until, type Workload, type World } from '../../world.js';
import { deployLaws } from '../deploys/deployLaws.js';

const spin = {
  actions: assign(() => {
    burn(Number.POSITIVE_INFINITY);
    return {};
  }),
};
const charts = [createMachine({ on: { spin } }), createMachine({ on: { spin, added: {} } })];

/** Longer than the delays of a repeated hand-over and of the balancing of leaders, in ms. */
const watchMs = 2_500;

export function handOverWorkload(): Workload {
  /** The processes that must not become leaders. */
  let barred: readonly number[] = [];
  let fail: World['fail'];

  async function interrupt(world: World): Promise<void> {
    const { cluster, connection, dice, sleep } = world;
    let [edited, hasReturned] = [-1, false];
    const leaders = () => groupNames.map((group) => cluster.leaderOf(group).process);
    const unfit = () =>
      cluster.processes.filter(
        (it) => it === edited || cluster.started[it]!.interrupter.interruptionCount > 0,
      );
    const isSettled = () => unfit().length === 3 || !leaders().some((it) => unfit().includes(it));
    fail = world.fail;
    for (let round = dice.between(3, 5); round > 0; round--) {
      const follower = cluster.processes.find((it) => !leaders().includes(it))!;
      if (dice.oneIn(4)) {
        if (edited < 0 && dice.oneIn(2)) edited = follower;
        // A restart clears the interruption, and the process may lead before `install` resolves.
        if (follower !== edited) barred = barred.filter((it) => it !== follower);
        await world.install(Number(follower === edited), [follower]);
      } else {
        const top = world.codeOf(0).actor(connection, 'top', `${dice.between(0, 999)} ${round}`);
        await top.execute({ type: 'spin' }).catch(String);
      }
      barred = unfit();
      await until(world, isSettled, 'the unfit leaders hand over');
      await sleep(watchMs);
      if (hasReturned || unfit().length !== 1 || edited >= 0) continue;
      [hasReturned, barred] = [true, []];
      for (const group of groupNames) cluster.transfer(group, unfit()[0]!);
      await sleep(watchMs);
      await until(world, isSettled, 'a process hands over again after a transfer to it');
      barred = unfit();
    }
    // Idle hours may follow, after which any process can win the election.
    barred = [];
  }

  return {
    // A longer step would block its process until the followers hold an election.
    code: (edition) => replicate({ top: charts[edition]! }, { stepTimeoutMs: 10 }),
    onLead({ number }) {
      if (barred.includes(number))
        fail(new Violated(deployLaws.handOver, `the unfit process ${number} is elected`));
    },
    programs: { [deployLaws.handOver]: interrupt },
  };
}
