/**
 * A program of the search `actors`: endless steps interrupt one leader after another, and processes
 * restart, some with other charts. The leaders of both groups must move to processes without an
 * interruption, and stay where they are if there is none. That includes a leader that is elected
 * after its interruption.
 */
import { assign, createMachine } from 'xstate';
import { interrupterOption, replicate } from '../../../services/replicated/replicate.js';
import { patient, Violated } from '../actorSearch/clientWorld.js';
import { burn, SimulatedInterrupter } from '../actorSearch/simulatedInterrupter.js';
import { Dice } from '../runs/dice.js';
import { deployLaws } from './deployLaws.js';
import { groupNames, MachineCluster } from './machineCluster.js';

const spin = {
  actions: assign(() => {
    burn(Number.POSITIVE_INFINITY);
    return {};
  }),
};
const charts = [createMachine({ on: { spin } }), createMachine({ on: { spin, added: {} } })];

/** Longer than the delays of a repeated hand-over and of the balancing of leaders, in ms. */
const watchMs = 2_500;

export function playHandOvers(seed: number): Promise<string | undefined> {
  const dice = new Dice(seed);
  const interrupters: SimulatedInterrupter[] = [];
  const leaders = new Map<string, number>();
  let edited: number | undefined;
  /** The processes that must not become leaders. */
  let barred: readonly number[] = [];
  const cluster: MachineCluster = new MachineCluster({
    seed,
    servers: 3,
    isSplit: false,
    abstractLog: !dice.oneIn(3),
    codeOf(process) {
      const interrupter = new SimulatedInterrupter();
      interrupters[process] = interrupter;
      const options: object = { [interrupterOption]: () => interrupter };
      return replicate({ top: charts[Number(process === edited)]! }, options);
    },
    onLeader(group, process) {
      const detail = `${group} went from process ${leaders.get(group)} to the unfit ${process}`;
      if (barred.includes(process)) cluster.fail(new Violated(deployLaws.handOver, detail));
      leaders.set(group, process);
    },
  });
  const unfit = () =>
    cluster.processes.filter((it) => it === edited || interrupters[it]!.interruptionCount > 0);
  const findProblem = (): string | undefined => {
    const [group, leader] = [...leaders].find(([, it]) => unfit().includes(it)) ?? [];
    if (group === undefined || unfit().length === cluster.processes.length) return undefined;
    return `process ${leader} keeps leading ${group}`;
  };
  /** An operator makes an interrupted process the leader, and it must hand over again. */
  const returnLeadership = async (process: number): Promise<void> => {
    barred = [];
    for (const group of groupNames) cluster.transfer(group, process);
    await cluster.sleep(watchMs);
    await cluster.until(deployLaws.handOver, findProblem);
    barred = unfit();
  };
  return cluster.run(deployLaws.handOver, async () => {
    const [machines, connection] = [replicate({ top: charts[0]! }), cluster.connect()];
    let hasReturned = false;
    for (let round = dice.between(3, 5); round > 0; round--) {
      const follower = cluster.processes.find((it) => ![...leaders.values()].includes(it))!;
      if (dice.oneIn(4)) {
        if (dice.oneIn(2)) edited ??= follower;
        // A restart clears the interruption, and the process may lead before `restart` resolves.
        if (follower !== edited) barred = barred.filter((it) => it !== follower);
        await cluster.restart(follower);
      } else {
        const top = machines.actor(connection, 'top', `${seed} ${round}`);
        await top.execute({ type: 'spin' }, patient).catch(String);
      }
      barred = unfit();
      await cluster.until(deployLaws.handOver, findProblem);
      await cluster.sleep(watchMs);
      if (!hasReturned && unfit().length === 1 && edited === undefined) {
        hasReturned = true;
        await returnLeadership(unfit()[0]!);
      }
    }
  });
}
